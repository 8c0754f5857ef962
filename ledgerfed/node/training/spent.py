"""Records which of a member's values have gone into a sum under secure aggregation: they are *spent*.

Two totals that share values could show one of them by their difference, so a spent value enters no other sum.
The exception is a risk model that is fitted by gradient descent, which counts the uses of each patient.

A value is named by what it is about and when, never by its number, so a corrected row is the same value. So
is one whose id is written in another way: `plain` gives the spelling by which ids are compared.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.protocol.hashing import MAX_NUMBER

EARLIEST: Final = -MAX_NUMBER
LATEST: Final = MAX_NUMBER
"""The bounds of a span that covers all times."""


@dataclass(frozen=True, slots=True)
class Span:
    """The values about one subject within a period; by default all of them.

    Attributes:
        subject: what they are about, such as a patient's id.
        first: the period's first second.
        last: its last second, which is included.
    """

    subject: str
    first: int = EARLIEST
    last: int = LATEST


@dataclass(frozen=True, slots=True, eq=False)
class Spent:
    """The values that have been in sums.

    Attributes:
        spans: the spent spans, by the plain spelling of their subject.
    """

    spans: Mapping[str, tuple[Span, ...]] = field(default_factory=dict)

    def touches(self, span: Span) -> bool:
        """Return whether any value of a span is spent."""
        spent_spans = self.spans.get(plain(span.subject), ())
        return any(spent.first <= span.last and span.first <= spent.last for spent in spent_spans)

    def plus(self, spans: Iterable[Span]) -> Spent:
        """Return a record in which these `spans` are spent too."""
        by_subject = dict(self.spans)
        for span in spans:
            subject = plain(span.subject)
            by_subject[subject] = (*by_subject.get(subject, ()), span)
        return Spent(by_subject)
