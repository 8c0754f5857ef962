"""The quick ways to hash and to read documents give what the plain ones give."""

import random
from unittest.mock import patch

import pytest
from Crypto.Hash import keccak as reference

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol import canonical
from ledgerfed.protocol.hashing import keccak

DOCUMENTS = [
    {"a": [1, -2, {"b": None, "c": True}], "d": 'x"[\\', "e": 2**53 - 1, "f": "\x1f\x7f"},
    {"k": "é", "l": [[], {}], "m": 0},
    {"deep": [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]], "n": "]]"},
]
PIECES = [
    b'"',
    b"\\",
    b"[",
    b"]",
    b"{",
    b"}",
    b",",
    b":",
    b" ",
    b"0",
    b"9",
    b"-",
    b".5",
    b"e1",
    b'"a":1,',
    b"\\u00e9",
]


def outcome(data):
    try:
        return canonical.parse_canonical(data)
    except InvalidValueError as error:
        return str(error)


@pytest.mark.parametrize("document", DOCUMENTS)
def test_damaged_documents_are_read_or_refused_as_without_the_quick_path(document):
    rng, whole, accepted = random.Random(0), canonical.canonical_json(document), 0
    for _ in range(1500):
        at = rng.randrange(len(whole))
        data = whole[:at] + rng.choice([b"", *PIECES]) + whole[at + rng.randrange(2) :]
        quick = outcome(data)
        with patch.object(canonical, "_read_usual", return_value=None):
            assert quick == outcome(data), data
        accepted += isinstance(quick, dict)
    assert 0 < accepted < 1500


@pytest.mark.parametrize("length", [0, 1, 135, 136, 137, 1 << 15])
def test_the_hash_is_keccak_256_with_either_library(length):
    data = random.Random(length).randbytes(length)
    assert keccak(data) == keccak(bytearray(data)) == reference.new(data=data, digest_bits=256).digest()
