"""Pedersen commitments to vectors, on secp256k1 (Pedersen 1991; for vectors, Groth 2009).

An *opening* is a list of scalars v with the blinding first, and its commitment is the sum of v_i G_i. With a
uniform blinding it hides perfectly; it binds as long as nobody knows a relation among the generators G_i.

Secret scalars are multiplied by libsecp256k1's constant-time routine. The arithmetic on Python's integers
around it does not take constant time.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache, lru_cache
from itertools import count
from typing import Final

from btclib_secp256k1 import CData, ecdh, keys

from ledgerfed.consensus.secagg.buckets import bucket_sum
from ledgerfed.consensus.secagg.scalars import ORDER, cut, derive, encode, expand, signed
from ledgerfed.errors import InvalidValueError

POINT_BYTES: Final = 33
Point = bytes | None
"""A point as SEC 1 writes it; None is the point at infinity, which no message can hold."""
_SHIFT: Final = derive(1, b"shift")[0]
"""The library cannot multiply by zero. Secrets are shifted by this, so that their zeros are not skipped."""


@cache
def generator(index: int) -> bytes:
    """Return G_index, whose logarithm nobody knows: the first hash that is an x coordinate, with even y."""
    tries = (b"\x02" + expand(32, b"generator", encode((index, attempt))) for attempt in count())
    return keys.reserialize(next(filter(keys.pubkey_verify, tries)), compressed=False)


def commit(opening: Sequence[int]) -> bytes:
    """Return the commitment to a secret opening; InvalidValueError: it is the point at infinity."""
    point = secret_product(opening)
    if point is None:
        raise InvalidValueError("a commitment needs a random blinding, got an opening of zeros")
    return point


def secret_product(opening: Sequence[int]) -> Point:
    """Return the sum of v_i G_i, by one constant-time multiplication for each number."""
    shifted = ((scalar + _SHIFT) % ORDER for scalar in opening)
    terms = [ecdh.shared_point(generator(i), k, compressed=False) for i, k in enumerate(shifted) if k]
    return add([*terms, _unshift(len(opening))])


def public_product(opening: Sequence[int]) -> Point:
    """Return the sum of v_i G_i, in a time that depends on the numbers."""
    scalars = list(map(signed, opening[1:]))  # a total's are short, and only its blinding is long
    points = [_parsed(i, k < 0) for i, k in enumerate(scalars, 1)]
    blinded = combine((k, generator(0)) for k in opening[:1])
    return add([blinded, bucket_sum(list(map(abs, scalars)), points)])


def combine(terms: Iterable[tuple[int, Point]]) -> Point:
    """Return the sum of public scalars times points."""
    kept = [(k, point) for scalar, point in terms if point is not None and (k := scalar % ORDER)]
    return keys.pubkey_tweak_mul_sum([point for _, point in kept], [k for k, _ in kept]) if kept else None


def add(points: Iterable[Point]) -> Point:
    """Return the sum of points."""
    finite = [point for point in points if point is not None]
    return keys.pubkey_sum(finite) if finite else None


def decode_points(data: bytes, number: int) -> list[bytes]:
    """Return `number` compressed points; InvalidValueError: the bytes are anything else."""
    points = cut(data, POINT_BYTES)
    if len(data) != number * POINT_BYTES or not all(map(keys.pubkey_verify, points)):
        raise InvalidValueError(f"{len(data)} bytes are not {number} compressed points of secp256k1")
    return points


@lru_cache(maxsize=64)
def _unshift(length: int) -> Point:
    return combine([(-_SHIFT, add(map(generator, range(length))))])


@cache
def _parsed(index: int, negated: bool) -> CData:
    return keys.parse(keys.pubkey_negate(generator(index), compressed=False) if negated else generator(index))
