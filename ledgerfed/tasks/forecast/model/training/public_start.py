"""The first model of a federation with secure sums, fitted to generated series: no member's value is in it.

The bounds of an update are measured in the metric of the model before it. With this start, one sum is enough
for a useful model, so a short history need not be cut up.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.consensus.information.sums import START_SCALE
from ledgerfed.data.regression import Basis, design
from ledgerfed.data.regression.basis import ANY
from ledgerfed.data.series import Panel, Window, standardisation
from ledgerfed.data.series.arrays import Floats

SERIES: Final = 32
_MARKED: Final = 0.05
"""The share of rows that a flag, such as a holiday, is taken to mark."""
_RIDGE: Final = 0.01
_MOST_ROWS: Final = 4_000
_FIRST: Final = np.array(["2001-01-01"], "datetime64[s]")


def public_start(basis: Basis, length: int) -> tuple[int, ...]:
    """Return `SecureSum.start`: the fit to generated batches of `length` rows, and its information a row.

    Covariates are taken to be independent of everything, and without effect.
    """
    plain = replace(basis, channels=(), encodings=(), logarithm=False, scale=0, centre=None)
    length = min(length, basis.reach + _MOST_ROWS)
    rng = np.random.RandomState(0)  # its numbers are the same in every release of numpy
    products = np.mean([_products(_generated(plain, length, rng), plain) for _ in range(SERIES)], axis=0)
    fitted = [column for column in range(basis.width) if not 0 <= column - basis.past < len(basis.channels)]
    squares, theta = np.eye(basis.width), np.zeros(basis.width)
    for column, term in enumerate(basis.channels, basis.past):
        squares[column, column] = _MARKED if term.transform == ANY else 1.0
    squares[np.ix_(fitted, fitted)] = products[:-1, :-1] + _RIDGE * np.eye(plain.width)
    theta[fitted] = np.linalg.solve(squares[np.ix_(fitted, fitted)], products[:-1, -1])
    errors = np.append(theta[fitted], -1.0)
    metric = squares[np.triu_indices(basis.width)] / float(errors @ products @ errors)
    return tuple(np.rint(np.ldexp(np.append(theta, metric), START_SCALE)).astype(np.int64).tolist())


def _generated(basis: Basis, length: int, rng: np.random.RandomState) -> Panel:
    """Return a series of an autoregression, seasons and noise, in random shares."""
    frequency, rows = basis.frequency, np.arange(length)
    stays, level = rng.uniform(0.5, 0.98), rng.standard_normal(length)
    for row in range(1, length):
        level[row] = stays * level[row - 1] + np.sqrt(1 - stays**2) * level[row]
    values = level + rng.uniform(0, 0.5) * rng.standard_normal(length)
    for cycle in frequency.cycles:
        values += rng.uniform(0, 2) / len(frequency.cycles) * rng.standard_normal(cycle)[rows % cycle]
    if frequency.year:
        values += rng.uniform(0, 1) * np.sin(2 * np.pi * (rows / frequency.year + rng.uniform()))
    values += values.std() / rng.uniform(0.05, 0.8)
    times = frequency.grid(_FIRST, rows + rng.randint(1_000))
    return Panel("generated", basis.period, times, values, basis.target, basis.unit, rule=basis.rule)


def _products(panel: Panel, basis: Basis) -> Floats:
    """Return the mean products of the columns and the target, float64 [d + 1, d + 1]."""
    rows = np.column_stack(design(panel, basis, standardisation(panel, Window(0, len(panel)))).sample())
    return np.asarray(rows.T @ rows / len(rows))
