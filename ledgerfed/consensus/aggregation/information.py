"""Sums the members' regressions exactly into the global model, and measures how far apart they are.

An update is a regression with d columns in square-root information form: an upper triangular R and a vector
z. R'R is the precision of its coefficients theta, and they solve R theta = z. The precisions R'R and the
moments R'z of several members add up to those of all their rows together. So aggregation is a weighted sum
(`pool`) and one linear system (`solve`).

Rules:
- all numbers are integers in fixed point (`protocol.fixedpoint`). R and z are at the scale 2^-40, the finest
  that an update can have, and their products at 2^-80. Weights and distances are at 2^-16, called Q16, so
  weighted sums are at 2^-96;
- nothing is rounded before a sum is complete, so the order of members cannot change a bit;
- distances are whitened (`aggregation.whitened`), from ||z - R theta||^2: an error counts in the directions
  in which the update claims precision.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain

import numpy as np

from ledgerfed.consensus.aggregation import bounds
from ledgerfed.consensus.aggregation.bounds import unit
from ledgerfed.consensus.aggregation.integers import Integers, factor
from ledgerfed.consensus.aggregation.solving import back_substitute, solve_half_even
from ledgerfed.consensus.aggregation.wide import Wide, weighted_sum
from ledgerfed.protocol.fixedpoint import FixedVector, divide_half_even, dot, shift_half_even
from ledgerfed.protocol.payload import EXPONENT_MAX, Update

ROW_SCALE = EXPONENT_MAX
"""The fractional bits of R and z: with 40, no row of any update needs rounding."""
PRODUCT_SCALE = 2 * ROW_SCALE
"""The fractional bits of RᵀR and Rᵀz."""
WEIGHT_SCALE = 16
"""The fractional bits of a weight."""
GRAM_BITS = 51
"""Inner products are cut to so many bits: Krum and the other robust rules take entries of at most 2^52."""
SPAN = 7
"""Exponents fall into ranges of this length, and the rows of one range are multiplied together. A mantissa of
16 bits with its sign, moved by up to 6, is at most 2^21. So 1,024 products of two such sum below 2^53, up to
which a product of float matrices is exact."""


@dataclass(frozen=True, eq=False)
class ExactInformation:
    """An update with all rows at the common scale; each property is computed once, when first used.

    Attributes:
        update: the update as it was sent: short mantissas, and an exponent for each row.
        solutions: the results of `alone` so far, by weight, prior and scale.
    """

    update: Update
    solutions: dict[tuple[int, int, int], FixedVector] = field(default_factory=dict, init=False)

    @property
    def width(self) -> int:
        """The number d of the regression's columns."""
        return self.update.width

    @cached_property
    def rows(self) -> tuple[tuple[int, ...], ...]:
        """R by rows, R[i, i:] at scale 2^-40."""
        return tuple(
            tuple(mantissa << shift for mantissa in self.update.row(i))
            for i, shift in enumerate(self._row_shifts)
        )

    @cached_property
    def z(self) -> tuple[int, ...]:
        """z at scale 2^-40."""
        return tuple(
            mantissa << shift for mantissa, shift in zip(self.update.z, self._row_shifts, strict=True)
        )

    @cached_property
    def flat(self) -> tuple[int, ...]:
        """R without the zeros below its diagonal, one row after the other."""
        return tuple(chain.from_iterable(self.rows))

    @cached_property
    def direction(self) -> Integers:
        """R as one vector, scaled to a fixed norm in short integers, for a quick comparison of angles."""
        return unit(self.flat)

    @cached_property
    def turn(self) -> Integers:
        """The direction of z: z scaled to a fixed norm, as `direction` is of R."""
        return unit(self.z)

    @cached_property
    def trace(self) -> int:
        """The claimed information trace(RᵀR), at scale 2^-80."""
        return dot(self.flat, self.flat)

    @cached_property
    def energy(self) -> int:
        """|z|^2, at scale 2^-80."""
        return dot(self.z, self.z)

    @cached_property
    def products(self) -> Wide:
        """[RᵀR, Rᵀz], d by d + 1, at scale 2^-80; a `Wide` is a matrix of integers longer than 64 bits."""
        # Both are sums over the rows of [R, z]. Rows of about the same exponent fit machine integers
        # together, so each such group is one matrix product, which is shifted into its place afterwards.
        d = self.width
        parts_by_shift: dict[int, Integers] = {}
        for start in sorted({shift // SPAN * SPAN for shift in self._row_shifts}):
            group = [i for i, shift in enumerate(self._row_shifts) if start <= shift < start + SPAN]
            transposed = np.zeros((d + 1, len(group)), np.int64)
            for k, i in enumerate(group):
                transposed[i:, k] = (*self.update.row(i), self.update.z[i])
                transposed[i:, k] <<= self._row_shifts[i] - start
            # `factor(a).products(b)` is b @ a.T. Each side lacks a shift by `start`, so it lacks two.
            parts_by_shift[2 * start] = factor(transposed).products(transposed[:d])
        return Wide.of(parts_by_shift)

    @cached_property
    def gram(self) -> tuple[tuple[int, ...], ...]:
        """RᵀR, d by d, at scale 2^-80."""
        return tuple(map(tuple, self.products.columns(0, self.width).integers()))

    @cached_property
    def moment(self) -> tuple[int, ...]:
        """Rᵀz, at scale 2^-80."""
        return tuple(row[0] for row in self.products.columns(self.width, self.width + 1).integers())

    @cached_property
    def _row_shifts(self) -> list[int]:
        """For each row, by how many bits its mantissas move left to reach the scale 2^-40."""
        return [ROW_SCALE - exponent for exponent in self.update.exponents]


@dataclass(frozen=True, slots=True, eq=False)
class Pooled:
    """A weighted sum of information, at scale 2^-96: the normal equations of the global model.

    Attributes:
        matrix: the sum of the RᵀR and the prior, d by d.
        moment: the sum of the Rᵀz, d.
        prior: the ridge penalty on the matrix's diagonal; no eigenvalue is smaller than that.
    """

    matrix: Wide
    moment: tuple[int, ...]
    prior: int

    @property
    def gram(self) -> tuple[tuple[int, ...], ...]:
        """The matrix in Python integers."""
        return tuple(map(tuple, self.matrix.integers()))


def pool(updates: Iterable[tuple[ExactInformation, int]], prior: int, width: int) -> Pooled:
    """Return prior * I + sum of weight * information.

    Args:
        updates: pairs of information and its Q16 weight.
        prior: the ridge penalty, at scale 2^-96.
        width: d.
    """
    products = ((information.products, weight) for information, weight in updates)
    total = weighted_sum(products, prior, (width, width + 1))
    moment = tuple(row[0] for row in total.columns(width, width + 1).integers())
    return Pooled(total.columns(0, width), moment, prior)


def penalised(pooled: Pooled, ridge: Sequence[int]) -> Pooled:
    """Return the sum with a Q16 ridge penalty added to each entry of its diagonal."""
    diagonal = np.zeros((len(ridge), len(ridge)), np.int64)
    np.fill_diagonal(diagonal, ridge)
    penalty = Wide.of({PRODUCT_SCALE: diagonal})  # shifted from 2^-16 to 2^-96
    matrix = weighted_sum(((pooled.matrix, 1), (penalty, 1)), 0, (len(ridge), len(ridge)))
    return Pooled(matrix, pooled.moment, pooled.prior)


def solve(pooled: Pooled, theta_scale: int) -> FixedVector:
    """Return the coefficients of the sum, solved exactly and rounded half to even to 2^-theta_scale.

    Raises:
        InvalidValueError: the information is singular, or a coefficient does not fit int64 at that scale.
    """
    return FixedVector(solve_half_even(pooled.matrix, pooled.moment, theta_scale, pooled.prior), theta_scale)


def alone(information: ExactInformation, weight: int, prior: int, theta_scale: int) -> FixedVector:
    """Return the coefficients of a single update with a Q16 weight, rounded half to even.

    Cached in the update, as several steps of a decision and later rounds need the same.

    Args:
        prior: the ridge penalty, at scale 2^-96; with 0, these are the coefficients R^-1 z.
        theta_scale: the fractional bits of the result.

    Raises:
        InvalidValueError: a coefficient does not fit int64 at that scale.
    """
    solutions, key = information.solutions, (weight, prior, theta_scale)
    if key not in solutions:
        if prior:
            solutions[key] = solve(pool([(information, weight)], prior, information.width), theta_scale)
        else:
            update = information.update
            rows = [update.row(i) for i in range(update.width)]
            solutions[key] = FixedVector(back_substitute(rows, update.z, theta_scale), theta_scale)
    return solutions[key]


def precision_triangle(pooled: Pooled, scale: int) -> FixedVector:
    """Return the upper triangle of the pooled precision by rows, rounded half to even to 2^-scale."""
    shift = PRODUCT_SCALE + WEIGHT_SCALE - scale
    values = [
        divide_half_even(row[j], 1 << shift) for i, row in enumerate(pooled.gram) for j in range(i, len(row))
    ]
    return FixedVector(tuple(values), scale)


def distance(information: ExactInformation, theta: FixedVector) -> int:
    """Return ||z - R theta||^2 / d in Q16: about 1.0 for the true theta, as z = R theta + unit noise."""
    total = 0
    for i, row in enumerate(information.rows):
        fitted = dot(row, theta.values[i:])
        error = (information.z[i] << theta.scale) - fitted
        total += error * error
    return divide_half_even(total << 16, information.width << (2 * (ROW_SCALE + theta.scale)))


def least_distances(updates: Sequence[ExactInformation], thetas: Sequence[FixedVector]) -> Iterator[Integers]:
    """Yield for each update a lower bound of its `distance` to each of the m thetas, int64 [m].

    The bounds are cheap, and spare the exact distance of pairs that are clearly far apart.
    """
    return bounds.least_distances(
        [update.rows for update in updates], [update.z for update in updates], thetas, ROW_SCALE
    )


def gram_about(
    updates: Sequence[ExactInformation], caps: Sequence[int], prior: int, base: FixedVector
) -> Integers:
    """Return the inner products of the updates' moves from the `base` model, which rules such as Krum need.

    The result is (theta_i - base)' M (theta_j - base), int64 [n, n]. theta_i is the solution of update i
    alone, with its Q16 factor in `caps` as its weight and with the `prior` at scale 2^-96. A factor below 1
    scales down an update that claims too much information. The metric M is the sum of the capped information.
    """
    capped = list(zip(updates, caps, strict=True))
    moves = []
    for update, cap in capped:
        theta = alone(update, cap, prior, base.scale).values
        moves.append([own - common for own, common in zip(theta, base.values, strict=True)])
    metric = pool(capped, 0, len(base.values)).gram
    metric_times_moves = [[dot(row, move) for row in metric] for move in moves]
    return on_common_grid([[dot(left, right) for right in metric_times_moves] for left in moves])


def on_common_grid(gram: Sequence[Sequence[int]]) -> Integers:
    """Return the entries shifted right, half to even, until all fit the robust rules: int64 [n, n]."""
    largest = max(abs(value) for row in gram for value in row)
    shift = max(0, largest.bit_length() - GRAM_BITS)
    return np.array([[shift_half_even(value, shift) for value in row] for row in gram], np.int64)


def aligned(left: ExactInformation, right: ExactInformation, bits: int) -> bool:
    """Return whether two R have a positive cosine whose square exceeds 1 - 2^-bits, as scaled copies do."""
    product = dot(left.flat, right.flat)
    if product <= 0:
        return False
    return (product * product) << bits > ((1 << bits) - 1) * left.trace * right.trace


def ratio_cap(value: int, cap: int, reference: int) -> int:
    """Return the Q16 factor that scales a `value` down to at most `cap` (Q16) times a `reference`.

    That is min(1, cap * reference / value), and 1 for the value 0. It bounds a member's claim, or the norm of
    its update, by a multiple of a usual value, such as the members' median.
    """
    return min(1 << 16, cap * reference // value) if value else 1 << 16
