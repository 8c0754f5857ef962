"""A member's risks from the certified Transformer and its own linear model, weighed on its held-out cases.

The log odds are `weight` times the calibrated Transformer's plus the rest times the linear model's. Slope and
weight are posterior means on a grid, so a few cases leave them near their priors, 1 and 0.5. Without held-out
cases nothing supports the Transformer, and its weight is 0.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.data_checks.checks import Variable
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed
from ledgerfed.tasks.risk.model.likelihood import RiskRows, intercepts, risk_of
from ledgerfed.tasks.risk.model.measures.measuring import (
    AUROC_OF_TIME,
    MeasuredCases,
    measured_cases,
    time_since_first_case,
)
from ledgerfed.tasks.risk.model.measures.time_alone import has_recurring_cases
from ledgerfed.tasks.risk.model.personalisation.local import fit_alone
from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, KIND, LOCAL, PERSONAL
from ledgerfed.tasks.risk.model.personalisation.personal import SHARES, own_offset
from ledgerfed.tasks.transformer.model.risk_inputs import Examples, Inputs, RiskNetwork
from ledgerfed.tasks.transformer.model.risk_split import held_out, is_by_unit

if TYPE_CHECKING:
    import pandas as pd

LINEAR, TRANSFORMER, ENSEMBLE = "linear", "transformer", "ensemble"
_LOG_SLOPES: Final = np.linspace(-1, 1, 11)
_SLOPE_SPREAD: Final = 0.3
"""The prior's standard deviation of the logarithm of the slope."""


@dataclass(frozen=True, slots=True, eq=False)
class Ensemble:
    """The Transformer's `vector`, `weight`, `slope` and `offset`, and the linear coefficients `theta` [d].

    The weight rests on the `held` cases, to which the linear model gave `held_linear` [n, K] without being
    fitted on them; they are other patients' if `by_unit`. Without a member, the Transformer stands alone.
    """

    network: RiskNetwork
    vector: Vector
    weight: float = 1.0
    slope: float = 1.0
    offset: float = 0.0
    theta: Floats | None = None
    held: Examples | None = None
    held_linear: Floats | None = None
    by_unit: bool = True
    left_out: frozenset[Variable] = frozenset()
    confirmed: tuple[Confirmed, ...] = ()

    @classmethod
    def of(cls, own: Examples, vector: Vector) -> Ensemble:
        """Return the ensemble of a member with its `own` cases."""
        network, cohort = own.network, own.cohort
        basis, held = network.linear, held_out(cohort)
        local, test = fit_alone(cohort, basis), own[held]
        if not held.any():
            return cls(
                network, vector, 0.0, theta=local.theta, left_out=cohort.left_out, confirmed=cohort.confirmed
            )
        rows, made = test.cohort.rows(basis), network.log_odds(vector, test.inputs)
        linear = local.held_out[held]
        if cohort.units < 2:  # cross-validation by patient has no folds
            linear = rows.log_odds(fit_alone(cohort[~held], basis).theta)
        effect = _design_effect(test.cohort, rows.losses(made) - rows.losses(linear))
        slope, offset = _calibration(test.cohort, rows, made, effect)
        losses = [rows.losses(w * (slope * made + offset) + (1 - w) * linear).sum() / effect for w in SHARES]
        found = _posterior_mean(SHARES, np.array(losses)), slope, offset, local.theta
        return cls(
            network, vector, *found, test, linear, is_by_unit(cohort, held), cohort.left_out, cohort.confirmed
        )

    def risks(self, design: Design, waveforms: Inputs) -> dict[str, Floats]:
        """Return the risks [n] by model; those of the linear one are NaN without a member."""
        made = self.network.log_odds(self.vector, {**waveforms, **self.network.features(design)})
        if self.theta is None:
            return {LINEAR: np.full(len(made), np.nan), TRANSFORMER: risk_of(made), ENSEMBLE: risk_of(made)}
        columns = design.X.shape[1]
        return self._risks(
            made, (design.X @ self.theta[:columns])[:, None] + intercepts(self.theta[columns:])
        )

    def columns(self, design: Design, waveforms: Inputs) -> dict[str, Floats | list[str]]:
        """Return the columns of a prediction by name."""
        risks = self.risks(design, waveforms)
        parts = {f"risk-{name}": risks[name] for name in (TRANSFORMER, LINEAR)}
        kinds = [CERTIFIED if self.theta is None else PERSONAL] * len(design.X)
        return {"risk": risks[ENSEMBLE], **parts, "weight": np.full(len(design.X), self.weight), KIND: kinds}

    def held_out_risks(self) -> tuple[Cohort, dict[str, Floats]] | None:
        """Return the held-out cases with their risks by model, if there are any."""
        if self.held is None or self.held_linear is None:
            return None
        return self.held.cohort, self._risks(
            self.network.log_odds(self.vector, self.held.inputs), self.held_linear
        )

    def in_words(self) -> str:
        """Return the Transformer's weight, and what it rests on."""
        if self.theta is None:
            return "the risks are the Transformer's alone, without calibration"
        if self.held is None:
            return "the Transformer has no weight, since you have too few cases to hold one out"
        cohort = self.held.cohort
        whose = "of whole subjects" if self.by_unit else "the newest of each subject"
        return (
            f"the Transformer has a weight of {self.weight:.0%} and your own linear model the rest, by "
            f"{counted(len(cohort), 'held-out case')} with {counted(cohort.events, 'event')} ({whose})"
        )

    def _risks(self, made: Floats, linear: Floats) -> dict[str, Floats]:
        mixed = self.weight * (self.slope * made + self.offset) + (1 - self.weight) * linear
        return {LINEAR: risk_of(linear), TRANSFORMER: risk_of(made), ENSEMBLE: risk_of(mixed)}


