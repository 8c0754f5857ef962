"""Which of a member's patients or machines go into a fit by descent, and how often.

The journal has a span for each use of a patient, whose seconds are the numbers of fits; 0 stands for the
totals of the shared units. Rules:
- the patients of a fit are fixed by the member's first answer. One that is withdrawn or removed is in no
  later sum, and a new one waits for the next fit;
- a patient is in MOST_FITS fits at most. Noise averages out over fits. Its uses follow it to another
  spelling of its id, and to a corrected row without an id (`risk.model.row_identity`);
- a member answers MOST_ANSWERS sums of a fit at most, also if they are given up;
- a journal in doubt counts every fit so far for all present patients. Unless it knows who is in the fit
  under way, the member leaves that one.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.tasks.risk.model.row_identity import Use, carried_uses

MOST_FITS: Final = 6
MOST_ANSWERS: Final = 48
ANSWERS: Final = "\0answers"
"""The subject whose spans count a member's answers, one for each, by the number of their fit."""
DOUBTS: Final = "\0doubts"
"""The subject with a span for each time that the journal came into doubt, over the fits until then."""
COUNTERS: Final = frozenset({ANSWERS, DOUBTS})


@dataclass(frozen=True, eq=False)
class FitPatients:
    """The `present` patients of a member, before its next answer in the `fit`."""

    present: tuple[str, ...]
    spent: Spent
    fit: int

    @cached_property
    def answers(self) -> int:
        """How many sums of this fit the member has answered."""
        return sum(span.first == self.fit for span in self._spans(ANSWERS))

    @property
    def doubts(self) -> int:
        """How often the journal has come into doubt."""
        return len(self._spans(DOUBTS))

    @property
    def is_in_doubt(self) -> bool:
        """Whether the journal may lack the first answer in this fit."""
        return not self.answers and any(span.last >= self.fit for span in self._spans(DOUBTS))

    @property
    def has_lost_one(self) -> bool:
        """Whether a patient of this fit is no longer present."""
        gone = self.spent.spans.keys() - COUNTERS - {*map(plain, self.present)}
        return any(span.first == self.fit == span.last for name in gone for span in self.spent.spans[name])

    @cached_property
    def retired(self) -> tuple[str, ...]:
        """Those that earlier fits have used as often as is allowed."""
        return tuple(patient for patient in self.present if len(self._earlier_fits(patient)) >= MOST_FITS)

    @cached_property
    def chosen(self) -> tuple[str, ...]:
        """Those behind the next answer."""
        if self.answers:
            return tuple(one for one in self.present if self._is_in_fit(one))
        return tuple(sorted({*self.present} - {*self.retired}))

    def spends(self) -> tuple[Span, ...]:
        """Return what the journal notes before the next answer leaves; a new name gets its earlier uses."""
        patients = () if self.answers else self.chosen
        renamed = (one for one in patients if one in self._carried)
        carried = (Span(one, fit, fit) for one in renamed for fit in sorted(self._earlier_fits(one)))
        return *(Span(subject, self.fit, self.fit) for subject in (ANSWERS, *patients)), *carried

    @cached_property
    def _carried(self) -> dict[str, set[Use]]:
        spans = {name: own for name, own in self.spent.spans.items() if name not in COUNTERS}
        return carried_uses(spans, self.present)

    def _spans(self, subject: str) -> tuple[Span, ...]:
        return self.spent.spans.get(plain(subject), ())

    def _is_in_fit(self, patient: str) -> bool:
        return any(span.first == self.fit == span.last for span in self._spans(patient))

    def _earlier_fits(self, subject: str) -> set[int]:
        uses = self._carried.get(subject) or {(span.first, span.last) for span in self._spans(subject)}
        return {fit for first, last in uses for fit in range(max(1, first), min(self.fit, last + 1))}
