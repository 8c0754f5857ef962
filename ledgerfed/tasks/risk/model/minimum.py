"""How many subjects must stand behind anything that an open update shows.

`min_events` counts subjects, however many cases each has. The exception is an event log with readings over
time, in which a few machines can fail again and again: there it counts cases, of `min_units` subjects.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.patient_counts import count_patients
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry

Subjects = npt.NDArray[np.integer]


def has_recurring_events(basis: RiskBasis) -> bool:
    """Return whether the cases are those of the exception."""
    return bool(basis.horizon) and not is_validated_at_entry(basis)


def least_subjects(basis: RiskBasis) -> int:
    """Return the least number of subjects behind an update's events, and behind its non-events."""
    return basis.min_units if has_recurring_events(basis) else max(basis.min_units, basis.min_events)


@dataclass(frozen=True, slots=True, eq=False)
class Minimum:
    """The least `cases` and `subjects` behind a value; `subject` [n] numbers that of each case."""

    subject: Subjects
    cases: int
    subjects: int

    @classmethod
    def of(cls, basis: RiskBasis, subject: Subjects, least: int) -> Minimum:
        """Return the minimum for a `least` number, such as `min_events`."""
        return cls(subject, least, min(least, basis.min_units) if has_recurring_events(basis) else least)

    def is_met(self, chosen: Flags) -> bool:
        """Return whether the chosen cases [n] are enough."""
        return (
            np.count_nonzero(chosen) >= self.cases and count_patients(self.subject, chosen) >= self.subjects
        )

    def is_met_in(self, columns: Flags) -> Flags:
        """Return for each column of [n, p] whether its cases are enough."""
        return np.array([self.is_met(chosen) for chosen in columns.T], np.bool_)
