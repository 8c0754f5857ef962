"""Shamir's sharing of vectors (Shamir 1979): the holder in seat j has a polynomial's value at j + 1.

The polynomial has `Terms.threshold` coefficients, and an opening as its value at 0. The sum of shares is a
share of the sum.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from math import prod
from operator import add

from ledgerfed.consensus.secagg.scalars import ORDER, decode, dot, encode, signed
from ledgerfed.consensus.secagg.terms import Terms
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.quorum import at_least


def powers(terms: Terms, seat: int) -> list[int]:
    """Return the factors of the coefficients in a seat's share; InvalidValueError: there is no such seat."""
    _require_seat(terms, seat)
    return [(seat + 1) ** degree for degree in range(terms.threshold)]


def share_of(terms: Terms, seat: int, coefficients: Sequence[Sequence[int]]) -> bytes:
    """Return a seat's share of the polynomial with these vectors as coefficients."""
    return encode(_weighted(powers(terms, seat), coefficients))


def add_shares(terms: Terms, shares: Iterable[bytes]) -> bytes:
    """Return a holder's part of the sum from its shares; InvalidValueError: one is malformed."""
    total = [0] * (terms.size + 1)
    for share in shares:
        total = list(map(add, total, decode(share, len(total))))
    return encode(total)


def open_sum(terms: Terms, parts: Mapping[int, bytes]) -> tuple[tuple[int, ...], bytes]:
    """Return the total and its blinding from valid parts, by seat; Lagrange's formula takes the first ones.

    InvalidValueError: they are fewer than the threshold, or one is malformed.
    """
    seats = sorted(parts)[: terms.threshold]
    for seat in seats:
        _require_seat(terms, seat)
    if not at_least(terms.threshold, range(terms.holders)).is_met(seats):
        raise InvalidValueError(f"a sum is opened from {terms.threshold} holders' parts, got {len(seats)}")
    factors = [prod((k + 1) * pow(k - j, -1, ORDER) for k in seats if k != j) % ORDER for j in seats]
    blinding, *total = _weighted(factors, [decode(parts[seat], terms.size + 1) for seat in seats])
    return tuple(map(signed, total)), encode([blinding])


def _weighted(factors: Sequence[int], vectors: Sequence[Sequence[int]]) -> list[int]:
    return [dot(factors, column) for column in zip(*vectors, strict=True)]


def _require_seat(terms: Terms, seat: int) -> None:
    if not 0 <= seat < terms.holders:
        raise InvalidValueError(f"the seats are 0 to {terms.holders - 1}, got {seat}")
