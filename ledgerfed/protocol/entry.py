"""An *entry*, what a member reveals in a round that only adds updates up, and its bytes, the payload.

Under secure aggregation the update itself is hidden. The entry is all that is public of it: commitments to
its secret shares, and a zero-knowledge proof that it is bounded. Without secure aggregation, in the scheme
`sum`, that *public part* is the values themselves as little-endian int32, or a message to other members.

The payload is:
1. `LFH1`, or `LFH2` if it has a proof of `Nearness`;
2. the hash of the sum's *terms*, what all members have agreed on for it;
3. the number of *votes* in two bytes, and the votes as little-endian int64;
4. after `LFH2`, the length of that proof in four bytes, and the proof;
5. the public part.

The payload is revealed with the member's opening (`protocol.leaf`), and does not repeat it.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.leaf import Opening

MAGIC: Final = b"LFH1"
MAGIC_WITH_PROOF: Final = b"LFH2"
MAX_VOTES: Final = 256
_HEADER: Final = struct.Struct("<4s32sH")
"""The first four bytes, the hash of the terms, and the number of votes."""
MAX_HEADER_BYTES: Final = _HEADER.size + 8 * MAX_VOTES


@dataclass(frozen=True, slots=True)
class Block:
    """A part of an update whose Euclidean norm is bounded.

    Attributes:
        size: how many consecutive numbers it has.
        radius: the largest norm.
    """

    size: int
    radius: int


@dataclass(frozen=True, slots=True)
class Nearness:
    """A claim that an earlier hidden update x agrees with its sum: |2x - total| is at most the `radius`.

    2x - total is x less the sum of the other members' updates.

    Attributes:
        commitment: the commitment to the earlier update.
        size: the number of its values. x is the first of them, as many as `total` has.
        total: the sum of all members' x, which has been opened.
        radius: the claimed bound.
    """

    commitment: bytes
    size: int
    total: tuple[int, ...]
    radius: int

    def holds_for(self, values: Sequence[int]) -> bool:
        """Return whether the claim is true of these values."""
        pairs = zip(values, self.total, strict=False)
        return len(values) == self.size and sum((2 * x - s) ** 2 for x, s in pairs) <= self.radius**2


@dataclass(frozen=True, slots=True)
class Entry:
    """A member's update for a sum.

    Attributes:
        base_model: the hash of the global model for which it was made; from the opening.
        n_samples: the number of rows that the member declares; from the opening.
        terms: the hash of the sum's terms.
        votes: numbers that the member declares in public: those of which a task takes medians, or bounds on
            how far the member moves a fit.
        public: the public part.
        proof: the proof of a `Nearness`, if the sum asks for one.
    """

    base_model: bytes
    n_samples: int
    terms: bytes
    votes: tuple[int, ...]
    public: bytes
    proof: bytes = b""


def is_within(blocks: Sequence[Block], values: Sequence[int]) -> bool:
    """Return whether the values are those of these blocks, each block within its radius."""
    if len(values) != sum(block.size for block in blocks):
        return False
    rest = iter(values)
    return all(sum(x * x for x in islice(rest, block.size)) <= block.radius**2 for block in blocks)


def open_values(values: Sequence[int]) -> bytes:
    """Return the public part of an open entry; InvalidValueError: a value is no int32."""
    try:
        return struct.pack(f"<{len(values)}i", *values)
    except struct.error as error:
        raise InvalidValueError(f"the values of an open entry are int32: {error}") from error


def read_open_values(public: bytes) -> tuple[int, ...]:
    """Return the values of an open entry; InvalidValueError: the bytes are no whole number of int32."""
    count, rest = divmod(len(public), 4)
    if rest:
        raise InvalidValueError(f"an open entry has four bytes for each value, got {len(public)} bytes")
    return struct.unpack(f"<{count}i", public)


def encode_entry(entry: Entry) -> bytes:
    """Return the payload of an entry."""
    count = len(entry.votes)
    header = _HEADER.pack(MAGIC_WITH_PROOF if entry.proof else MAGIC, entry.terms, count)
    proof = len(entry.proof).to_bytes(4, "little") + entry.proof if entry.proof else b""
    return header + struct.pack(f"<{count}q", *entry.votes) + proof + entry.public


def decode_entry(payload: bytes, opening: Opening) -> Entry:
    """Decode a payload together with its opening; InvalidValueError: it is no entry."""
    terms, votes, public, proof = _split_payload(payload)
    return Entry(opening.base_model, opening.n_samples, terms, votes, public, proof)


def public_part(payload: bytes) -> bytes:
    """Return what follows an entry's votes and proof; InvalidValueError: the payload is no entry."""
    _terms, _votes, public, _proof = _split_payload(payload)
    return public


def _split_payload(payload: bytes) -> tuple[bytes, tuple[int, ...], bytes, bytes]:
    """Return an entry's terms, votes, public part and proof."""
    if len(payload) < _HEADER.size or not payload.startswith((MAGIC, MAGIC_WITH_PROOF)):
        raise InvalidValueError(f"the payload of a hidden update begins with {MAGIC!r}, got {payload[:4]!r}")
    magic, terms, count = _HEADER.unpack_from(payload)
    end = _HEADER.size + 8 * count
    if count > MAX_VOTES or len(payload) < end:
        raise InvalidValueError(f"an entry of {len(payload)} bytes names {count} votes")
    votes = struct.unpack_from(f"<{count}q", payload, _HEADER.size)
    proof = b""
    if magic == MAGIC_WITH_PROOF:
        length = int.from_bytes(payload[end : end + 4], "little")
        proof, end = payload[end + 4 : end + 4 + length], end + 4 + length
        if not length or len(payload) < end:
            raise InvalidValueError(f"an entry of {len(payload)} bytes names a proof of {length}")
    return terms, votes, payload[end:], proof
