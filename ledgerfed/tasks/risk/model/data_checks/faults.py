"""The findings on a site's tables that would make a risk model wrong, unless somebody decides on them.

A simulation, a proposal and an approval refuse such tables. A node that runs already only reports them: they
are notes of its cohort. `unit_confirmed` in the column settings answers those that are about one column.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from ledgerfed.data.modalities.table_encoders.code_settings import CODES_AS_VALUES
from ledgerfed.data.modalities.table_encoders.variables import MIXED_MEASUREMENTS
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.display.notes import kind_of, subject_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import KNOWN_BEFORE

LEAKAGE: Final = "leakage"
OTHER_CODES: Final = "other codes"
UNIT_IN_USE: Final = "another unit in use"
_OF_A_COLUMN: Final = (CODES_AS_VALUES, MIXED_MEASUREMENTS, OTHER_CODES, UNIT_IN_USE)
_BY_THE_PROPOSER: Final = (
    f". That takes a new proposal, which may also list the predictor in `{KNOWN_BEFORE}`"
)


def unanswered(notes: Iterable[str], confirmed: Collection[str]) -> list[str]:
    """Return the notes without the findings on columns that are `confirmed`, by their `plain` names."""
    return [
        note
        for note in notes
        if kind_of(note) not in _OF_A_COLUMN or plain(subject_of(note)) not in confirmed
    ]


def require_no_fault(notes: Iterable[str], *, is_partner: bool = False) -> None:
    """Raise InvalidValueError with the first of the notes that is such a finding."""
    for note in notes:
        if kind_of(note) == LEAKAGE and is_partner:
            raise InvalidValueError(f"{note}{_BY_THE_PROPOSER}")
        if kind_of(note) in (LEAKAGE, *_OF_A_COLUMN):
            raise InvalidValueError(f"{note}")
