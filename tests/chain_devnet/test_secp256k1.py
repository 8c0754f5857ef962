"""eth-keys gives the same answers with libsecp256k1 as in pure Python."""

from __future__ import annotations

import pytest
from eth_keys.backends import NativeECCBackend, get_backend
from eth_keys.datatypes import PrivateKey, PublicKey, Signature
from eth_keys.exceptions import BadSignature
from hypothesis import given, settings
from hypothesis import strategies as st

from chain_devnet.secp256k1 import Libsecp256k1Backend

ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
SLOW, FAST = NativeECCBackend(), Libsecp256k1Backend()
secrets = st.integers(1, ORDER - 1).map(lambda number: number.to_bytes(32, "big"))
digests = st.binary(min_size=32, max_size=32)


def test_py_evm_and_eth_account_use_this_backend() -> None:
    assert isinstance(get_backend(), Libsecp256k1Backend)


@pytest.mark.slow
@settings(max_examples=10)
@given(secrets, digests)
def test_keys_and_signatures_are_those_of_pure_python(secret, digest) -> None:
    slow, fast = PrivateKey(secret, SLOW), PrivateKey(secret, FAST)
    assert fast.public_key.to_bytes() == slow.public_key.to_bytes()
    assert fast.sign_msg_hash(digest).vrs == slow.sign_msg_hash(digest).vrs
    assert fast.sign_msg_hash_non_recoverable(digest).rs == slow.sign_msg_hash_non_recoverable(digest).rs


@settings(max_examples=10)
@given(secrets, digests)
def test_a_signature_recovers_to_its_key_with_a_high_s_too(secret, digest) -> None:
    key = PrivateKey(secret, FAST)
    other = bytes([digest[0] ^ 1]) + digest[1:]
    v, r, s = key.sign_msg_hash(digest).vrs
    for signature in (
        Signature(vrs=(v, r, s), backend=FAST),
        Signature(vrs=(1 - v, r, ORDER - s), backend=FAST),
    ):
        assert signature.recover_public_key_from_msg_hash(digest) == key.public_key
        assert signature.verify_msg_hash(digest, key.public_key)
        assert not signature.verify_msg_hash(other, key.public_key)


@given(secrets)
def test_a_public_key_is_compressed_and_back(secret) -> None:
    key = PrivateKey(secret, FAST).public_key
    compressed = key.to_compressed_bytes()
    assert compressed == SLOW.compress_public_key_bytes(key.to_bytes())
    assert PublicKey.from_compressed_bytes(compressed, FAST) == key


@pytest.mark.parametrize(("r", "s"), [(0, 1), (1, 0), (5, 1)])
def test_numbers_that_recover_to_no_key_are_a_bad_signature(r, s) -> None:
    with pytest.raises(BadSignature):
        Signature(vrs=(0, r, s), backend=FAST).recover_public_key_from_msg_hash(bytes(32))
