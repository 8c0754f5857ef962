"""Reads one column of a site's table as its entry in the codebook says.

Rules:
- cells are read as everywhere (`modalities.table_encoders.cells`): NA, dots and ? are missing, and a limit
  such as <0.01 stands in for its value. A level of the codebook is that level, whatever else it could mean;
- yes and no are numbers only in an event, or in a range from 0 to 1;
- dates become days since 1970, with a time of day as a fraction. A column of numbers holds these already;
- a time with a zone counts as the clocks there show it;
- any other cell, and a number outside the range, is an error. Nothing is clipped;
- the notes count the rows that are missing, and those that were not read as they stand.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import isnan, nan
from typing import TYPE_CHECKING, Final, NoReturn

import numpy as np

from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.reading.clocks import read_clock
from ledgerfed.data.modalities.reading.field_codes import FIELD_CODES
from ledgerfed.data.modalities.reading.other_names import as_missing
from ledgerfed.data.modalities.table_encoders.cells import MARKS, NO_LEVEL, Cells, read_cells
from ledgerfed.data.modalities.table_encoders.missing_words import rare_words
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import are_numbers, level_of, no_and_yes, number_of, read_yes_no
from ledgerfed.data.tables.dates.empty_dates import spells_no_date
from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.values.labels import Codes, coded, counted, label, listed
from ledgerfed.data.tables.values.missing_codes import CODES, is_code
from ledgerfed.data.tables.values.numbers import MISSING, NOT_AVAILABLE, is_number
from ledgerfed.display.notes import Note
from ledgerfed.display.text import without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Variable
from ledgerfed.tasks.statistics.plans.variables import range_as_floats, written_range

if TYPE_CHECKING:
    import pandas as pd

ROW: Final = "row of the table"
"""The name of an index that has each cell's position in its table, where that is not its own."""
_SHOWN_CHARACTERS: Final = 60
_SAMPLED_TEXTS: Final = 100
_SHOWN_READINGS: Final = 4
_LAST_DAY: Final = 3_000_000
"""Beyond the year 9999, in days since 1970."""
_CORRECT: Final = "correct it, empty the cell, or"
_LOCAL: Final = "its times have a zone, and count with their local date and hour"


@dataclass(frozen=True, slots=True, eq=False)
class SiteColumn:
    """A column of a site's table, with all that decides how it is read.

    Attributes:
        place: what messages call the table and the column.
        cells: the column as the table has it.
        variable: its entry in the codebook.
        is_event: whether it says if there was an event, so that its numbers must be 0 or 1.
        doubt: why its numbers cannot be trusted, if the file's reader has found a reason.
    """

    place: str
    cells: pd.Series
    variable: Variable
    is_event: bool = False
    doubt: str | None = None


class OutsideError(InvalidValueError):
    """The cells of these `rows` are outside the codebook."""

    rows: Booleans


class OutsideRangeError(OutsideError):
    """A column of the table, and no derived one, has a number or a date outside its range."""


def read_column(column: SiteColumn) -> tuple[Floats, list[str]]:
    """Return each row's number, or the index of its level, NaN if it is missing; and the notes.

    Raises:
        InvalidValueError: a cell is outside the codebook; the line has column, row, value and remedy.
    """
    if column.variable.is_date:
        values, remarks = _read_dates(column)
    else:
        cells = read_cells(column.cells, column.doubt)
        read = _read_levels if column.variable.levels else _read_numbers
        values, remarks = read(column, cells)
    missing = np.isnan(values)
    if missing.any():
        first = _find_row_number(column.cells, int(missing.argmax()))
        remarks.append(f"missing in {_pluralize_rows(missing)} of {len(values):,}, first in row {first}")
    notes: list[str] = [Note(f"{column.place}: {remark}", about=column.variable.name) for remark in remarks]
    return values + 0.0, notes  # the sum turns -0.0 into 0.0


def without_missing_words(
    cells: pd.Series, place: str, *, is_known: bool = False
) -> tuple[pd.Series, list[str]]:
    """Return a column with empty cells for rare words among its numbers, and a note on these.

    If it `is_known` to hold numbers, marks such as ? are emptied too, so that they never differ from a value.
    """
    read = read_cells(cells)
    if read.codes is None or read.texts is None or read.marks is None:
        return cells, []
    missing = read.missing_words(is_known=is_known)
    if is_known:
        missing = missing | read.marks
    return _empty_missing_cells(cells, read.codes, [*read.texts], missing, place)


