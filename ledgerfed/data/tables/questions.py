"""The notes on a table of series that its owner must answer.

A simulation, and a member that has not signed yet, refuse the table until then. A study that is under way
goes on, with the note.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ledgerfed.display.notes import kind_of
from ledgerfed.errors import InvalidValueError

ABSENT_ZEROS, UNLIKE_ROWS, DOUBTFUL_CODES = "counts without zeros", "unlike rows", "doubtful codes"
"""The kinds of the notes of `grid.absent_rows`, `layout.unlike_rows` and `values.outliers`."""
_PLAIN: Final = {
    ABSENT_ZEROS: "many periods have no row and no value is 0; a custodian must say in the codebook whether "
    "the column holds amounts, which are 0 then, or a level, which is unknown then",
    UNLIKE_ROWS: "a column that the study does not use, such as a unit or a mark of quality, divides the "
    "values; ask your IT to say which rows the data set has",
    DOUBTFUL_CODES: "one value repeats far outside all others; if it means missing, a custodian must say so "
    "in the codebook",
}


def require_answers(notes: Iterable[str]) -> None:
    """Raise InvalidValueError if one of the notes on a table is a question."""
    for note in notes:
        if kind_of(note) in _PLAIN:
            raise InvalidValueError(str(note), plain=_PLAIN[kind_of(note)])
