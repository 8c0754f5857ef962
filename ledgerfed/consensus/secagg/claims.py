"""Checks many equations between commitments at once (the small-exponents test of Bellare, Garay, Rabin 1998).

Each claim gets a weight of 128 bits, and the weighted claims are added. The weights are a hash over all
claims: every machine finds the same, and a forger passes with probability 2^-128 for each sum and attempt.
If the sum fails, it is halved until the false claims are found.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest

from ledgerfed.consensus.secagg.pedersen import Point, add, combine
from ledgerfed.consensus.secagg.scalars import encode, expand, weights

Product = Callable[[Sequence[int]], Point]
"""`secret_product` or `public_product`."""


@dataclass(frozen=True, slots=True)
class Claim:
    """The commitment to `opening` is the sum of scalar times point over the `terms`."""

    opening: Sequence[int]
    terms: Sequence[tuple[int, Point]]

    def digest(self) -> bytes:
        """Return the hash of all that the claim says."""
        scalars, points = encode(k for k, _ in self.terms), (point or b"" for _, point in self.terms)
        return expand(32, b"claim", encode(self.opening), scalars, *points)

    def times(self, weight: int) -> Claim:
        """Return the claim with both sides multiplied."""
        return Claim([weight * v for v in self.opening], [(weight * k, point) for k, point in self.terms])


def passing(claims: Mapping[int, Sequence[Claim]], product: Product) -> frozenset[int]:
    """Return the keys whose claims all hold."""
    keys = sorted(claims)
    digests = [claim.digest() for key in keys for claim in claims[key]]
    drawn = iter(weights(len(digests), b"weights", *digests))
    folded = {key: _sum([claim.times(next(drawn)) for claim in claims[key]]) for key in keys}

    def error_of(group: Sequence[int]) -> Point:
        return difference(_sum([folded[key] for key in group]), product)

    def search(group: Sequence[int], error: Point) -> Iterator[int]:
        if error is None:
            yield from group
        elif len(group) > 1:
            left, right = group[: len(group) // 2], group[len(group) // 2 :]
            left_error = error_of(left)
            yield from search(left, left_error)
            yield from search(right, combine([(1, error), (-1, left_error)]))

    return frozenset(search(keys, error_of(keys)))


def difference(claim: Claim, product: Product) -> Point:
    """Return one side of a claim less the other: the point at infinity if it holds."""
    return add([product(claim.opening), combine((-k, point) for k, point in claim.terms)])


def _sum(claims: Sequence[Claim]) -> Claim:
    columns = zip_longest(*(claim.opening for claim in claims), fillvalue=0)
    return Claim(list(map(sum, columns)), [term for claim in claims for term in claim.terms])
