"""Reads the ids and times by which people are linked.

Nobody sees a failed match: the budget is spent, and the patient is missing from the model. So the rules are:
- two rows match if they have the same *name*: the id's `compact` spelling, and the time if the study has any;
- a number matches to 15 significant digits, and a date to the millisecond;
- a table has one row for each person, since epsilon covers one row of a patient;
- an id that is empty, a placeholder, or damaged by a spreadsheet is refused.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.consensus.intersection.layout import MOST_USERS
from ledgerfed.data.modalities.cases.named_events import UNKNOWN
from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Cases, Clock, Texts
from ledgerfed.data.modalities.patients.same_ids import compact
from ledgerfed.data.modalities.reading.source import Source as OpenTable
from ledgerfed.data.tables.values.labels import labels
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE
from ledgerfed.display.text import is_formula
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.linked.model.tables import ID, TIME
from ledgerfed.tasks.linked.model.time_kinds import DATES, DAYS, NO_TIMES, NUMBERS, ZONED_DATES

if TYPE_CHECKING:
    import pandas as pd

SPREADSHEET_DIGITS: Final = 15
"""Excel keeps so many digits of a number, and writes zeros for the others."""
TELLING_ZEROS: Final = 4
"""True ids have so many zeros in those places, and no other digit, in one table of 10,000."""
_PLACEHOLDERS: Final = frozenset(map(compact, NOT_AVAILABLE | UNKNOWN | {"nat", "nil", "tbd"})) - {"x"}
_FILLER: Final = re.compile(r"0|9{9,}|x{3,}")
"""In compact spelling; fewer nines can be a serial number."""
_EXPONENT: Final = re.compile(r"-?\d+([.,]\d+)?e\+\d+|-?\d[.,]\d+e\d+", re.IGNORECASE)
"""`12E34` is not among these: it can be a hexadecimal id."""
_DRESSED_NUMBER: Final = re.compile(r"[1-9]\d{0,2}(([,'\u2019]\d{3})+|(\.\d{3}){2,})([.,]0+)?|'\d+")
"""A number with signs for thousands, or with the apostrophe by which a spreadsheet marks text."""
_PHONE_NUMBER: Final = re.compile(r"[+-][\d ()/-]+")
_AS_TEXT: Final = "export the ids again from their source as text, and do not save the file in a spreadsheet"


def read_linkable_cases(table: OpenTable) -> tuple[Cases, tuple[str, ...]]:
    """Return a case for each row of a table from `open_table`, and notes on how it was read.

    Raises:
        InvalidValueError: the table is too long, or an id or a time cannot be linked.
    """
    if len(table.frame) > MOST_USERS:
        raise InvalidValueError(
            f"{table.origin} has {len(table.frame):,} rows, and this task takes {MOST_USERS:,} at most; "
            "keep the people whom the other side is likely to know"
        )
    ids = read_ids(table)
    _require_distinct(table.origin, ids)
    times = table.times(TIME, np.inf)
    if (lacks_time := np.isnan(times.values)).any():
        row = int(lacks_time.argmax())
        raise InvalidValueError(
            f"{table.origin}, row {row + 1}: {ids[row]!r} has no time, and is linked by id and time "
            "together; fill it in, or remove the row"
        )
    return Cases(ids, times.values, times.clock, times.zoned), times.notes


def read_ids(table: OpenTable) -> Texts:
    """Return the ids as they are written; InvalidValueError: one names nobody, or is damaged."""
    column = table.frame[ID]
    ids = labels(column)
    for row, (cell, text) in enumerate(zip(_cells_of(column), ids, strict=True), start=1):
        if fault := _fault_of(cell, text):
            raise InvalidValueError(f"{table.origin}, row {row}: {fault}")
    _require_whole_tails(table.origin, ids)
    return ids


def names_of(cases: Cases) -> tuple[bytes, ...]:
    """Return what is matched of each case. A compact id has no space, so a space sets the time apart."""
    ids = [compact(unit) for unit in cases.units]
    if cases.clock is Clock.NONE:
        return tuple(unit.encode() for unit in ids)
    if cases.clock is Clock.NUMBERS:
        times = [_spell_number(time) for time in cases.times.tolist()]
    else:
        times = np.datetime_as_string(np.rint(cases.times * 1000).astype("datetime64[ms]")).tolist()
    return tuple(f"{unit} {time}".encode() for unit, time in zip(ids, times, strict=True))


def time_kind_of(cases: Cases) -> str:
    """Return which of `TIME_KINDS` the cases have."""
    if cases.clock is not Clock.DATES:
        return NUMBERS if cases.clock is Clock.NUMBERS else NO_TIMES
    if cases.zoned:
        return ZONED_DATES
    return DATES if (cases.times % DAY).any() else DAYS


def _spell_number(time: float) -> str:
    """Return a time as text; 0.1 in single precision, which is 0.10000000149, is 0.1 too."""
    if not time.is_integer() and float(np.float32(time)) == time:
        time = float(str(np.float32(time)))
    return f"{time + 0.0:.15g}"


def _cells_of(column: pd.Series) -> Sequence[object]:
    """Return the cells; floats keep their width, which says how many digits they hold."""
    return (
        [*column.dropna().reindex(column.index).to_numpy()] if column.dtype.kind == "f" else column.tolist()
    )


def _fault_of(cell: object, text: str) -> str:
    """Return why a cell, whose label is `text`, cannot be linked, with the remedy; empty if it can."""
    spelling = compact(text)
    if not text:
        return "the id is empty; fill it in, or remove the row"
    if spelling in _PLACEHOLDERS or _FILLER.fullmatch(spelling) or not any(map(str.isalnum, spelling)):
        return f"the id {text!r:.80} is a placeholder, and would link strangers; correct or remove the row"
    if _EXPONENT.fullmatch(text):
        return f"the id {text!r:.80} has lost digits, as spreadsheets write long numbers; {_AS_TEXT}"
    if _DRESSED_NUMBER.fullmatch(text):
        return f"the id {text!r:.80} is formatted by a spreadsheet, and would not match; write only digits"
    if isinstance(cell, float | np.floating) and not float(np.spacing(np.abs(cell))) <= 1:
        return f"the id {text!r:.80} is a floating-point number too long to keep its last digits; {_AS_TEXT}"
    if isinstance(cell, bool) or hasattr(cell, "isoformat"):
        return f"the id {text!r:.80} is a date or a truth value; name the column of ids, or {_AS_TEXT}"
    if "\N{REPLACEMENT CHARACTER}" in spelling or not spelling.isprintable():
        return f"the id {text!r:.80} has a character that cannot be read; export the ids again as UTF-8"
    if is_formula(text) and not _PHONE_NUMBER.fullmatch(text):
        return f"the id {text!r:.80} is a formula to a spreadsheet; write it without its first sign"
    return ""


def _require_whole_tails(origin: str, ids: Texts) -> None:
    """Raise InvalidValueError if all long numbers end as a spreadsheet leaves them."""
    tails = {
        row: text.lstrip("0")[SPREADSHEET_DIGITS:]
        for row, text in enumerate(ids)
        if text.isdecimal() and len(text.lstrip("0")) > SPREADSHEET_DIGITS
    }
    digits = "".join(tails.values())
    if len(digits) >= TELLING_ZEROS and not digits.strip("0"):
        row = min(tails)
        raise InvalidValueError(
            f"{origin}, row {row + 1}: the id {ids[row]!r:.80} has only zeros after its "
            f"{SPREADSHEET_DIGITS}th digit, as have all {len(tails):,} long ids, so a spreadsheet has "
            f"rounded them; {_AS_TEXT}"
        )


def _require_distinct(origin: str, ids: Texts) -> None:
    first_rows: dict[str, int] = {}
    for row, text in enumerate(ids):
        first = first_rows.setdefault(compact(text), row)
        if first == row:
            continue
        repeats = f"the id {text!r:.80} is also in row {first + 1}"
        if ids[first] != text:
            repeats += f", as {ids[first]!r:.80}: case, spaces, dashes and leading zeros do not count"
        raise InvalidValueError(
            f"{origin}, row {row + 1}: {repeats}; keep one row for each person, such as the first stay"
        )
