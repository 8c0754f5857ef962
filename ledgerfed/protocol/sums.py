"""The state that rounds which only add updates up pass on to each other, in the key `sums` of an outcome.

A sum is *opened* when its total becomes known; under secure aggregation, no single update ever does.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any, Self

from ledgerfed.protocol.document import Document, unset, without_unset
from ledgerfed.protocol.hashing import MAX_NUMBER, MemberIndex
from ledgerfed.protocol.risk.descent import Descent

Signed = Annotated[int, -MAX_NUMBER, MAX_NUMBER]


@dataclass(frozen=True, slots=True)
class Sums(Document):
    """The state after the newest sum.

    Attributes:
        batch: that sum's number.
        roster: the indices of the members whose updates it holds.
        cases: the number of cases that they declare.
        opened: how many sums have been opened in all.
        totals: the counts, means and spreads by which all members standardise their features, once opened.
        state: what else the task remembers from sum to sum.
        descent: what a risk model's fit by gradient descent remembers; None for any other.
    """

    batch: int = 0
    roster: tuple[MemberIndex, ...] = ()
    cases: int = 0
    opened: int = 0
    totals: tuple[Signed, ...] = ()
    state: tuple[Signed, ...] = ()
    descent: Descent | None = None

    def document(self) -> Any:
        """Return the JSON object; it has the key `descent` only if it is set."""
        return without_unset(Document.document(self), ("descent",))

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote."""
        absent_fields = unset(document, ("descent",))  # {"descent": None} if the JSON lacks it
        return cls.completed(document, **absent_fields)