def numbers_as_read(cells: Cells, place: str) -> tuple[Floats, list[str]]:
    """Return the numbers of a column without other words, and notes; InvalidValueError: they are in doubt."""
    if cells.doubt:
        raise InvalidValueError(f"{place}, {cells.doubt}")
    return cells.numbers, [f"{place}: {note}" for note in _note_number_readings(cells, cells.numbers)]


def holds_dates(cells: pd.Series) -> bool:
    """Return whether a column has the type of dates, or most of its first different texts spell one."""
    if cells.dtype.kind != "O":  # "O": text, or other objects; "M": dates
        return bool(cells.dtype.kind == "M")
    texts = [*map(label, cells.dropna().unique()[:_SAMPLED_TEXTS])]
    # Words such as "unknown" say nothing about the column, so only texts with a digit count.
    with_digits = [text for text in texts if any(map(str.isdigit, text))]
    date_count = sum(map(is_time, with_digits))
    return 2 * date_count > len(with_digits)


def read_days(cells: pd.Series, place: str) -> tuple[pd.Series, list[str]]:
    """Return dates as days since 1970, NaN for none and for rare words; and notes.

    Raises:
        InvalidValueError: a cell is no date, or day and month cannot be told apart.
    """
    import pandas as pd

    notes: list[str] = []
    if cells.dtype.kind != "M":
        codes, texts = coded(cells)
        is_empty = np.array([text.lower() in NOT_AVAILABLE or spells_no_date(text) for text in texts])
        is_date = np.array([*map(is_time, texts)]) & ~is_empty
        is_word = ~is_date & ~is_empty
        counts = np.bincount(codes, minlength=len(texts))
        means_missing = rare_words(texts, counts, words=is_word, values=is_date, is_known=True)
        wrong_rows = (is_word & ~means_missing)[codes]
        if wrong_rows.any():
            position = int(wrong_rows.argmax())
            shown = without_middle(texts[codes[position]], _SHOWN_CHARACTERS)
            raise InvalidValueError(
                f"{place}, row {_find_row_number(cells, position)}: {shown!r} is no date; "
                "write such as 2026-01-31, or empty the cell"
            )
        cells = pd.Series(texts[codes], cells.index)
        cells, notes = _empty_missing_cells(cells, codes, [*texts], missing=~is_date, place=place)
    if cells.isna().all():
        return pd.Series(nan, cells.index), notes
    times = read_clock(cells, place, local=True)
    if times.clock is not Clock.DATES:
        raise InvalidValueError(f"{place} mixes ways to write a date; write all such as 2026-01-31")
    if times.zoned:
        notes.append(f"{place}: {_LOCAL}")
    return pd.Series(times.values / DAY, cells.index), [*notes, *times.notes]


def _empty_missing_cells(
    cells: pd.Series, codes: Codes, texts: list[str], missing: Booleans, place: str
) -> tuple[pd.Series, list[str]]:
    """Return a column without the `texts` that are `missing`, and a note on them."""
    notes = [f"{place}: {note}" for note in _note_missing(codes, texts, missing)]
    missing_rows = missing[codes]
    if missing_rows.any():
        return cells.mask(missing_rows), notes
    return cells, notes


def _read_dates(column: SiteColumn) -> tuple[Floats, list[str]]:
    notes: list[str] = []
    if column.cells.dtype.kind in "iuf":  # numbers are days already
        days = column.cells
    else:
        days, notes = read_days(column.cells, column.place)
    values = days.to_numpy(dtype=np.float64, na_value=nan)

    low, high = range_as_floats(column.variable)
    outside = (values < low) | (values > high)
    if outside.any():
        position = int(outside.argmax())
        error = _range_error(column)(
            f"{column.place}, row {_find_row_number(column.cells, position)}: "
            f"{_spell_date(values[position])} is not from {_spell_date(low)} to {_spell_date(high)}; "
            "correct it, or if it stands for a missing date, empty the cell"
        )
        error.rows = outside
        raise error
    # `read_column` puts the place before each note.
    return values, [note.removeprefix(f"{column.place}: ") for note in notes]


def _range_error(column: SiteColumn) -> type[OutsideError]:
    return OutsideError if column.variable.expression else OutsideRangeError


