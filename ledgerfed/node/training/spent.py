"""Which of a member's values have gone into a secure sum.

They never go into another one, but in a fit by descent, which counts uses (`risk.model.fit_patients`).
A value is named by what it is about and when, never by its number, so a corrected row is the same value.
So is one whose id is written in another way (`modalities.same_ids`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.protocol.hashing import MAX_NUMBER

EARLIEST: Final = -MAX_NUMBER
LATEST: Final = MAX_NUMBER


@dataclass(frozen=True, slots=True)
class Span:
    """The values about `subject`, such as a patient, from second `first` to second `last`; by default all."""

    subject: str
    first: int = EARLIEST
    last: int = LATEST


@dataclass(frozen=True, slots=True, eq=False)
class Spent:
    """Spans by the plain spelling of their subject."""

    spans: Mapping[str, tuple[Span, ...]] = field(default_factory=dict)

    def touches(self, span: Span) -> bool:
        """Return whether any value of a span is spent."""
        return any(
            s.first <= span.last and span.first <= s.last for s in self.spans.get(plain(span.subject), ())
        )

    def plus(self, spans: Iterable[Span]) -> Spent:
        """Return these and further spans."""
        found = dict(self.spans)
        for span in spans:
            subject = plain(span.subject)
            found[subject] = (*found.get(subject, ()), span)
        return Spent(found)
