"""How many subjects must stand behind anything that an open update shows.

`min_events` counts subjects, however many cases each has. But a model of readings over time may be of a few
machines that fail again and again. A member with such a *small fleet* would never send. No table tells
machines from people, so the founder does, by a `min_units` below `min_events`. In a small fleet, `min_events`
then counts cases, which must be of `min_units` subjects.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.protocol.risk.basis import RiskBasis

Subjects = npt.NDArray[np.integer]
_SMALL_FLEET: Final = 4
"""With fewer than so many times `min_events` subjects, a mask would hide what a quarter of them have."""
_MOST_VISITS: Final = 50
"""With more cases for each subject, the rows of a plain table are readings over time too."""


def _is_small_fleet(basis: RiskBasis, subject: Subjects) -> bool:
    if basis.min_units >= basis.min_events:
        return False
    has_readings = any(encoding.encoder not in ("columns", "static") for encoding in basis.encodings)
    subjects = count_patients(subject)
    return subjects < _SMALL_FLEET * basis.min_events and (
        has_readings or len(subject) > _MOST_VISITS * subjects
    )


def least_subjects(basis: RiskBasis, subject: Subjects) -> int:
    """Return the least number of a member's subjects behind an update's events, and behind its non-events."""
    return basis.min_units if _is_small_fleet(basis, subject) else max(basis.min_units, basis.min_events)


@dataclass(frozen=True, slots=True, eq=False)
class Minimum:
    """The least `cases` and `subjects` behind a value; `subject` [n] numbers that of each case."""

    subject: Subjects
    cases: int
    subjects: int

    @classmethod
    def of(cls, basis: RiskBasis, subject: Subjects, least: int) -> Minimum:
        """Return the minimum for a `least` number, such as `min_events`."""
        return cls(subject, least, min(least, basis.min_units) if _is_small_fleet(basis, subject) else least)

    def is_met(self, chosen: Flags) -> bool:
        """Return whether the chosen cases [n] are enough."""
        return bool(
            np.count_nonzero(chosen) >= self.cases and count_patients(self.subject, chosen) >= self.subjects
        )

    def is_met_in(self, columns: Flags) -> Flags:
        """Return for each column of [n, p] whether its cases are enough."""
        return np.array([self.is_met(chosen) for chosen in columns.T], np.bool_)
