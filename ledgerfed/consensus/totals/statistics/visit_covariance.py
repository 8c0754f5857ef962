"""The covariance between a patient's visits, and the directions in which a fit changes it.

With the covariance S = LL' of T visits, the directions are, in this order:
- unstructured: L(E + E')L' for each place above the diagonal, and LEL' for each on it, where E has its only 1
  at that place. The places run by rows;
- exchangeable, where S = wI + bJ: wI, and then (b + w / T)J;
- last, with a random intercept of variance t for each member: t + `site_floor` between any two of its rows.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Matrix,
    Vector,
    inner,
    inverse_of,
    over,
    root,
    symmetric,
    times,
    triangle_size,
)
from ledgerfed.protocol.statistics.analysis_plan import Regression
from ledgerfed.protocol.statistics.fit_methods import RANDOM, UNSTRUCTURED

_LARGEST_VARIANCE: Final = ONE << 24
"""No visit's variance is so many times that of all rows."""
_HALVINGS: Final = 16


def count_directions(fit: Regression, visits: int) -> int:
    """Return the number of variance parameters of a model for repeated measures at so many visits."""
    is_unstructured = fit.visits is not None and fit.visits.covariance == UNSTRUCTURED
    return (triangle_size(visits) if is_unstructured else 2) + (fit.methods.site_effects == RANDOM)


@dataclass(frozen=True, slots=True, kw_only=True)
class Covariance:
    """A positive definite covariance.

    Attributes:
        visits: the positions of the levels that have patients.
        is_unstructured: whether each pair has a covariance of its own.
        has_sites: whether each member has a random intercept.
        unit: the residual variance of least squares, in which the other variances are given.
        rows: the rows of all members.
        matrix: the covariance between the visits, and `inverse` its inverse.
        between_sites: the variance of the members' intercepts.
    """

    visits: Sequence[int]
    is_unstructured: bool
    has_sites: bool
    unit: int
    rows: int
    matrix: Matrix
    inverse: Matrix
    between_sites: int = 0

    @classmethod
    def at_start(
        cls, visits: Sequence[int], *, is_unstructured: bool, has_sites: bool, unit: int, rows: int
    ) -> Covariance:
        """Return that of least squares."""
        identity = _frozen([[ONE * (i == j) for j in visits] for i in visits])
        return cls(
            visits=tuple(visits),
            is_unstructured=is_unstructured,
            has_sites=has_sites,
            unit=unit,
            rows=rows,
            matrix=identity,
            inverse=identity,
        )

    @property
    def directions(self) -> int:
        """How many there are."""
        return (triangle_size(len(self.visits)) if self.is_unstructured else 2) + self.has_sites

    @property
    def root_of_unit(self) -> int:
        """The residual SD of least squares."""
        return root(self.unit)

    @property
    def scale(self) -> int:
        """The factor on the terms by which no weighted product of two exceeds 1 a row."""
        return root(over(ONE, sum(row[j] for j, row in enumerate(self.inverse))))

    @property
    def site_floor(self) -> int:
        """About the variance of the mean of all rows; it keeps the sites' direction from vanishing at 0."""
        return max(1, over(len(self.visits) * ONE, max(1, self.rows * sum(map(sum, self.inverse)))))

    def numbers(self) -> list[int]:
        """Return it as an ask carries it."""
        size = len(self.visits)
        entries = [value for at, row in enumerate(self.matrix) for value in row[at:]]
        scales = self.root_of_unit, self.scale, self.between_sites, self.between_sites + self.site_floor
        return [
            size * ONE,
            *(visit * ONE for visit in self.visits),
            *scales,
            *entries[: None if self.is_unstructured else 2],
        ]

    def least_changes(self) -> dict[int, int]:
        """Return the change that takes a variance to 0, by the direction of each that may be 0."""
        least = {}
        if not self.is_unstructured:
            least[1] = -over(self.matrix[0][1], self._patients_scale)
        if self.has_sites:
            least[self.directions - 1] = -over(self.between_sites, self.between_sites + self.site_floor)
        return least

    def moved(self, change: Vector) -> Covariance | None:
        """Return the covariance after a step, or a half of it and so on; None if it is all but singular."""
        whole = self._difference(change)
        for halvings in range(_HALVINGS):
            difference = [[value >> halvings for value in row] for row in whole]
            if not isinstance(inverse_of(_add(difference, self.matrix, eighths=7)), int):
                break
        else:
            return None
        matrix = _add(difference, self.matrix, eighths=8)
        if not self.is_unstructured and matrix[0][1] < 0:  # by rounding
            matrix = [[value * (i == j) for j, value in enumerate(row)] for i, row in enumerate(matrix)]
        between_sites = self.between_sites
        if self.has_sites:
            between_sites += times(change[-1], self.between_sites + self.site_floor) >> halvings
        inverse = inverse_of(matrix)
        if isinstance(inverse, int) or max(between_sites, *map(max, matrix)) > _LARGEST_VARIANCE:
            return None
        return replace(
            self, matrix=_frozen(matrix), inverse=_frozen(inverse), between_sites=max(0, between_sites)
        )

    @property
    def _patients_scale(self) -> int:
        variance, between = self.matrix[0][:2]
        return between + (variance - between) // len(self.visits)

    def _difference(self, change: Vector) -> Matrix:
        """Return the sum of the visits' directions, each times its change."""
        size = len(self.visits)
        if not self.is_unstructured:
            within = times(change[0], self.matrix[0][0] - self.matrix[0][1])
            between = times(change[1], self._patients_scale)
            return [[between + within * (i == j) for j in range(size)] for i in range(size)]
        lower, whitened = _cholesky(self.matrix), symmetric(change, size)
        left = [[inner(row, column) for column in whitened] for row in lower]
        return symmetric([inner(left[i], lower[j]) for i in range(size) for j in range(i, size)], size)


def _frozen(matrix: Matrix) -> Matrix:
    """Return a matrix that can be hashed."""
    return tuple(map(tuple, matrix))


def _add(difference: Matrix, matrix: Matrix, *, eighths: int) -> Matrix:
    return [
        [change + value * eighths // 8 for change, value in zip(changes, row, strict=True)]
        for changes, row in zip(difference, matrix, strict=True)
    ]


def _cholesky(matrix: Matrix) -> Matrix:
    """Return the lower triangular L of LL'."""
    lower = [[0] * len(matrix) for _ in matrix]
    for i, row in enumerate(lower):
        for j in range(i + 1):
            rest = matrix[i][j] - inner(row, lower[j])
            row[j] = max(1, root(rest)) if i == j else over(rest, lower[j][j])
    return lower
