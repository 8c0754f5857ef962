"""The coordinates in which a descent can fit correlated columns, from an opened sketch of the columns.

A *sketch* is the members' sum of k random draws from their columns' second moments, and has no outcome
(Halko, Martinsson and Tropp 2011; `risk.model.secure.sketch`). Rules:
- a column whose numbers are all zero is left as it is, and has 0 as its `unexplained` variance;
- k grows with the root of the independent cases, so that one case shows little more than in the gradients;
- each other column is weighted until the sketch spends as much on it as on any other (Lewis weights). That
  gives its `unexplained` variance: what the other columns leave of it;
- the whitening W is the weights, times one contraction along each of k `axes` (Potter's square root), so that
  W W' is the inverse of the sketch's second moments plus the inverse squared weights;
- nothing here raises, whatever the bounded sketches were. A false one makes the steps slower or the ridge
  weaker, and cannot move the gradients' bounds.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final

from ledgerfed.consensus.aggregation.cholesky import SCALE, UNIT, Exact, diagonal_matrix, exact, root
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.risk.basis import USUAL_LIMIT, RiskBasis
from ledgerfed.protocol.risk.descent import Descent
from ledgerfed.protocol.score import ONE

BITS: Final = 10
"""The binary places of a sketch as it is sent, and of the axes."""
WHOLE: Final = 1 << 24
"""The variance of a column in shared units."""
LEAST: Final = WHOLE >> 12
MOST: Final = WHOLE << 12
"""The bounds of an unexplained variance."""
FEWEST_COMBINATIONS: Final = 8
MOST_COMBINATIONS: Final = 96
MOST_NUMBERS: Final = 1 << 14
PASSES: Final = 12
QUIET: Final = 8
"""Below 1 / QUIET, a column's own small variance does not count as explained: it would lose its penalty."""


def combinations(basis: RiskBasis, descent: Descent) -> int:
    """Return k for a fit that has had its first sum."""
    features = len(basis.columns)
    hidden = isqrt(9 * descent.sketched * ONE // (4 * descent.design_effect))
    return max(FEWEST_COMBINATIONS, min(hidden, 4 * features, MOST_NUMBERS // features, MOST_COMBINATIONS))


def sketch_block(basis: RiskBasis, descent: Descent) -> Block:
    """Return the bound of a member's sketch, which it sends column by column: half the limit for a number."""
    size = len(basis.columns) * combinations(basis, descent)
    return Block(size, isqrt(size) * max(descent.limit, USUAL_LIMIT) << BITS - 1)


@dataclass(frozen=True, slots=True, eq=False)
class Whitening:
    """W [p, p], as the columns' `weights` [p], Q16, and the `axes` [k, p]; without axes, the identity."""

    weights: Exact
    axes: Exact

    @classmethod
    def of(cls, basis: RiskBasis, descent: Descent) -> Whitening:
        """Return the whitening of a fit."""
        features = len(basis.columns)
        axes = exact(descent.axes).reshape(-1, features)
        if not descent.axes:
            return cls(exact([ONE] * features), axes)
        return cls(_weights(exact(descent.unexplained), _odds(len(axes), descent.unexplained)), axes)

    def times(self, whitened: Exact) -> Exact:
        """Return W times coefficients [p] of the whitened columns: those of the columns themselves."""
        for axis in self.axes[::-1]:
            whitened = _contracted(whitened, axis)
        return exact(whitened * self.weights // ONE)

    def transposed_times(self, gradient: Exact) -> Exact:
        """Return W' times a gradient [p]: the gradient in the whitened columns."""
        found = exact(gradient * self.weights // ONE)
        for axis in self.axes:
            found = _contracted(found, axis)
        return found


def whitened(
    basis: RiskBasis, total: Sequence[int], cases: int, usual: int, ridge: int
) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Return `unexplained` [p] and `axes` [k p] from the total of the sketches of so many cases.

    A member of the `usual` size sends numbers of about one. `ridge` is a penalty that does not follow the
    unexplained variance, over the information of all cases, in WHOLE: no weight makes it the steeper one.
    """
    features = len(basis.columns)
    count = len(total) // features
    unit = max(1, isqrt((count * cases << 32) // usual))
    sample = (exact(total).reshape(features, count) << SCALE - BITS + 16) // unit
    variance = _within(QUIET * (sample * sample).sum(1) * WHOLE >> 2 * SCALE, 1, WHOLE)
    is_sketched = exact([int(any(row)) for row in sample])
    odds = _odds(count, is_sketched.tolist())
    least = min(MOST, max(LEAST, ridge * odds // ONE))
    unexplained = is_sketched * max(WHOLE, least)
    for _ in range(PASSES):
        leverage = _leverages(sample * _weights(unexplained, odds)[:, None] // ONE)
        left = unexplained * leverage * ONE * WHOLE // ((UNIT - leverage) * odds * variance)
        unexplained = is_sketched * _within(left, least, MOST)
    rest, axes = (sample * _weights(unexplained, odds)[:, None] // ONE).T, []
    for k in range(count):
        axes.append(rest[k] >> SCALE - BITS)
        rest[k + 1 :] = _contracted(rest[k + 1 :], axes[-1])
    return tuple(unexplained.tolist()), tuple(exact(axes).ravel().tolist())


def _odds(count: int, unexplained: Sequence[int]) -> int:
    """Return h / (1 - h), Q16, for a column's leverage h: all sum to half of k, and none is above 2/3."""
    return min(2 * ONE, count * ONE // max(1, 2 * sum(map(bool, unexplained)) - count))


def _weights(unexplained: Exact, odds: int) -> Exact:
    return exact([isqrt(odds * ONE * WHOLE // left) if left else ONE for left in unexplained])


def _within(values: Exact, least: int, most: int) -> Exact:
    return exact([min(most, max(least, value)) for value in values])


def _leverages(rows: Exact) -> Exact:
    """Return z'(I + Z'Z)^-1 z for each row z of Z [p, k]; it is below one."""
    products = (rows.T @ rows >> SCALE) + diagonal_matrix([UNIT] * rows.shape[1])
    solved = root(products).solve(rows.T)
    return _within((solved * solved).sum(0) >> SCALE, 0, UNIT - (UNIT >> 10))


def _contracted(vectors: Exact, axis: Exact) -> Exact:
    """Return (I + v v')^(-1/2) times a vector [p] or each of some [m, p], for the `axis` v."""
    length = isqrt((1 << 2 * BITS) + axis @ axis << 32)
    along = exact(vectors @ axis << 32)[..., None]
    return exact(vectors - along * axis // (length * (length + (ONE << BITS))))
