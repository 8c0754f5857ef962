"""A site's rows in one stratum of a validation, with their censoring weights.

Rules:
- a case has every column of the validation;
- a row is left out if no censoring weight stands for it (`validation_weights`);
- for the logit, a risk of exactly 0 or 1 is taken to be rounded. It moves halfway to the site's nearest other
  risk, but by at most LARGEST_ROUNDING. Any other risk is kept SMALLEST_RISK away from 0 and 1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.validation.ranks import POSITIONS
from ledgerfed.consensus.totals.statistics.validation.strata import LOGIT_BOUND, Stratum
from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Variable
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.site_sums.validation_weights import WeightedOutcomes, weigh_outcomes

SMALLEST_RISK: Final = 1e-8
LARGEST_ROUNDING: Final = 0.005
"""That of a risk with two decimals."""
_WIDEST_POSITION: Final = 8
"""The inverse hyperbolic sine of any float's logit is nearer to zero."""
_LARGEST_LOSS: Final = LOGIT_BOUND // 2
"""A case's loss is limited, so that the total stays within its bound at any intercept and slope."""


@dataclass(frozen=True, eq=False)
class ValidationCases:
    """The n cases of a stratum.

    Attributes:
        y: 1 for an event, else 0 [n].
        scores: the risk [n], and then any existing score.
        positions: each score as whole numbers below POSITIONS, in the same order.
        weights: the censoring weights [n]; those of all sites add up to all sites' cases.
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
        return count_patients(self.patient, among & (self.y == outcome) & (self.weights > 0))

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


class StratumRows:
    """A stratum's complete rows, among those that have passed the filters, and their `outcomes`."""

    def __init__(self, plan: AnalysisPlan, analysis: Validation, stratum: Stratum, rows: Rows) -> None:
        if stratum.column is not None:
            rows = rows[rows.values[stratum.column] == stratum.level]
        self._all_rows = len(rows)
        self._complete = Rows(rows.complete(analysis.columns))
        self._variables = [plan.variable(name) for name in analysis.scores]
        self.outcomes = weigh_outcomes(plan, analysis, self._complete)

    @cached_property
    def own_cases(self) -> ValidationCases:
        """The cases with the site's own weights."""
        return self._build_cases(self.outcomes)

    def pooled_cases(self, life_table: Sequence[int]) -> ValidationCases:
        """Return the cases with the weights of all sites."""
        return self._build_cases(self.outcomes.pooled(life_table))

    def _build_cases(self, outcomes: WeightedOutcomes) -> ValidationCases:
        used = self._complete[outcomes.is_used]
        scores = [numbers_of(used.values[variable.name], variable) for variable in self._variables]
        return ValidationCases(
            y=outcomes.y[outcomes.is_used],
            scores=scores,
            positions=[*map(_compute_positions, scores, self._variables)],
            weights=outcomes.weights[outcomes.is_used],
            patient=used.values.get(PATIENT, np.arange(len(used))).astype(np.intp),
            unfollowed=len(self._complete) - len(used),
            left_out=self._all_rows - len(used),
        )


def _compute_positions(score: Floats, variable: Variable) -> NDArray[np.int64]:
    """Return a score's places in its range, on a scale that tells values near either end apart."""
    share = np.clip((score - (variable.low or 0) / MILLION) / (variable.span / MILLION), 0, 1)
    with np.errstate(divide="ignore"):
        stretched = np.arcsinh(np.log(share / (1 - share))) / _WIDEST_POSITION
    positions: NDArray[np.int64] = np.clip((stretched + 1) / 2 * POSITIONS, 0, POSITIONS - 1).astype(np.int64)
    return positions
