"""Which of a member's subjects go into a fit by descent, and how often.

The journal has a `Span` for each use of a patient. Its `first` and `last` are no times here, but the numbers
of fits; 0 stands for the totals of the shared units. Rules:
- the patients of a fit are fixed by the member's first answer. One that is withdrawn or removed is in no
  later sum, and a new one waits for the next fit;
- a patient is in MOST_FITS fits at most. Noise averages out over fits. Its uses follow it to another
  spelling of its id, and to a corrected row without an id (`risk.model.privacy.row_identity`);
- a member answers MOST_ANSWERS sums of a fit at most, also if they are given up;
- a journal in doubt counts every fit so far for all present patients. Unless it knows who is in the fit
  under way, the member leaves that one.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.tasks.risk.model.privacy.row_identity import Use, carried_uses

MOST_FITS: Final = 6
MOST_ANSWERS: Final = 48
ANSWERS: Final = "\0answers"
"""The `Span.subject` under which each of a member's answers is noted, with the number of its fit."""
DOUBTS: Final = "\0doubts"
"""The `Span.subject` under which each doubt about the journal is noted, over the fits until then."""
COUNTERS: Final = frozenset({ANSWERS, DOUBTS})


@dataclass(frozen=True, eq=False)
class FitPatients:
    """A member's patients before its next answer in a fit.

    Attributes:
        present: the ids in the member's data now.
        spent: the uses that its journal has noted.
        fit: the number of the fit, from 1.
    """

    present: tuple[str, ...]
    spent: Spent
    fit: int

    @cached_property
    def answers(self) -> int:
        """How many sums of this fit the member has answered."""
        return sum(span.first == self.fit for span in self._get_spans(ANSWERS))

    @property
    def doubts(self) -> int:
        """How often the journal has come into doubt."""
        return len(self._get_spans(DOUBTS))

    @property
    def is_in_doubt(self) -> bool:
        """Whether the journal may lack the first answer in this fit."""
        if self.answers:
            return False
        return any(span.last >= self.fit for span in self._get_spans(DOUBTS))

    @property
    def has_lost_patient(self) -> bool:
        """Whether a patient of this fit is no longer present."""
        present = {plain(patient) for patient in self.present}
        gone = self.spent.spans.keys() - COUNTERS - present
        return any(self._has_this_fit(self.spent.spans[patient]) for patient in gone)

    @cached_property
    def retired(self) -> tuple[str, ...]:
        """The patients that earlier fits have used as often as is allowed."""
        return tuple(
            patient for patient in self.present if len(self._find_earlier_fits(patient)) >= MOST_FITS
        )

    @cached_property
    def chosen(self) -> tuple[str, ...]:
        """The patients behind the next answer."""
        if self.answers:  # the first answer has fixed who is in the fit
            return tuple(patient for patient in self.present if self._has_this_fit(self._get_spans(patient)))
        return tuple(sorted(set(self.present) - set(self.retired)))

    def spends(self) -> tuple[Span, ...]:
        """Return what the journal notes before the next answer leaves."""
        spans = [Span(ANSWERS, self.fit, self.fit)]
        if self.answers:  # the patients were noted with the first answer
            return tuple(spans)

        spans += [Span(patient, self.fit, self.fit) for patient in self.chosen]
        # A new name carries uses only while it has no span of its own. So these are now noted under it.
        for patient in self.chosen:
            if patient in self._carried_uses:
                spans += [Span(patient, fit, fit) for fit in sorted(self._find_earlier_fits(patient))]
        return tuple(spans)

    @cached_property
    def _carried_uses(self) -> dict[str, set[Use]]:
        spans_of_patients = {name: spans for name, spans in self.spent.spans.items() if name not in COUNTERS}
        return carried_uses(spans_of_patients, self.present)

    def _get_spans(self, subject: str) -> tuple[Span, ...]:
        return self.spent.spans.get(plain(subject), ())

    def _has_this_fit(self, spans: tuple[Span, ...]) -> bool:
        """Return whether a span is of this fit alone; one over several fits only stems from a doubt."""
        return any(span.first == self.fit == span.last for span in spans)

    def _find_earlier_fits(self, patient: str) -> set[int]:
        """Return the numbers of the fits before this one that have used a patient, under any name."""
        uses = self._carried_uses.get(patient)
        if not uses:
            uses = {(span.first, span.last) for span in self._get_spans(patient)}
        fits: set[int] = set()
        for first, last in uses:
            first_fit = max(1, first)  # the totals, which have the number 0, are no fit
            last_fit = min(last, self.fit - 1)
            fits.update(range(first_fit, last_fit + 1))
        return fits
