"""Seeded mutations of every message of a secure sum: each is refused, or read as what it says."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial
from random import Random
from typing import Any

import pytest
from support.consensus.dealings import TERMS, honest, parts_of, publics_of

from ledgerfed.consensus.secagg import is_sum, open_sum, valid_parts, valid_proofs, valid_shares
from ledgerfed.consensus.secagg.hpke import HolderKey, seal
from ledgerfed.consensus.secagg.scalars import ORDER
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.entry import Entry, decode_entry, encode_entry
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.opened_sum import OpenedSum, Part, RosterVote
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.sums import Sums

RUNS = pytest.mark.parametrize("runs", [30, pytest.param(3000, marks=pytest.mark.slow)])
HASH, SIGNATURE = bytes(range(32)), bytes(range(65))
VOTE, PART = RosterVote(1, HASH, SIGNATURE), Part(2, bytes(range(64)), SIGNATURE)
RECORDS = (
    VOTE,
    PART,
    OpenedSum((0, 1, 2), (VOTE,), (5, -7), HASH, (VOTE,), (PART,)),
    Sums(3, (0, 1, 4), 12, 2, (1, -2), (-3,)),
    SecureSum(),
    Noise("1.5", "0.00001", 1 << 20),
)
EDGES = (b"\0", b"\xff", bytes(33), b"\xff" * 32, ORDER.to_bytes(32), b"\2" + bytes(32), b"\4", b"\0\1")
ODD_VALUES = (
    *(None, True, False, 0, 1, -1, 1.5, 1 << 16, 1 << 53, -(1 << 53), 1 << 300),
    *("", "0", "0x", "0x0", "0xAB", "0X00", "0x 0", "zz", "é", "1e999", "-1", "9" * 5000),
    *([], [[]], [None], [True], ["0"], [1, 1], [2, 1], [{}], {}, {"index": 0}),
)


def changed_bytes(data: bytes, runs: int) -> Iterator[bytes]:
    """Yield other bytes: with a bit flipped, cut, or with a piece overwritten, inserted or removed."""
    rng = Random(len(data))
    for _ in range(runs):
        at = rng.randrange(min(len(data), rng.choice((48, 256, len(data)))))
        piece = rng.choice((*EDGES, rng.randbytes(rng.randint(1, 40))))
        other = data[:at] + rng.choice(
            (
                bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :],
                (piece + data[at + len(piece) :])[: len(data) - at],
                piece + data[at:],
                data[at + len(piece) :],
                data[at:] + piece,
                b"",
            )
        )
        if other != data:
            yield other


def changed_value(value: Any, rng: Random) -> Any:
    """Return a JSON value with one part replaced, added or removed."""
    if not isinstance(value, dict | list) or not value or rng.random() < 0.1:
        return rng.choice(ODD_VALUES)
    other = value.copy()
    key = rng.choice(list(value) if isinstance(value, dict) else range(len(value)))
    if rng.random() < 0.8:
        other[key] = changed_value(value[key], rng)
    elif rng.random() < 0.5:
        del other[key]
    else:
        other = [*value, value[key]] if isinstance(value, list) else value | {"more": value[key]}
    return other


def read(reader, given):
    try:
        return reader(given)
    except InvalidValueError:
        return None


@RUNS
def test_no_changed_public_part_proves_anything(runs):
    shares = {0: honest(0).shares[0]}
    for public in changed_bytes(honest(0).public, runs):
        assert not valid_proofs(TERMS, {0: public})
        same = len(public) == TERMS.public_bytes and honest(0).public.startswith(
            public[: TERMS.commitment_bytes]
        )
        assert bool(valid_shares(TERMS, 0, {0: public}, shares)) == same
        assert bool(valid_parts(TERMS, {0: public}, shares)) == same


@RUNS
def test_no_changed_share_part_blinding_or_letter_passes(runs):
    publics, parts, key = publics_of((0, 1)), parts_of((0, 1)), HolderKey()
    total, blinding = open_sum(TERMS, parts)
    for share in changed_bytes(honest(0).shares[1], runs):
        assert not valid_shares(TERMS, 1, publics, {0: share})
    for part in changed_bytes(parts[1], runs):
        assert valid_parts(TERMS, publics, {0: parts[0], 1: part}) == {0}
        opened = read(partial(open_sum, TERMS), {0: parts[0], 1: part})
        assert opened is None or not is_sum(TERMS, publics, *opened)
    for other in changed_bytes(blinding, runs):
        assert not is_sum(TERMS, publics, total, other)
    for letter in changed_bytes(seal(TERMS, 0, 1, key.public, parts[1]), runs):
        assert read(partial(key.open, TERMS, 0, 1), letter) is None


@RUNS
def test_an_entry_is_refused_or_has_these_bytes(runs):
    opening = Opening(1, 0, HASH, HASH, 5, HASH, HASH)
    payload = encode_entry(Entry(HASH, 5, HASH, (3, -4), bytes(range(40))))
    entries = {p: read(partial(decode_entry, opening=opening), p) for p in changed_bytes(payload, 10 * runs)}
    assert {entry is None for entry in entries.values()} == {True, False}
    assert all(entry is None or encode_entry(entry) == data for data, entry in entries.items())


@RUNS
@pytest.mark.parametrize("record", RECORDS, ids=lambda record: type(record).__name__)
def test_a_document_is_refused_or_written_as_it_was_read(record, runs):
    kind, rng = type(record), Random(1)
    assert kind.from_document(record.document()) == record
    for _ in range(10 * runs):
        document = changed_value(record.document(), rng)
        if (found := read(kind.from_document, document)) is not None:
            assert json.dumps(found.document(), sort_keys=True) == json.dumps(document, sort_keys=True)
            assert canonical_json(found.document())
    if hasattr(kind, "from_bytes"):
        for data in changed_bytes(record.to_bytes(), 10 * runs):
            found = read(kind.from_bytes, data)
            assert found is None or found.to_bytes() == data
