"""What this program signs is, byte for byte, what eth-account signs."""

from __future__ import annotations

import pytest
from eth_account import Account
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.errors import StoreError
from ledgerfed.ledger.fees import Fees
from ledgerfed.ledger.keys import LocalSigner
from ledgerfed.ledger.raw_transaction import SignedCall, read_signed
from ledgerfed.protocol.hashing import keccak

KEY = keccak(b"a private key")
numbers = st.integers(0, 2**64 - 1)
calls = st.fixed_dictionaries(
    {"chainId": st.integers(1, 2**40), "nonce": numbers, "gas": numbers, "value": numbers},
    optional={"to": st.binary(min_size=20, max_size=20), "data": st.binary(max_size=100)},
)
prices = st.builds(Fees, numbers)
tips = st.builds(lambda tip, more: Fees(tip + more, tip), numbers, numbers)


@given(calls, prices | tips)
def test_the_bytes_are_those_of_eth_account(call, fees) -> None:
    fields = call | fees.fields()
    raw = LocalSigner(KEY).sign_transaction(fields)
    assert raw == bytes(Account.sign_transaction(fields, KEY).raw_transaction)
    assert read_signed(raw) == SignedCall(fees, call["gas"], call.get("data", b""))


@pytest.mark.parametrize("raw", [b"", b"\x02", b"\x02\xc0", b"\xc1\x01", b"text"])
def test_bytes_that_are_no_transaction_are_refused(raw: bytes) -> None:
    with pytest.raises(StoreError, match="cannot be read"):
        read_signed(raw)