def _spell_date(days: float) -> str:
    return str(np.datetime64(int(days // 1), "D")) if abs(days) < _LAST_DAY else label(days)


def _read_numbers(column: SiteColumn, cells: Cells) -> tuple[Floats, list[str]]:
    values, notes = _read_spelled_numbers(column, cells)
    if cells.doubt:
        raise InvalidValueError(f"{column.place}, {cells.doubt}")

    if column.is_event:
        not_binary = ~np.isnan(values) & (values != 0) & (values != 1)
        if not_binary.any():
            remedy = (
                "write 1 for an event and 0 for none, or give the column two levels with the event second"
            )
            _refuse(column, not_binary, "is neither 0 nor 1", remedy)

    low, high = range_as_floats(column.variable)
    outside = (values < low) | (values > high)
    if outside.any():
        remedy = _suggest_remedy(values[outside.argmax()])
        problem = f"is outside the range {written_range(column.variable)}"
        _refuse(column, outside, problem, f"{remedy} make the plan with a wider range", _range_error(column))
    return values, notes


def _suggest_remedy(number: float) -> str:
    """Return the beginning of the remedy for a number that the codebook does not allow."""
    if not np.isfinite(number) or not (is_code(CODES, number).any() or number in FIELD_CODES):
        return _CORRECT
    return (
        f"if it stands for a missing value, empty the cell or write the column setting missing = "
        f"[{label(number)}]; else correct it, or"
    )


def _read_spelled_numbers(column: SiteColumn, cells: Cells) -> tuple[Floats, list[str]]:
    """Return the numbers that a column's texts mean, and how they were read."""
    variable = column.variable
    codes, texts = cells.codes, cells.texts
    if codes is None or texts is None or cells.words is None or cells.marks is None or cells.limits is None:
        return cells.numbers, []
    if cells.labelled:
        return cells.numbers, [f"read the codes of its labels in {_pluralize_rows(~np.isnan(cells.numbers))}"]

    # `read_cells` gives a number to words such as true, but here they must pass the same test as yes and no.
    number_by_text = _pick_value_by_text(cells.numbers, codes, len(texts))
    is_word_with_number = ~np.isnan(number_by_text) & np.array([text.isalpha() for text in texts])
    is_word = cells.unread() | is_word_with_number

    takes_answers = column.is_event or (variable.low, variable.high) == (0, MILLION)
    answers = _find_answers(column, [*texts[is_word]]) if takes_answers else {}
    is_unreadable = is_word & np.array([text not in answers for text in texts])
    if is_unreadable.any():
        wrong_rows = is_unreadable[codes]
        first_word = texts[codes[wrong_rows.argmax()]]
        remedy = f"{_CORRECT} give the column levels"
        if column.is_event:
            remedy += ", with the event second"
        _refuse(column, wrong_rows, "is no number", remedy + as_missing(variable.name, first_word))
    number_by_text[is_word] = [answers[text] for text in texts[is_word]]

    values = number_by_text[codes]
    readings = [label(number) for number in number_by_text]
    says_no_or_yes = is_word & ~np.isnan(number_by_text)
    notes = [*note_readings(codes, [*texts], readings, says_no_or_yes)]
    notes += _note_number_readings(cells, values)
    return values, notes


def _note_number_readings(cells: Cells, values: Floats) -> Iterator[str]:
    """Yield which texts were read as limits, as missing, or without a unit."""
    codes, texts = cells.codes, cells.texts
    if codes is None or texts is None or cells.limits is None:
        return
    numbers = _pick_value_by_text(values, codes, len(texts))
    readings = [label(number) for number in numbers]
    yield from note_readings(
        codes, [*texts], readings, cells.limits, ": a limit stands in for the value beyond it"
    )
    yield from _note_missing(codes, [*texts], np.isnan(numbers))
    if cells.note:
        has_unit = ~np.isnan(numbers) & ~cells.unread() & ~cells.limits & ~np.array([*map(is_number, texts)])
        if has_unit.any():
            yield f"in {_pluralize_rows(has_unit[codes])}, {cells.note}"
        else:
            yield cells.note


def _read_levels(column: SiteColumn, cells: Cells) -> tuple[Floats, list[str]]:
    # 1. Find what else each different text can mean: a number, or no and yes.
    levels = column.variable.levels
    codes, labels = coded(column.cells)
    texts: list[str] = labels.tolist()
    number_by_text = _pick_value_by_text(cells.numbers, codes, len(texts))
    if cells.limits is not None:  # >3 is not the level 3
        number_by_text[cells.limits] = nan
    answers = _find_answers(column, texts) if no_and_yes(levels) else {}

    # 2. Match the texts in the order of their first rows, so that an error names the first wrong row.
    first_row_by_text = _pick_value_by_text(np.arange(len(codes), dtype=np.float64), codes, len(texts))
    index_by_text = np.full(len(texts), nan)
    for code in np.argsort(first_row_by_text):
        text = texts[code]
        # A word such as true matches only as an answer; a value label also matches by its code.
        is_plain_word = text.isalpha() and not cells.labelled
        number = nan if is_plain_word else number_by_text[code]
        index = level_of(text, levels, number=number, answer=answers.get(text, nan)) if text else None
        if index is not None:
            index_by_text[code] = index
            continue
        says_unknown = text in answers and isnan(answers[text])
        if not _is_missing(text, levels) and not says_unknown:
            remedy = f"{_suggest_remedy(number)} make the plan with this level"
            _refuse(column, codes == code, f"is none of the levels {listed(levels)}", remedy)

    # 3. Note the texts that were not read as they stand, and the levels without a row.
    readings = ["" if isnan(index) else levels[int(index)] for index in index_by_text]
    differs = [bool(level) and label(level) != text for text, level in zip(texts, readings, strict=True)]
    notes = [*note_readings(codes, texts, [*map(repr, readings)], np.array(differs))]
    notes += _note_missing(codes, texts, np.isnan(index_by_text))
    lacking = [level for index, level in enumerate(levels) if index not in index_by_text]
    if lacking:
        noun = "levels" if len(lacking) > 1 else "level"
        notes.append(f"no row here has the {noun} {listed(lacking)}")
    return index_by_text[codes], notes


def _find_answers(column: SiteColumn, texts: list[str]) -> dict[str, float]:
    """Return the texts that say no, yes or unknown. Outside an event, an F without a T may be a sex."""
    answers = read_yes_no(texts)
    if column.is_event or "t" in map(str.lower, texts):
        return answers
    return {text: answer for text, answer in answers.items() if text.lower() != "f"}


def _is_missing(text: str, levels: tuple[str, ...]) -> bool:
    missing_words = MISSING if are_numbers(levels) else NO_LEVEL
    return text.lower() in missing_words or text.lower() in MARKS


def _pick_value_by_text(values: Floats, codes: Codes, text_count: int) -> Floats:
    """Return the value of the first row with each text; NaN for a text that no row has."""
    value_by_text = np.full(text_count, nan)
    used_codes, first_rows = np.unique(codes, return_index=True)
    value_by_text[used_codes] = values[first_rows]
    return value_by_text


def note_readings(
    codes: Codes, texts: list[str], readings: list[str], is_noted: Booleans, why: str = ""
) -> Iterator[str]:
    """Yield one note on how the texts with `is_noted` were read, if any row has one of them."""
    noted_rows = is_noted[codes]
    if not noted_rows.any():
        return
    pairs = [f"{texts[code]!r} as {readings[code]}" for code in np.flatnonzero(is_noted)]
    shown = ", ".join(pairs[:_SHOWN_READINGS])
    if len(pairs) > _SHOWN_READINGS:
        shown += ", …"
    yield f"read {shown} in {_pluralize_rows(noted_rows)}{why}"


def _note_missing(codes: Codes, texts: list[str], missing: Booleans) -> Iterator[str]:
    spelled = missing & np.array([bool(text) for text in texts])
    return note_readings(codes, texts, ["missing"] * len(texts), spelled)


def _pluralize_rows(chosen: Booleans) -> str:
    return counted(int(chosen.sum()), "row")


def _find_row_number(cells: pd.Series, position: int) -> int:
    """Return the number of a cell's row in its table, from 1."""
    if cells.index.name == ROW:
        return 1 + int(cells.index[position])
    return 1 + position


def _refuse(
    column: SiteColumn,
    wrong_rows: Booleans,
    problem: str,
    remedy: str,
    kind: type[OutsideError] = OutsideError,
) -> NoReturn:
    """Raise OutsideError for these rows; its message shows the first of them."""
    position = int(wrong_rows.argmax())
    row = _find_row_number(column.cells, position)
    value = without_middle(label(column.cells.iloc[position]), _SHOWN_CHARACTERS)
    shown = repr(value) if isnan(number_of(value)) else value  # only a text is quoted
    other_rows = int(wrong_rows.sum()) - 1
    more = f" (and {counted(other_rows, 'more row')})" if other_rows else ""
    error = kind(f"{column.place}, row {row}{more}: {shown} {problem}; {remedy}")
    error.rows = wrong_rows
    raise error
