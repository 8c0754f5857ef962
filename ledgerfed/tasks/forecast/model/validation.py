"""Weighs models by their errors in rolling-origin validation.

Rules:
- the models are fitted without the newest rows, a third at most. Each of these rows is then an origin;
- all models are judged on the same forecasts, by the mean squared error at horizons near the one weighed;
- a weight is the prior times exp(-EVIDENCE n d (1 + d)), where d is the logarithm of that error over the best
  one, and n the number of errors over the root of the horizon, since they overlap. So many rows or a large
  difference decide, and otherwise the models are averaged;
- a forecast of another kind, such as the global model's, may help even where it is the worse one. So it is
  `stacked` on the others.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import Frequency

VALIDATED: Final = 200
"""The rows that are left out of a long series, unless three horizons or two seasons are more."""
EVIDENCE: Final = 0.15
"""What an error counts. The likelihood of independent normal errors would give it 0.5."""
NEGLIGIBLE: Final = 0.02
"""A model whose weight stays below this at every horizon takes no part."""
SPREAD: Final = 0.45
"""The prior standard deviation of a `stacked` weight."""
_FEWEST: Final = 3
_BANDS: Final = 12
"""Weights are computed at so many horizons, and interpolated between."""
_TINY: Final = 1e-12


def first_validated(values: Floats, steps: int, frequency: Frequency) -> int:
    """Return the first row that is left out of the fits, for a series' known `values` [T]; T for none.

    A series that has two seasons keeps them.
    """
    known = np.flatnonzero(~np.isnan(values))
    left_out = min(len(known) // 3, max(VALIDATED, 3 * steps, 2 * max(frequency.cycles, default=1)))
    if (spare := len(known) - 2 * frequency.season) >= 0:
        left_out = min(left_out, spare)
    return int(known[-left_out]) if left_out >= _FEWEST or left_out == len(known) // 3 > 0 else len(values)


def unseen_errors(paths: Floats, values: Floats, cut: int) -> Floats:
    """Return the errors of forecasts made after a fit to the rows before `cut`, float64 [steps, T - cut]."""
    missed = values[cut:] - paths[:, cut : len(values)]
    missed[np.arange(missed.shape[1]) < np.arange(len(paths))[:, None]] = np.nan
    return np.asarray(missed)


def weights(errors: Sequence[Floats], prior: Sequence[float]) -> Floats:
    """Return each model's weight at each horizon, float64 [models, steps], from its `unseen_errors`."""
    squares, steps = np.array(errors) ** 2, len(errors[0])
    common = ~np.isnan(squares).any(axis=0)
    counts = common.sum(axis=1)
    found = np.tile(np.array(prior, np.float64)[:, None], steps)
    if (measured := np.flatnonzero(counts >= np.clip(counts[0], 1, _FEWEST))).size:
        losses = np.where(common, squares, 0.0).sum(axis=2)[:, measured] / counts[measured] + _TINY
        found *= _support(losses / losses.mean(axis=0), counts[measured], measured + 1, steps)
    found /= found.sum(axis=0)
    found[found.max(axis=1) < NEGLIGIBLE] = 0.0
    return np.asarray(found / found.sum(axis=0))


def _support(losses: Floats, counts: Integers, horizons: Integers, steps: int) -> Floats:
    """Return the factors [models, steps] for `losses` [models, k] of so many errors at `horizons` [k]."""
    asked = np.linspace(0, np.log(steps), min(steps, _BANDS))
    near = np.exp(-0.5 * (asked[:, None] - np.log(horizons)) ** 2) * counts / horizons
    near /= near.sum(axis=1, keepdims=True)
    logs = np.log(losses @ near.T)
    worse = logs - logs.min(axis=0)
    evidence = -EVIDENCE * (near @ (counts / np.sqrt(horizons))) * worse * (1 + worse)
    return np.asarray(np.exp([np.interp(np.log(np.arange(1, steps + 1)), asked, one) for one in evidence]))


def stacked(own: Floats, other: Floats, prior: float, spread: float = SPREAD) -> Floats:
    """Return the weights [2, steps] of two forecasts with these `unseen_errors`; `prior` is the second one's.

    It is the least squares weight at horizons near the one weighed (Bates and Granger 1969, Operational
    Research Quarterly 20), shrunk towards the prior by its standard error. That is estimated from blocks of
    rows, since errors overlap and come in clusters.
    """
    steps, common = len(own), ~np.isnan(own + other)
    counts = common.sum(axis=1)
    measured = np.flatnonzero(counts >= _FEWEST)
    if not measured.size:
        return np.tile([[1 - prior], [prior]], steps)
    rows = common.any(axis=0)
    missed, apart = (np.where(common, one, 0.0)[measured][:, rows] for one in (own, own - other))
    asked = np.linspace(0, np.log(steps), min(steps, _BANDS))
    near = np.exp(-0.5 * (asked[:, None] - np.log(measured + 1)) ** 2) / (measured + 1)
    near /= (missed**2).sum(axis=1) / counts[measured] + _TINY
    sums = zip(np.exp(asked), near @ missed**2, near @ (missed * apart), near @ apart**2, strict=True)
    found = [_shrunk(prior, spread, *of_band) for of_band in sums]
    share = np.interp(np.log(np.arange(1, steps + 1)), asked, found).clip(0, 1)
    share *= share.max() >= NEGLIGIBLE
    return np.array([1 - share, share])


def _shrunk(
    prior: float, spread: float, horizon: float, squares: Floats, gains: Floats, sizes: Floats
) -> float:
    """Return the weight of a second forecast, from sums for each row [n].

    They are those of the first one's squared errors, of its errors times the forecasts' difference, and of
    that difference squared.
    """
    size = sizes.sum() + _TINY
    best = float(np.clip(gains.sum() / size, 0, 1))
    blocks = np.add.reduceat(gains - best * sizes, np.arange(0, len(sizes), 2 * round(horizon)))
    if_alike = (squares - 2 * best * gains + best**2 * sizes).mean() * np.sqrt(horizon) / size
    variance = max(float(blocks @ blocks) / size**2, if_alike)
    return float(prior + (gains.sum() / size - prior) * spread**2 / (spread**2 + variance))
