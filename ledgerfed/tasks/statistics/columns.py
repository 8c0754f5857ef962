"""Reads one column of a site's table as its entry in the codebook says.

Rules:
- cells are read as everywhere (`modalities.cells`): NA, dots and ? are missing, and a limit such as <0.01
  stands in for its value. A level of the codebook is that level, whatever else it could mean;
- yes and no are numbers only in an event, or in a range from 0 to 1;
- dates become days since 1970, with a time of day as a fraction. A column of numbers holds these already;
- a time with a zone counts as the clocks there show it, and in a plan that names no `rules` as in UTC;
- any other cell, and a number outside the range, is an error. Nothing is clipped;
- the notes count the rows that are missing, and those that were not read as they stand.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import isnan, nan
from typing import TYPE_CHECKING, Final, NoReturn

import numpy as np

from ledgerfed.data.modalities.cells import MARKS, NO_LEVEL, Cells, read_cells
from ledgerfed.data.modalities.clocks import read_clock
from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.labels import Codes, coded, counted, label, listed
from ledgerfed.data.modalities.missing_words import rare_words
from ledgerfed.data.modalities.other_names import as_missing
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.missing_codes import CODES, codes_among, is_code
from ledgerfed.data.tables.numbers import MISSING, NOT_AVAILABLE, is_number
from ledgerfed.data.tables.times import is_time
from ledgerfed.display.notes import Note
from ledgerfed.display.text import without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Variable
from ledgerfed.protocol.versions import RULES, plan_rules
from ledgerfed.tasks.statistics.levels import are_numbers, level_of, meanings, no_and_yes, number_of
from ledgerfed.tasks.statistics.plans.variables import written_range

if TYPE_CHECKING:
    import pandas as pd

ROW: Final = "row of the table"
"""The name of an index that has each cell's position in its table, where that is not its own."""
_SHOWN: Final = 60
_GLANCE: Final = 100
_EXAMPLES: Final = 4
_LAST_DAY: Final = 3_000_000
"""Beyond the year 9999, in days since 1970."""
_CORRECT: Final = "correct it, empty the cell, or"
_LOCAL: Final = "its times have a zone, and count with their local date and hour"
_IN_UTC: Final = (
    "this plan of an earlier release takes its times in UTC, which can be another day; for local dates, "
    "propose a new plan"
)


@dataclass(frozen=True, slots=True, eq=False)
class SiteColumn:
    """A table's `cells` for a `variable`. `place` names both in messages; `doubt` is that of its numbers."""

    place: str
    cells: pd.Series
    variable: Variable
    is_event: bool = False
    doubt: str | None = None
    rules: int | None = RULES.version


class OutsideError(InvalidValueError):
    """The cells of these `rows` are outside the codebook."""

    rows: Booleans


def read_column(column: SiteColumn) -> tuple[Floats, list[str]]:
    """Return each row's number, or the index of its level, NaN if it is missing; and the notes.

    Raises:
        InvalidValueError: a cell is outside the codebook; the line has column, row, value and remedy.
    """
    read = _dates if column.variable.is_date else _levels if column.variable.levels else _numbers
    values, said = read(column)
    if (missing := np.isnan(values)).any():
        first = _row(column.cells, int(missing.argmax()))
        said.append(f"missing in {_rows(missing)} of {len(values):,}, first in row {first}")
    notes: list[str] = [Note(f"{column.place}: {one}", about=column.variable.name) for one in said]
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
    missing = read.missing_words(is_known=is_known) | (read.marks & is_known)
    return _emptied(cells, read.codes, [*read.texts], missing, place)


def numbers_as_read(cells: Cells, place: str) -> tuple[Floats, list[str]]:
    """Return the numbers of a column without other words, and notes; InvalidValueError: they are in doubt."""
    if cells.doubt:
        raise InvalidValueError(f"{place}, {cells.doubt}")
    return cells.numbers, [f"{place}: {one}" for one in _on_numbers(cells, cells.numbers)]


def holds_dates(cells: pd.Series) -> bool:
    """Return whether a column has the type of dates, or most of its first different texts spell one."""
    if cells.dtype.kind != "O":
        return bool(cells.dtype.kind == "M")
    texts = [*map(label, cells.dropna().unique()[:_GLANCE])]
    spelled = [text for text in texts if any(map(str.isdigit, text))]
    return 2 * sum(map(is_time, spelled)) > len(spelled) and 2 * len(spelled) >= min(len(texts), 2)


