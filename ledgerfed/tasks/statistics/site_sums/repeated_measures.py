"""A site's sums in a model for repeated measures (`consensus.totals.statistics.repeated`).

W is the inverse covariance of the site's rows, with a block for each patient. P is W less what the site's own
intercept takes, so P = W - c W11'W, and V is a direction of the covariance. Patients who have the same visits
share a block, and are computed together.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.repeated import RESIDUAL_BITS
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.statistics.analysis_plan import Regression
from ledgerfed.protocol.statistics.fit_methods import FIXED, RANDOM, UNSTRUCTURED, Visits
from ledgerfed.tasks.statistics.site_sums.cases import Cases


def count_visits(visits: Visits, cases: Cases) -> list[int]:
    """Return the patients of each of the `cell_names`."""
    has_visit = _mark_visits(cases, len(visits.levels))
    pairs = has_visit.T.astype(np.float64) @ has_visit
    return [*(int(pairs[cell]) for cell in visits.cells), int((has_visit.sum(axis=1) > 1).sum())]


def _mark_visits(cases: Cases, levels: int) -> Booleans:
    """Return which visits each patient has, [patients, levels]."""
    assert cases.patient is not None
    has_visit = np.zeros((cases.patient.max(initial=-1) + 1, levels), np.bool_)
    has_visit[cases.patient, cases.visit] = True
    return has_visit


@dataclass(frozen=True, slots=True, eq=False)
class _Pattern:
    """The m patients with the same t visits: `rows` [m, t], `inverse` [t, t] and `directions` [k, t, t]."""

    rows: NDArray[np.intp]
    inverse: Floats
    directions: Floats


class RepeatedCases:
    """A site's cases at the covariance with which an ask's `numbers` begin; the `rest` of these follow it."""

    def __init__(self, fit: Regression, cases: Cases, numbers: Floats) -> None:
        assert fit.visits is not None
        size = int(numbers[0])
        is_unstructured = fit.visits.covariance == UNSTRUCTURED
        lengths = size, 4, size * (size + 1) // 2 if is_unstructured else 2
        seen, scales, entries, self.rest = np.split(numbers[1:], np.cumsum(lengths))
        self._unit, self._scale, between_sites, self._site_direction = scales
        self._has_sites = fit.methods.site_effects == RANDOM
        self._design = cases.design

        matrix, directions = _unstructured(entries, size) if is_unstructured else _exchangeable(entries, size)
        self._directions = len(directions)
        self._patterns: list[_Pattern] = []
        for own, rows in _group_patients(cases, seen.astype(np.intp), len(fit.visits.levels)):
            inverse = np.linalg.inv(matrix[np.ix_(own, own)]).astype(np.float64)
            self._patterns.append(_Pattern(rows, inverse, directions[:, own][:, :, own]))
        self._weights = self._times_inverse(np.ones((len(cases), 1)))[:, 0]  # W1
        self.information = float(self._weights.sum())
        """That of the rows on an intercept of the site's own."""
        self._taken = between_sites / (1 + between_sites * self.information)  # c
        if fit.methods.site_effects == FIXED and self.information > 0:
            self._taken = 1 / self.information

    def sums(self, theta: Floats) -> Floats:
        """Return the answer to `repeated`.

        Z has the terms and then the residuals r. The parts are the triangles of Z'PZ and of each Z'PVPZ; each
        tr(PV); and for each pair of directions V and U, tr(PVPU) / 2, and then r'PVPUPr.
        """
        residuals = (self._design.y - self._design.z @ theta) / (self._unit * (1 << RESIDUAL_BITS))
        columns = np.column_stack([self._design.z * self._scale, residuals])
        projected = self._project(columns)
        k, width, c = self._directions, columns.shape[1], self._taken

        derivatives, traces = np.zeros((k, width, width)), np.zeros(k)
        expected, of_residuals = np.zeros((k, k)), np.zeros((k, k))
        with_ones, with_residuals = np.zeros(k), np.zeros(k)  # 1'WVW1, and 1'WVPr
        for pattern in self._patterns:
            patients, visits = pattern.rows.shape
            flat = projected[pattern.rows].reshape(patients, -1)
            products = (flat.T @ flat).reshape(visits, width, visits, width)
            derivatives += np.tensordot(pattern.directions, products, axes=([1, 2], [0, 2]))

            solved = pattern.inverse @ pattern.directions
            traces += patients * np.trace(solved, axis1=1, axis2=2)
            expected += patients * np.tensordot(solved, solved, axes=([1, 2], [2, 1]))
            of_residuals += np.tensordot(
                solved @ products[:, -1, :, -1], pattern.directions, axes=([1, 2], [1, 2])
            )

            weights = pattern.inverse.sum(axis=1)
            moved = pattern.directions @ weights
            expected -= 2 * c * patients * moved @ pattern.inverse @ moved.T
            with_ones += patients * moved @ weights
            with_residuals += moved @ projected[pattern.rows, -1].sum(axis=0)
        traces -= c * with_ones
        expected += c * c * np.outer(with_ones, with_ones)
        of_residuals -= c * np.outer(with_residuals, with_residuals)

        if self._has_sites:  # the last direction is u11', and P1 = left * W1
            u, left, totals = self._site_direction, 1 - c * self.information, projected.sum(axis=0)
            trace = u * left * self.information
            derivatives = np.concatenate([derivatives, u * np.outer(totals, totals)[None]])
            traces = np.append(traces, trace)
            expected = _bordered(expected, u * left * left * with_ones, trace * trace)
            pull = u * totals[-1]
            of_residuals = _bordered(
                of_residuals, pull * left * with_residuals, pull * pull * left * self.information
            )

        matrices = columns.T @ projected, *derivatives
        return np.concatenate(
            [*map(_triangle, matrices), traces, _triangle(expected) / 2, _triangle(of_residuals)]
        )

    def gradient(self, theta: Floats) -> Floats:
        """Return the gradient in the coefficients."""
        residuals = self._design.y - self._design.z @ theta
        return np.asarray(self._design.z.T @ self._project(residuals[:, None])[:, 0])

    def own_level(self) -> tuple[float, Floats]:
        """Return the weighted mean of the outcome, and that of each term."""
        shares = self._weights / self.information
        return float(shares @ self._design.y), shares @ self._design.z

    def level_derivatives(self) -> Floats:
        """Return for each direction the derivative of that mean's variance, and X'PV times its shares."""
        shares, projected = self._weights / self.information, self._project(self._design.z)
        columns = np.column_stack([shares, projected])
        derivatives = np.zeros((self._directions, columns.shape[1]))
        for pattern in self._patterns:
            derivatives += pattern.directions @ shares[pattern.rows[0]] @ columns[pattern.rows].sum(axis=0)
        return derivatives

    def _times_inverse(self, columns: Floats) -> Floats:
        solved = np.zeros(columns.shape)
        for pattern in self._patterns:
            solved[pattern.rows] = pattern.inverse @ columns[pattern.rows]
        return solved

    def _project(self, columns: Floats) -> Floats:
        """Return P times the columns [n, any]."""
        return self._times_inverse(columns - self._taken * (self._weights @ columns))


