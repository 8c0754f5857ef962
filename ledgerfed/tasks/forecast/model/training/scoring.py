"""Scores other members' forecasting updates on a validator's own hold-out rows.

The global model is a linear regression with d columns. The base model of this round has coefficients θ and a
precision Λ, their inverse covariance. An update is not a gradient, but the sufficient statistics of a
member's rows X and targets y: the precision P = XᵀX / s² and the vector η = Xᵀy / s², for the noise variance
s². A validator, a member of the committee, scores the revealed updates:

1. Apply the gates V1 to V6 (`consensus.gates`), which all validators compute alike. An update that fails one
   is not scored.
2. Find each update's cap c, from 0 to 1, on the precision that it claims (`consensus.weights`).
3. Take the validator's hold-out rows, on which it has not trained.
4. Join the update with the base model, as in a Bayesian update: θ' = (Λ + cP)⁻¹ (Λθ + cη). Here Λ is divided
   by the number of the model's contributors; against all of it, one update would have no measurable effect.
5. The score is the relative fall of the mean squared error on those rows from θ to θ', clipped to [-1, 1].

Steps 3 and 5 treat observed covariates (`data.regression.observed`) specially, since their columns are 0 in
rows without a reading. A member may lack them altogether.

Scores are computed in floats from private rows, so nobody can check them. They are rounded to Q16, the
fixed-point form in which ONE = 65536 stands for 1. The validator then commits to its scores and reveals them,
and the round's decision goes by the committee's median for each update.
"""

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
"""The largest error of one row that counts, in standard deviations of the series. Without this limit a few
days would decide a score, and members with different weekly patterns would reject each other's updates."""
_LEAST_COVERAGE: Final = 0.5
"""A validator has an observed covariate if at least this share of its hold-out rows has a reading of it."""
_LEAST_ROWS_LEFT: Final = _LEAST_COVERAGE / 2
"""Rows without a reading are dropped only if this share of the hold-out rows remains to score on."""
Rows = tuple[Floats, Floats]
"""The standardised regressors X [n, d] and targets y [n] of n rows."""


def give_verdicts(
    series: Sequence[PreparedSeries], index: int, given: RoundInput, held: frozenset[int]
) -> tuple[int, ...]:
    """Return a validator's scores in Q16, one for each place in the contract's registry of members.

    Two markers, far below any score, stand where there is none: GATED for an update that was revealed and
    failed a gate, and NOT_HELD where this validator has no revealed update to judge. The validator's own
    update gets 0 if it passes the gates.

    Args:
        series: the validator's series as regression rows; their hold-out rows are pooled.
        index: the validator's own place in the registry.
        given: the round's input: its configuration, base model and updates.
        held: the members whose updates have arrived at this validator.
    """
    # Step 1. Each member gets a candidate, whose `reason` is None if its update has passed. It then has the
    # decoded `update`, and its exact `information`, from which step 2 computes the cap.
    candidates = pass_gates(given, held)
    survivors = [
        candidate
        for candidate in candidates
        if candidate.reason is None and candidate.update and candidate.information
    ]
    scores = [NOT_HELD] * given.config.capacity
    for candidate in candidates:
        was_revealed = candidate.opening is not None  # the preimage of its member's commitment
        if was_revealed and candidate.reason is not None:
            scores[candidate.index] = GATED

    caps = information_caps(given, survivors)  # step 2

    # Step 3. All series have the same columns, the federation's `basis`.
    rows = held_out(series)
    observed_columns = list(series[0].holdout.basis.observed)
    rows, lacking_columns = _select_rows_with_readings(rows, observed_columns)
    explained_variance = _variance_explained(rows, observed_columns)

    for survivor in survivors:  # steps 4 and 5
        if survivor.index == index:
            scores[index] = 0
        else:
            scores[survivor.index] = _score_update(
                rows, given.base, survivor.update, caps[survivor.index], lacking_columns, explained_variance
            )
    return tuple(scores)


def _select_rows_with_readings(rows: Rows, observed: Sequence[int]) -> tuple[Rows, list[int]]:
    """Return the rows to score on, and those of the `observed` columns that the validator lacks.

    The validator lacks a column if most rows have no reading of it; step 4 leaves it out of both models.
    The rows to score on are those with a reading in each other observed column, or all if too few have that.
    """
    X, y = rows
    lacking = [column for column in observed if np.mean(X[:, column] != 0) < _LEAST_COVERAGE]
    available = [column for column in observed if column not in lacking]
    has_readings = (X[:, available] != 0).all(axis=1)
    if has_readings.mean() >= _LEAST_ROWS_LEFT:
        rows = X[has_readings], y[has_readings]
    return rows, lacking