def read_days(cells: pd.Series, place: str, rules: int | None = RULES.version) -> tuple[pd.Series, list[str]]:
    """Return dates as days since 1970, NaN for none and for rare words; and notes.

    Raises:
        InvalidValueError: a cell is no date, or day and month cannot be told apart.
    """
    import pandas as pd

    said = list[str]()
    if cells.dtype.kind != "M":
        codes, texts = coded(cells)
        is_empty = np.array([text.lower() in NOT_AVAILABLE for text in texts])
        dated, counts = np.array([*map(is_time, texts)]), np.bincount(codes, minlength=len(texts))
        words = rare_words(texts, counts, words=~dated & ~is_empty, values=dated, is_known=True)
        if (wrong := (~dated & ~is_empty & ~words)[codes]).any():
            at = int(wrong.argmax())
            raise InvalidValueError(
                f"{place}, row {_row(cells, at)}: {without_middle(texts[codes[at]], _SHOWN)!r} is no date; "
                "write such as 2026-01-31, or empty the cell"
            )
        cells, said = _emptied(pd.Series(texts[codes], cells.index), codes, [*texts], ~dated, place)
    if cells.isna().all():
        return pd.Series(nan, cells.index), said
    is_local = plan_rules(rules).reads_local_time
    times = read_clock(cells, place, local=is_local)
    if times.clock is not Clock.DATES:
        raise InvalidValueError(f"{place} mixes ways to write a date; write all such as 2026-01-31")
    if times.zoned:
        said.append(f"{place}: {_LOCAL if is_local else _IN_UTC}")
    return pd.Series(times.values / DAY, cells.index), [*said, *times.notes]


def _emptied(
    cells: pd.Series, codes: Codes, texts: list[str], missing: Booleans, place: str
) -> tuple[pd.Series, list[str]]:
    said = [f"{place}: {one}" for one in _as_missing(codes, texts, missing)]
    return cells.mask(missing[codes]) if missing[codes].any() else cells, said


def _dates(column: SiteColumn) -> tuple[Floats, list[str]]:
    cells, variable = column.cells, column.variable
    days, notes = (cells, []) if cells.dtype.kind in "iuf" else read_days(cells, column.place, column.rules)
    values = days.to_numpy(dtype=np.float64, na_value=nan)
    low, high = (variable.low or 0) / MILLION, (variable.high or 0) / MILLION
    if (outside := (values < low) | (values > high)).any():
        at = int(outside.argmax())
        raise InvalidValueError(
            f"{column.place}, row {_row(cells, at)}: {_date(values[at])} is not from {_date(low)} to "
            f"{_date(high)}; correct it, or if it stands for a missing date, empty the cell"
        )
    return values, [note.removeprefix(f"{column.place}: ") for note in notes]