def _group_patients(
    cases: Cases, seen: NDArray[np.intp], levels: int
) -> Iterator[tuple[NDArray[np.intp], NDArray[np.intp]]]:
    """Yield each set of visits, as positions among those `seen`, with the rows [m, t] of its patients."""
    has_visit = _mark_visits(cases, levels)[:, seen]  # only false counts can leave out a visit with rows
    row_at = np.zeros((len(has_visit), levels), np.intp)
    row_at[cases.patient, cases.visit] = np.arange(len(cases))
    codes = has_visit @ (1 << np.arange(len(seen)))
    for code in np.unique(codes[codes > 0]):
        patients = np.flatnonzero(codes == code)
        own = np.flatnonzero(has_visit[patients[0]])
        yield own, row_at[np.ix_(patients, seen[own])]


def _unstructured(entries: Floats, size: int) -> tuple[Floats, Floats]:
    """Return the covariance with this upper triangle, and its directions."""
    matrix, upper = np.zeros((size, size)), np.triu_indices(size)
    matrix[upper] = matrix.T[upper] = entries
    places = np.zeros((len(entries), size, size))
    for place, (i, j) in zip(places, zip(*upper, strict=True), strict=True):
        place[i, j] = place[j, i] = 1
    lower = np.linalg.cholesky(matrix)
    return matrix, lower @ places @ lower.T


def _exchangeable(entries: Floats, size: int) -> tuple[Floats, Floats]:
    """Return the covariance with this variance and this one covariance, and its directions."""
    within, between = entries[0] - entries[1], entries[1]
    directions = np.array([within * np.eye(size), np.full((size, size), between + within / size)])
    return within * np.eye(size) + between, directions


def _bordered(matrix: Floats, edge: Floats, corner: float) -> Floats:
    return np.block([[matrix, edge[:, None]], [edge, corner]])


def _triangle(matrix: Floats) -> Floats:
    return matrix[np.triu_indices(len(matrix))]
