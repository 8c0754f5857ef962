"""Measures risks on a member's cases; those of an event log are weighted for censoring."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from ledgerfed.data.censoring import censoring_weights, concordance
from ledgerfed.data.gain import Losses, gain_over_units
from ledgerfed.data.metrics import all_measures, auroc
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.tasks.risk.model.cases.cohort import Cohort

CENSORED: Final = "censored"
"""The column that only tables of weighted figures have."""
AUROC_OF_TIME: Final = "auroc_time_alone"
"""The column that only tables of recurring cases have (`risk.model.measures.time_alone`)."""
WEIGHTED: Final = compose(
    "the figures are weighted for censoring (IPCW); {} counts cases at times since entry from which too few "
    "were followed for a whole horizon",
    Wording("`left_out`", "“left out”"),
)
_TIME_DECIMALS: Final = 6
"""Differences of times are rounded, so that equal ones do not differ in their last bits."""


@dataclass(frozen=True, slots=True, eq=False)
class MeasuredCases:
    """The cases on which risks are measured.

    Attributes:
        cohort: the cases.
        weights: their weights for censoring [n]; None if the figures are not weighted.
        used: the cases [n] for which the weights stand.
    """

    cohort: Cohort
    weights: Floats | None
    used: Flags

    @classmethod
    def of(cls, cohort: Cohort, *, weighted: bool = False) -> MeasuredCases:
        """Return the cases, weighted if any ends before the horizon, or if `weighted` asks for it."""
        cohort.require_subjects()
        if not (weighted or ends_early(cohort)):
            return cls(cohort, None, np.ones(len(cohort), np.bool_))
        since_entry = cohort.cases.since_entry
        if since_entry is None:
            since_entry = np.round(time_since_first_case(cohort), _TIME_DECIMALS)
        weights, used = censoring_weights(cohort.y, cohort.followed, since_entry)
        return cls(cohort, weights, used)

    @property
    def known(self) -> Flags:
        """Which cases have a weight."""
        return self.used & self.cohort.known

    def measures(self, risk: Floats) -> dict[str, float]:
        """Return the counts and every measure of the risks [n] by its column's name."""
        y = self.cohort.y
        known = self.known
        used = self.used
        if self.weights is None:
            return all_measures(y, risk)
        return all_measures(y[known], risk[known], self.weights[known]) | {
            "cases": int(used.sum()),
            "concordance": concordance(y, self.cohort.followed, risk),
            CENSORED: int((used & ~known).sum()),
            "left_out": int((~used).sum()),
        }

    def losses(self, risks: Mapping[str, Floats]) -> Losses:
        """Return the log losses of several models' risks [n]."""
        known = self.known
        weights = None if self.weights is None else self.weights[known]
        known_risks = {name: risk[known] for name, risk in risks.items()}
        return Losses.of_risks(self.cohort.originals[known], self.cohort.y[known], known_risks, weights)

    def compared(
        self, risks: Mapping[str, Floats], other: str, time_alone: Floats | None = None
    ) -> Iterator[dict[str, Any]]:
        """Yield a row for each model, with its gain over the `other`, and the AUROC of any `time_alone`."""
        losses = [self.losses(risks)]
        baseline = {}
        if time_alone is not None:
            known = self.known
            weights = None if self.weights is None else self.weights[known]
            baseline[AUROC_OF_TIME] = auroc(self.cohort.y[known], time_alone[known], weights)
        for name, risk in risks.items():
            gain = gain_over_units(losses, name, other).columns()
            yield {"model": name, **self.measures(risk), **gain, **baseline}


def measured_cases(basis: RiskBasis, cohort: Cohort) -> Flags:
    """Return the cases [n] that a model is measured on: all, or for survival each patient's first.

    A patient's later cases then differ only in how long the patient has survived, and a measure of all cases
    would reward knowing that.
    """
    if is_validated_at_entry(basis):
        return np.asarray(time_since_first_case(cohort) == 0)
    return np.ones(len(cohort), np.bool_)


def count_subjects(basis: RiskBasis, cohort: Cohort) -> tuple[int, int]:
    """Return how many subjects a cohort has, and how many of them have a measured case with the event."""
    has_event = measured_cases(basis, cohort) & (cohort.y == 1)
    return count_patients(cohort.subject), count_patients(cohort.subject, has_event)


def time_since_first_case(cohort: Cohort) -> Floats:
    """Return the time [n] from the first case of each case's subject."""
    first = np.full(cohort.units, np.inf)
    np.minimum.at(first, cohort.unit, cohort.cases.times)
    return np.asarray(cohort.cases.times - first[cohort.unit])


def ends_early(cohort: Cohort) -> bool:
    """Return whether a case ends before the horizon, as only those of an event log can."""
    return bool((cohort.followed < 1).any())