def _variance_explained(rows: Rows, observed: Sequence[int]) -> float:
    """Return by how much the `observed` columns lower the noise variance of a fit to the rows."""
    if not observed:
        return 0.0
    X, y = rows
    return max(0.0, _noise_variance(np.delete(X, observed, axis=1), y) - _noise_variance(X, y))


def _noise_variance(X: Floats, y: Floats) -> float:
    """Return the unbiased variance of the residuals of a least squares fit."""
    theta, _, rank, _ = np.linalg.lstsq(X, y, rcond=None)
    return float(np.sum((y - X @ theta) ** 2)) / max(1, len(y) - int(rank))


def held_out(series: Sequence[PreparedSeries]) -> tuple[Floats, Floats]:
    """Return X [n, d] and y [n] of the hold-out rows of several series, each standardised on its own."""
    samples = [prepared.holdout.sample() for prepared in series]
    return np.concatenate([X for X, _ in samples]), np.concatenate([y for _, y in samples])


def mean_square(errors: Floats) -> float:
    """Return the mean squared error by which updates are scored; single errors are cut at MOST_OFF."""
    return float(np.mean(np.minimum(errors * errors, MOST_OFF * MOST_OFF)))


def _score_update(
    rows: Rows,
    base: GlobalModel,
    update: object,
    cap: int,
    lacking_columns: Collection[int] = (),
    explained_variance: float = 0.0,
) -> int:
    """Return the score of one update in Q16 (steps 4 and 5); -ONE if its numbers break the computation.

    Args:
        rows: the validator's hold-out rows.
        base: the base model.
        update: a survivor's `Update`; a candidate's type also allows None and the updates of other tasks.
        cap: c, in Q16.
        lacking_columns: the observed covariates that the validator lacks; θ and θ' are solved without them.
        explained_variance: by how much the observed covariates lower the noise variance of these rows.
    """
    if not isinstance(update, Update):
        raise InvalidValueError("a candidate that passed the gates has no information")
    X, y = rows
    base_theta, base_precision = _average_contributor(base)  # θ and Λ
    update_precision, update_eta = _precision_and_eta(update)  # P and η
    c = cap / ONE

    # Step 4.
    try:
        base_eta = base_precision @ base_theta
        theta_before = base_theta
        if lacking_columns:
            theta_before = _solve_without(base_precision, base_eta, lacking_columns)
        error_before = mean_square(y - X @ theta_before)
        joined_precision = base_precision + c * update_precision
        theta_after = _solve_without(joined_precision, base_eta + c * update_eta, lacking_columns)
    except np.linalg.LinAlgError:  # the update claims so much that all else is lost in rounding
        return -ONE

    # Step 5.
    with np.errstate(over="ignore", invalid="ignore"):
        error_after = mean_square(y - X @ theta_after)
    if not np.isfinite(error_after) or error_before <= 0:
        return -ONE
    # A good sensor leaves a tiny error. Relative to that alone, an update without the sensor, or with it in
    # slightly other units, would look many times worse. So what sensors explain is added to the divisor.
    improvement = (error_before - error_after) / (error_before + explained_variance)
    # Any floor below -1 gives the same score; without one, `round` would fail on an infinite value.
    return clip_score(round(ONE * max(-2.0, improvement)))


@lru_cache(maxsize=2)
def _average_contributor(base: GlobalModel) -> tuple[Floats, Floats]:
    """Return the coefficients [d] of a model, and the precision [d, d] of an average contributor to it."""
    return model_to_theta(base), model_to_precision(base) / max(1, base.contributors)


@lru_cache(maxsize=256)
def _precision_and_eta(update: Update) -> tuple[Floats, Floats]:
    """Return P [d, d] and η [d] in floats; cached, as every validator of a simulation needs the same."""
    information = dequantise(update)
    return information.precision(), information.eta()


def _solve_without(precision: Floats, eta: Floats, without: Collection[int]) -> Floats:
    """Return the θ [d] that solves `precision` θ = `eta`, with the columns `without` left out and 0."""
    if not without:
        return np.asarray(np.linalg.solve(precision, eta), np.float64)
    free = [column for column in range(len(eta)) if column not in without]
    theta = np.zeros(len(eta))
    theta[free] = np.linalg.solve(precision[np.ix_(free, free)], eta[free])
    return theta
