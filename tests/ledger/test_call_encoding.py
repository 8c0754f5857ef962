"""The adapter's eth-abi gives the bytes and values of the verifier's own codec."""

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.abi import decode, encode
from ledgerfed.protocol import abi as verifiers

TYPES = ("address[]", "bytes32", "(uint256,address,bytes)", "int256[2]", "bool")
VALUES = ((b"a" * 20, b"b" * 20), b"h" * 32, (7, bytes(20), b"xyz"), (-1, 2), True)


def test_both_codecs_agree():
    assert encode(TYPES, VALUES) == verifiers.encode(TYPES, VALUES)
    assert decode(TYPES, encode(TYPES, VALUES)) == VALUES


@pytest.mark.parametrize(("kind", "value"), [("bytes32", b"short"), ("address", b"a" * 19), ("uint256", -1)])
def test_a_value_that_does_not_fit_is_refused(kind, value):
    with pytest.raises(InvalidValueError):
        encode((kind,), (value,))


@pytest.mark.parametrize("data", [b"", b"\xff" * 64, (32).to_bytes(32) + b"\xff" * 32])
def test_data_that_is_cut_short_is_refused(data):
    with pytest.raises(InvalidValueError):
        decode(("bytes",), data)