def _date(days: float) -> str:
    return str(np.datetime64(int(days // 1), "D")) if abs(days) < _LAST_DAY else label(days)


def _numbers(column: SiteColumn) -> tuple[Floats, list[str]]:
    cells, variable = read_cells(column.cells, column.doubt), column.variable
    values, said = _spelled_numbers(column, cells)
    if cells.doubt:
        raise InvalidValueError(f"{column.place}, {cells.doubt}")
    if column.is_event and (other := ~np.isnan(values) & (values != 0) & (values != 1)).any():
        remedy = "write 1 for an event and 0 for none, or give the column two levels with the event second"
        _refuse(column, other, "is neither 0 nor 1", remedy)
    low, high = (variable.low or 0) / MILLION, (variable.high or 0) / MILLION
    if (outside := (values < low) | (values > high)).any():
        seems_code = is_code(CODES, values[outside.argmax()]).any() and np.isfinite(values[outside.argmax()])
        remedy = "if it stands for a missing value, empty the cell; else correct it, or"
        remedy = f"{remedy if seems_code else _CORRECT} make the plan with a wider range"
        _refuse(column, outside, f"is outside the range {written_range(variable)}", remedy)
    said += [
        f"{label(code)} is used as a value in {_rows(is_code(values, code))}; if it stands for a missing "
        "one, empty these cells"
        for code in codes_among(values)
    ]
    return values, said


def _spelled_numbers(column: SiteColumn, cells: Cells) -> tuple[Floats, list[str]]:
    """Return the numbers that a column's texts mean, and how they were read."""
    codes, texts, variable = cells.codes, cells.texts, column.variable
    if codes is None or texts is None or cells.words is None or cells.marks is None or cells.limits is None:
        return cells.numbers, []
    if cells.labelled:
        return cells.numbers, [f"read the codes of its labels in {_rows(~np.isnan(cells.numbers))}"]
    numbers = _by_text(cells.numbers, codes, len(texts))
    is_word = ~np.isnan(numbers) & np.array([text.isalpha() for text in texts])  # such as true
    words = (cells.words & ~cells.marks & ~cells.limits) | is_word
    takes_answers = column.is_event or (variable.low, variable.high) == (0, MILLION)
    answers = _answers(column, [*texts[words]]) if takes_answers else {}
    if (unread := words & np.array([text not in answers for text in texts])).any():
        remedy = f"{_CORRECT} give the column levels"
        if column.is_event:
            remedy += ", with the event second"
        word = texts[codes[unread[codes].argmax()]]
        _refuse(column, unread[codes], "is no number", remedy + as_missing(variable.name, word))
    numbers[words] = [answers[text] for text in texts[words]]
    readings = [label(number) for number in numbers]
    said = [*_read_as(codes, [*texts], readings, words & ~np.isnan(numbers))]
    return numbers[codes], [*said, *_on_numbers(cells, numbers[codes])]


def _on_numbers(cells: Cells, values: Floats) -> Iterator[str]:
    """Yield which texts were read as limits, as missing, or without a unit."""
    codes, texts = cells.codes, cells.texts
    if codes is None or texts is None or cells.limits is None:
        return
    numbers = _by_text(values, codes, len(texts))
    readings = [label(number) for number in numbers]
    yield from _read_as(
        codes, [*texts], readings, cells.limits, ": a limit stands in for the value beyond it"
    )
    yield from _as_missing(codes, [*texts], np.isnan(numbers))
    if cells.note:
        has_unit = ~np.isnan(numbers) & ~cells.unread() & ~cells.limits & ~np.array([*map(is_number, texts)])
        yield f"in {_rows(has_unit[codes])}, {cells.note}" if has_unit.any() else cells.note


def _levels(column: SiteColumn) -> tuple[Floats, list[str]]:
    levels, cells = column.variable.levels, read_cells(column.cells)
    codes, labels = coded(column.cells)
    texts: list[str] = labels.tolist()
    numbers = _by_text(cells.numbers, codes, len(texts))
    if cells.limits is not None:
        numbers[cells.limits] = nan
    answers = _answers(column, texts) if no_and_yes(levels) else {}
    places = np.full(len(texts), nan)
    for at in np.argsort(_by_text(np.arange(len(codes), dtype=np.float64), codes, len(texts))):
        text = texts[at]
        number = nan if text.isalpha() and not cells.labelled else numbers[at]
        level_index = level_of(text, levels, number, answers.get(text, nan)) if text else None
        if level_index is not None:
            places[at] = level_index
        elif not _is_missing(text, levels) and not isnan(answers.get(text, 0.0)):
            remedy = f"{_CORRECT} make the plan with this level"
            _refuse(column, codes == at, f"is none of the levels {listed(levels)}", remedy)
    readings = ["" if isnan(place) else levels[int(place)] for place in places]
    differs = [bool(level) and label(level) != text for text, level in zip(texts, readings, strict=True)]
    said = [*_read_as(codes, texts, [*map(repr, readings)], np.array(differs))]
    said += _as_missing(codes, texts, np.isnan(places))
    if lacking := [level for at, level in enumerate(levels) if at not in places]:
        noun = "levels" if len(lacking) > 1 else "level"
        said.append(f"no row here has the {noun} {listed(lacking)}")
    return places[codes], said


def _answers(column: SiteColumn, texts: list[str]) -> dict[str, float]:
    """Return the texts that say no, yes or unknown. Outside an event, an F without a T may be a sex."""
    answers = meanings(texts)
    if column.is_event or "t" in map(str.lower, texts):
        return answers
    return {text: answer for text, answer in answers.items() if text.lower() != "f"}


def _is_missing(text: str, levels: tuple[str, ...]) -> bool:
    return text.lower() in (MISSING if are_numbers(levels) else NO_LEVEL) or text.lower() in MARKS


def _by_text(values: Floats, codes: Codes, texts: int) -> Floats:
    """Return the value of the first row with each text."""
    found = np.full(texts, nan)
    used, first = np.unique(codes, return_index=True)
    found[used] = values[first]
    return found


def _read_as(
    codes: Codes, texts: list[str], readings: list[str], chosen: Booleans, why: str = ""
) -> Iterator[str]:
    if chosen[codes].any():
        pairs = [f"{texts[at]!r} as {readings[at]}" for at in np.flatnonzero(chosen)]
        shown = ", ".join(pairs[:_EXAMPLES])
        if len(pairs) > _EXAMPLES:
            shown += ", …"
        yield f"read {shown} in {_rows(chosen[codes])}{why}"


def _as_missing(codes: Codes, texts: list[str], missing: Booleans) -> Iterator[str]:
    spelled = missing & np.array([bool(text) for text in texts])
    return _read_as(codes, texts, ["missing"] * len(texts), spelled)


def _rows(chosen: Booleans) -> str:
    return counted(int(chosen.sum()), "row")


def _row(cells: pd.Series, at: int) -> int:
    """Return the number of a cell's row in its table, from 1."""
    return 1 + int(cells.index[at] if cells.index.name == ROW else at)


def _refuse(column: SiteColumn, wrong: Booleans, problem: str, remedy: str) -> NoReturn:
    at, others = int(wrong.argmax()), int(wrong.sum()) - 1
    value = without_middle(label(column.cells.iloc[at]), _SHOWN)
    shown = repr(value) if isnan(number_of(value)) else value
    more = f" (and {counted(others, 'more row')})" if others else ""
    error = OutsideError(f"{column.place}, row {_row(column.cells, at)}{more}: {shown} {problem}; {remedy}")
    error.rows = wrong
    raise error
