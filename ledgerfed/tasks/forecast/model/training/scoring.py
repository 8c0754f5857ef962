"""Scores other members' updates on a validator's own hold-out rows."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput, pass_gates
from ledgerfed.consensus.weights import information_caps
from ledgerfed.data.regression import dequantise, model_to_precision, model_to_theta
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, clip_score
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries

MOST_OFF: Final = 1.5
"""When a validator scores an update, errors are cut at so many standard deviations of the series. Otherwise a
few days decide, and members with different weekly patterns refuse each other's updates."""
_HAS: Final = 0.5
"""Rows have an observed covariate if it stands in this share of them."""
Rows = tuple[Floats, Floats]


def give_verdicts(
    series: Sequence[PreparedSeries], index: int, given: RoundInput, held: frozenset[int]
) -> tuple[int, ...]:
    """Return validator `index`'s score for every registry position, in Q16.

    An update that fails a gate is GATED, one whose opening never came is NOT_HELD. Any other is scored by how
    much it improves the base model on the hold-out rows of all the validator's series: relative reduction of
    the error when the update's capped information joins the base model, weighted like one contributor of the
    round so that a single update has a measurable effect. The validator's own update gets 0 if it passes the
    gates.

    Observed covariates that the validator lacks are left out of every model. What the others explain is added
    to both errors: otherwise an update without them, or in slightly other units, would look many times worse.
    """
    candidates = pass_gates(given, held)
    survivors = [c for c in candidates if c.reason is None and c.update and c.information]
    caps = information_caps(given, survivors)
    rows = held_out(series)
    scores = [NOT_HELD] * given.config.capacity
    for candidate in candidates:
        if candidate.opening is not None and candidate.reason is not None:
            scores[candidate.index] = GATED
    observed = list(series[0].holdout.basis.observed)
    rows, lacked = _with_readings(rows, observed)
    spared = _explained(rows, observed)
    for candidate in survivors:
        if candidate.index == index:
            scores[index] = 0
            continue
        scores[candidate.index] = _improvement(
            rows, given.base, candidate.update, cap=caps[candidate.index], without=lacked, spared=spared
        )
    return tuple(scores)


def _with_readings(rows: Rows, observed: Sequence[int]) -> tuple[Rows, list[int]]:
    """Return the rows that have the `observed` columns, and those columns that most rows lack."""
    X, y = rows
    lacked = [column for column in observed if np.mean(X[:, column] != 0) < _HAS]
    seen = (X[:, [column for column in observed if column not in lacked]] != 0).all(axis=1)
    if seen.mean() >= _HAS / 2:
        rows = X[seen], y[seen]
    return rows, lacked


def _explained(rows: Rows, observed: Sequence[int]) -> float:
    """Return by how much the `observed` columns lower the noise variance of a fit to the rows."""
    if not observed:
        return 0.0
    X, y = rows
    noise = []
    for columns in (np.delete(X, observed, axis=1), X):
        theta, _, rank, _ = np.linalg.lstsq(columns, y, rcond=None)
        noise.append(float(np.sum((y - columns @ theta) ** 2)) / max(1, len(y) - int(rank)))
    return max(0.0, noise[0] - noise[1])


def held_out(series: Sequence[PreparedSeries]) -> tuple[Floats, Floats]:
    """Return X [n, d] and y [n] of the hold-out rows of several series, each standardised on its own."""
    samples = [prepared.holdout.sample() for prepared in series]
    return np.concatenate([X for X, _ in samples]), np.concatenate([y for _, y in samples])


def mean_square(errors: Floats) -> float:
    """Return the mean squared error by which updates are scored; single errors are cut at MOST_OFF."""
    return float(np.mean(np.minimum(errors * errors, MOST_OFF * MOST_OFF)))


def _improvement(
    rows: Rows,
    base: GlobalModel,
    update: object,
    cap: int,
    without: Collection[int] = (),
    spared: float = 0.0,
) -> int:
    if not isinstance(update, Update):
        raise InvalidValueError("a candidate that passed the gates has no information")
    X, y = rows
    theta, precision = _one_contributor(base)
    claimed, eta = _products(update)
    weight = cap / ONE
    try:
        before = mean_square(y - X @ (_solved(precision, precision @ theta, without) if without else theta))
        joined = _solved(precision + weight * claimed, precision @ theta + weight * eta, without)
    except np.linalg.LinAlgError:  # what it claims drowns everything else in rounding
        return -ONE
    with np.errstate(over="ignore", invalid="ignore"):
        after = mean_square(y - X @ joined)
    if not np.isfinite(after) or before <= 0:
        return -ONE
    return clip_score(round(ONE * max(-2.0, (before - after) / (before + spared))))


@lru_cache(maxsize=2)
def _one_contributor(base: GlobalModel) -> tuple[Floats, Floats]:
    """Return the coefficients [d] of a model, and the precision [d, d] of an average contributor to it."""
    return model_to_theta(base), model_to_precision(base) / max(1, base.contributors)


@lru_cache(maxsize=256)
def _products(update: Update) -> tuple[Floats, Floats]:
    """Return RᵀR [d, d] and Rᵀz [d]; cached, as every validator of a simulation needs the same."""
    information = dequantise(update)
    return information.precision(), information.eta()


def _solved(precision: Floats, eta: Floats, without: Collection[int]) -> Floats:
    """Return the coefficients, float64 [d], if those of the columns `without` must be 0."""
    if not without:
        return np.asarray(np.linalg.solve(precision, eta), np.float64)
    kept = [column for column in range(len(eta)) if column not in without]
    theta = np.zeros(len(eta))
    theta[kept] = np.linalg.solve(precision[np.ix_(kept, kept)], eta[kept])
    return theta
