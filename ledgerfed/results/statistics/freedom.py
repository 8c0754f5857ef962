"""The test and the interval of any estimate of a model: normal, or Student's for repeated measures.

Such a model has Satterthwaite's degrees of freedom. Its certified table has the `derivatives` of the
coefficients' covariance in each variance parameter, and the `uncertainty`, the covariance of these.
A release adds `df_step`, and rounds the degrees of freedom down to it, since they nearly count patients.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import erfc, floor, isqrt, sqrt
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ledgerfed.results.statistics.student import student_bound, student_p
from ledgerfed.results.statistics.words import Z_95, Table

Numbers = NDArray[np.float64]


class Tested(NamedTuple):
    """An estimate's `statistic` and two-sided `p`, which are None without an error, and its 95 % interval."""

    statistic: float | None
    p: float | None
    lower: float
    upper: float


def run_test(estimate: float, error: float, df: float | None) -> Tested:
    """Return Wald's test of an estimate; without degrees of freedom it is normal."""
    if not error:
        return Tested(None, None, estimate, estimate)
    statistic = estimate / error
    p = erfc(abs(statistic) / sqrt(2)) if df is None else student_p(statistic, df)
    half_width = error * (Z_95 if df is None else student_bound(df))
    return Tested(statistic, p, estimate - half_width, estimate + half_width)


def matrix_of(triangle: Sequence[str]) -> Numbers:
    """Return the symmetric matrix whose upper triangle a certified table has."""
    size = isqrt(2 * len(triangle))
    matrix, upper = np.zeros((size, size)), np.triu_indices(size)
    matrix[upper] = matrix.T[upper] = [float(entry) for entry in triangle]
    return matrix


class Freedom:
    """The degrees of freedom in a certified table of repeated measures."""

    def __init__(self, table: Table) -> None:
        self.derivatives = np.array([*map(matrix_of, table["derivatives"])])
        """Those of the coefficients' covariance [parameters, terms, terms]."""
        self._uncertainty = matrix_of(table["uncertainty"])
        self._rows, self._step = table["rows"], table.get("df_step", 1)

    def of(self, variance: float, gradient: Numbers) -> float:
        """Return those of an estimate whose variance has this gradient in the parameters."""
        spread = float(gradient @ self._uncertainty @ gradient)
        df = max(1.0, min(2 * variance**2 / spread, self._rows)) if spread > 0 else float(self._rows)
        if self._step == 1:
            return df
        step = self._step if df >= self._step else 1
        return float(floor(round(df, 2) / step) * step)
