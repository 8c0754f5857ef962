"""A site's rows in one stratum of a validation, with their censoring weights.

Rules:
- a case has every column of the validation;
- with a horizon, the outcome is an event up to and at that time. A case that is censored before it has the
  weight 0, and the others stand for it (`data.censoring`), within the site and the stratum;
- if cases are censored and none was followed to the horizon, no case can stand for them: all are left out;
- for the logit, a risk of exactly 0 or 1 is taken to be rounded. It moves halfway to the site's nearest other
  risk, but by at most LARGEST_ROUNDING. Any other risk is kept SMALLEST_RISK away from 0 and 1.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.validation.ranks import POSITIONS
from ledgerfed.consensus.totals.statistics.validation.strata import (
    LOGIT_BOUND,
    Stratum,
)
from ledgerfed.data.censoring import censoring_weights
from ledgerfed.data.metrics import expit
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.analysis_plan import MILLION, AnalysisPlan, Variable
from ledgerfed.protocol.validation import Validation
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.rows import PATIENT, Rows

SMALLEST_RISK: Final = 1e-8
LARGEST_ROUNDING: Final = 0.005
"""That of a risk with two decimals."""
_WIDEST_POSITION: Final = 8
"""The inverse hyperbolic sine of any float's logit is nearer to zero."""
_LARGEST_LOSS: Final = LOGIT_BOUND // 2


@dataclass(frozen=True, eq=False)
class ValidationCases:
    """The n cases of a stratum.

    Attributes:
        y: 1 for an event, else 0 [n].
        scores: the risk [n], and then any existing score.
        positions: each score as whole numbers below POSITIONS, in the same order.
        weights: the censoring weights [n]; they add up to n.
        patient: the number of each case's patient [n].
        unfollowed: the rows that were left out because nobody like them was followed to the horizon.
        left_out: those, and the incomplete rows.
    """

    y: Floats
    scores: Sequence[Floats]
    positions: Sequence[NDArray[np.int64]]
    weights: Floats
    patient: NDArray[np.intp]
    unfollowed: int
    left_out: int

    def __len__(self) -> int:
        return len(self.y)

    @property
    def risk(self) -> Floats:
        """The predicted risks."""
        return self.scores[0]

    @cached_property
    def logits(self) -> Floats:
        """The risks' log odds."""
        others = self.risk[(self.risk > 0) & (self.risk < 1)]
        for_zero = (others / 2).min(initial=LARGEST_ROUNDING)
        for_one = 1 - ((1 - others) / 2).min(initial=LARGEST_ROUNDING)
        risk = np.select([self.risk <= 0, self.risk >= 1], [for_zero, for_one], self.risk)
        risk = np.clip(risk, SMALLEST_RISK, 1 - SMALLEST_RISK)
        logits: Floats = np.log(risk) - np.log1p(-risk)
        return logits

    def count_patients(self, outcome: int, among: Booleans | bool = True) -> int:
        """Return how many patients are known to have a case with this outcome."""
        return len(np.unique(self.patient[among & (self.y == outcome) & (self.weights > 0)]))

    def sum_by_patient(self, values: Floats) -> Floats:
        """Return each patient's weighted sum of the cases' values."""
        return np.bincount(self.patient, self.weights * values).astype(np.float64)

    def derivatives(self, theta: Floats) -> tuple[float, Floats, Floats]:
        """Return the log loss at an intercept and a slope, the scores [2, patients], and the information."""
        design = np.array([np.ones(len(self)), self.logits])
        log_odds = theta @ design
        fitted = expit(log_odds)
        losses = np.minimum(np.logaddexp(0, (1 - 2 * self.y) * log_odds), _LARGEST_LOSS)
        scores = np.array([self.sum_by_patient((self.y - fitted) * column) for column in design])
        information = (design * (self.weights * fitted * (1 - fitted))) @ design.T
        return float(self.weights @ losses), scores, information


def validation_cases(
    plan: AnalysisPlan, analysis: Validation, stratum: Stratum, rows: Rows
) -> ValidationCases:
    """Return a stratum's cases among the rows that have passed the filters."""
    if stratum.column is not None:
        rows = rows[rows.values[stratum.column] == stratum.level]
    complete = Rows(rows.complete(analysis.columns))
    y, weights, is_used = _weigh_outcomes(plan, analysis, complete)
    used = complete[is_used]
    variables = [plan.variable(name) for name in analysis.scores]
    scores = [numbers_of(used.values[variable.name], variable) for variable in variables]
    return ValidationCases(
        y=y[is_used],
        scores=scores,
        positions=[*map(_positions, scores, variables)],
        weights=weights[is_used],
        patient=used.values.get(PATIENT, np.arange(len(used))).astype(np.intp),
        unfollowed=len(complete) - len(used),
        left_out=len(rows) - len(used),
    )


def _weigh_outcomes(plan: AnalysisPlan, analysis: Validation, rows: Rows) -> tuple[Floats, Floats, Booleans]:
    """Return each row's outcome and weight, and whether the weights stand for it."""
    event = rows.values[analysis.outcome]
    if analysis.time is None or analysis.horizon is None:
        return event, np.ones(len(rows)), np.ones(len(rows), np.bool_)
    time = numbers_of(rows.values[analysis.time], plan.variable(analysis.time))
    followed = time / (analysis.horizon / MILLION)
    any_event = event if analysis.competing is None else np.maximum(event, rows.values[analysis.competing])
    has_ended = np.where(followed <= 1, any_event, 0)
    since_entry: Floats = np.zeros(len(rows))
    if analysis.since_entry is not None:
        since_entry = numbers_of(rows.values[analysis.since_entry], plan.variable(analysis.since_entry))
    weights, is_used = censoring_weights(has_ended, np.minimum(followed, 1), since_entry)
    if (followed < 1).all() and not has_ended.all():
        is_used[:] = False
    return np.where(followed <= 1, event, 0), weights, is_used


def _positions(score: Floats, variable: Variable) -> NDArray[np.int64]:
    """Return a score's places in its range, on a scale that tells values near either end apart."""
    share = np.clip((score - (variable.low or 0) / MILLION) / (variable.span / MILLION), 0, 1)
    with np.errstate(divide="ignore"):
        stretched = np.arcsinh(np.log(share / (1 - share))) / _WIDEST_POSITION
    positions: NDArray[np.int64] = np.clip((stretched + 1) / 2 * POSITIONS, 0, POSITIONS - 1).astype(np.int64)
    return positions