def comparison(cases: Cohort, risks: Mapping[str, Floats], basis: RiskBasis | None = None) -> pd.DataFrame:
    """Return a row of measures for each model, weighted for any censoring; gains are over LINEAR.

    With the `basis`, survival is measured at entry, and recurring cases beside their elapsed time.
    """
    import pandas as pd

    kinds = {TRANSFORMER: CERTIFIED, ENSEMBLE: PERSONAL}
    chosen = np.ones(len(cases), np.bool_) if basis is None else measured_cases(basis, cases)
    do_cases_recur = basis is not None and (
        not is_validated_at_entry(basis) if basis.horizon else has_recurring_cases(basis, [cases])
    )
    elapsed = time_since_first_case(cases) if do_cases_recur else None
    by_model = {name: risk[chosen] for name, risk in risks.items()}
    rows = MeasuredCases.of(cases[chosen]).compared(by_model, LINEAR, elapsed)
    table = pd.DataFrame(row | {KIND: kinds.get(row["model"], LOCAL)} for row in rows)
    if AUROC_OF_TIME in table:  # this basis has no hazard of time, which may rise or fall
        table[AUROC_OF_TIME] = np.maximum(table[AUROC_OF_TIME], 1 - table[AUROC_OF_TIME])
    return table


def _calibration(cohort: Cohort, rows: RiskRows, made: Floats, effect: float) -> tuple[float, float]:
    """Return the slope and the offset for the Transformer's log odds."""

    def offset(slope: float) -> float:
        return own_offset(cohort, rows, slope * made, effect, always=False)[0]

    losses = np.array([rows.losses(s * made + offset(s)).sum() for s in np.exp(_LOG_SLOPES)]) / effect
    if not 0 < cohort.events < len(cohort):  # one class favours any slope that is steeper
        return 1.0, offset(1.0)
    slope = float(np.exp(_posterior_mean(_LOG_SLOPES, losses + (_LOG_SLOPES / _SLOPE_SPREAD) ** 2 / 2)))
    return slope, offset(slope)


def _design_effect(cohort: Cohort, differences: Floats) -> float:
    """Return how many cases count as one, since the losses of a patient's cases differ alike."""
    by_case = differences - differences.mean()
    by_unit = np.bincount(cohort.unit, by_case)
    return max(1.0, float(by_unit @ by_unit) / max(float(by_case @ by_case), 1e-300))


def _posterior_mean(grid: Floats, losses: Floats) -> float:
    posterior = np.exp(losses.min() - losses)
    return float(posterior @ grid / posterior.sum())
