"""Measures the certified model on a member's baseline and later cases, and decides on a warning.

Rules:
- arrivals are joined into a period until it has FEWEST_EVENT_FREE horizons of event-free follow-up. The
  newest cases wait until theirs has, since events are often recorded before non-events;
- for the same reason, what arrived before the first period was full may be events whose non-events are still
  missing. A change counts only as far as it shows both with and without these cases;
- a warning begins at the evidence WARNING, and ends below CLEARED.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes, counted
from ledgerfed.tasks.risk.drift.evidence import Change, log_evidence
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.risk.model.measures.measuring import MeasuredCases, ends_early
from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, KIND

WARNING: Final = 20.0
CLEARED: Final = 1.0
MOST_EVIDENCE: Final = 1e6
FEWEST_EVENT_FREE: Final = 10
WAITING: Final = -1
"""The period of cases that are not tested yet."""
_MEASURES: Final = ("auroc", "calibration_intercept", "calibration_slope")


@dataclass(frozen=True, eq=False)
class Drift:
    """A member's cases with the certified model's `log_odds` [n, K], and the number of each `arrival` [n].

    All cases are tested. The figures are of the `measured` ones, by default all.
    """

    cohort: Cohort
    log_odds: Floats
    arrival: Codes
    was_warned: bool = False
    measured: Flags | bool = True

    @property
    def evidence(self) -> float:
        """The Shiryaev-Roberts statistic, cut at MOST_EVIDENCE; 0 before the first period is full."""
        total = np.logaddexp.reduce([*self._log_evidence.values()], axis=None)
        return MOST_EVIDENCE if total > np.log(MOST_EVIDENCE) else float(np.exp(total))

    @property
    def warns(self) -> bool:
        """Whether the operator is warned."""
        return self.evidence >= (CLEARED if self.was_warned else WARNING)

    def rows(self) -> list[dict[str, Any]]:
        """Return the figures of the baseline and of the later cases, weighted for any censoring.

        A change that began some time after the fit gets a further row, since all later cases may hide it.
        """
        periods = {"baseline": self.arrival == 0, "later": self.arrival > 0}
        if self.warns and not np.array_equal(changed := self._likeliest_change()[1], periods["later"]):
            periods["since the change"] = changed
        rows = []
        for period, chosen in periods.items():
            if not chosen.any():
                continue
            counts = chosen & self.measured
            cases, risk = self.cohort[counts], risk_of(self.log_odds[counts])
            measures = MeasuredCases.of(cases, weighted=ends_early(self.cohort)).measures(risk)
            is_later = period != "baseline"
            rows.append(
                {
                    "period": period,
                    KIND: CERTIFIED,
                    "cases": len(cases),
                    "events": cases.events,
                    "mean_risk": float(risk.mean()) if len(cases) else np.nan,
                    **{name: measures[name] for name in _MEASURES},
                    "evidence": self.evidence if is_later else np.nan,
                    "drift": is_later and self.warns,
                }
            )
        return rows

    def verdict(self) -> str:
        """Return a sentence on what the test has found."""
        later = int(np.sum(self.arrival > 0))
        if not later:
            return "No outcomes have come since the baseline, so drift is not tested yet."
        cases = counted(later, "later case")
        if self.warns:
            change, changed = self._likeliest_change()
            if changed.sum() < later:
                cases = f"the newest {changed.sum()} of {cases}"
            return f"The certified model has drifted at this site: among {cases}, {change}."
        if waiting := int(np.sum(self._periods == WAITING)):
            cases += f", {waiting} of them untested until more cases without an event come"
        return f"No drift is found among {cases}; a warning needs the evidence {WARNING:g}."

    def _likeliest_change(self) -> tuple[Change, Flags]:
        """Return the change with the most evidence, and the cases [n] since its likeliest start."""
        change = max(Change, key=lambda kind: self._log_evidence[kind].max())
        start = 1 + self._log_evidence[change].argmax()
        return change, (self._periods >= start) | (self._periods == WAITING)

    @cached_property
    def _periods(self) -> Codes:
        event_free = np.bincount(self.arrival, self.cohort.followed * (1 - self.cohort.y))
        of_arrival = np.zeros(len(event_free), np.intp)
        period, gathered = 1, 0.0
        for arrival in range(1, len(event_free)):
            of_arrival[arrival] = period
            gathered += event_free[arrival]
            if gathered >= FEWEST_EVENT_FREE:
                period, gathered = period + 1, 0.0
        of_arrival[of_arrival == period] = WAITING
        return of_arrival[self.arrival]

    @cached_property
    def _log_evidence(self) -> dict[Change, Floats]:
        periods = self._periods
        if not np.any(periods > 0):
            return dict.fromkeys(Change, np.array([-np.inf]))
        tested = periods != WAITING
        is_early = (periods == 1) & (self.arrival < self.arrival[periods == 1].max())
        selections = [tested, tested & ~is_early] if is_early.any() else [tested]
        results = [log_evidence(self.cohort[kept], self.log_odds[kept], periods[kept]) for kept in selections]
        return {
            change: min((result[change] for result in results), key=np.logaddexp.reduce) for change in Change
        }
