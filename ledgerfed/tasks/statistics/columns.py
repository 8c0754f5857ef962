"""Reads one column of a site's table as its entry in the codebook says.

Rules:
- cells are read as everywhere (`modalities.cells`): NA, dots and ? are missing, and a limit such as <0.01
  stands in for its value. A level of the codebook is that level, whatever else it could mean;
- yes and no are numbers only in an event, or in a range from 0 to 1;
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
from ledgerfed.data.modalities.labels import Codes, coded, counted, label, listed
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.missing_codes import CODES, codes_among, is_code
from ledgerfed.data.tables.numbers import MISSING, is_number
from ledgerfed.display.text import without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.analysis_plan import MILLION, Variable
from ledgerfed.tasks.statistics.levels import are_numbers, level_of, meanings, no_and_yes, number_of
from ledgerfed.tasks.statistics.variables import written_range

if TYPE_CHECKING:
    import pandas as pd

_SHOWN: Final = 60
_EXAMPLES: Final = 4
_CORRECT: Final = "correct it, empty the cell, or"


@dataclass(frozen=True, slots=True, eq=False)
class SiteColumn:
    """A table's `cells` for a `variable`. `place` names both in messages; `doubt` is that of its numbers."""

    place: str
    cells: pd.Series
    variable: Variable
    is_event: bool = False
    doubt: str | None = None


def read_column(column: SiteColumn) -> tuple[Floats, list[str]]:
    """Return each row's number, or the index of its level, NaN if it is missing; and the notes.

    Raises:
        InvalidValueError: a cell is outside the codebook; the line has column, row, value and remedy.
    """
    values, said = _levels(column) if column.variable.levels else _numbers(column)
    if (missing := np.isnan(values)).any():
        said.append(f"missing in {_rows(missing)} of {len(values):,}, first in row {missing.argmax() + 1}")
    return values + 0.0, [f"{column.place}: {one}" for one in said]  # the sum turns -0.0 into 0.0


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
        remedy = f"{_CORRECT} give the column levels{', with the event second' * column.is_event}"
        _refuse(column, unread[codes], "is no number", remedy)
    numbers[words] = [answers[text] for text in texts[words]]
    readings = [label(number) for number in numbers]
    said = [*_read_as(codes, [*texts], readings, words & ~np.isnan(numbers))]
    said += _read_as(codes, [*texts], readings, cells.limits, ": a limit stands in for the value beyond it")
    said += _as_missing(codes, [*texts], np.isnan(numbers))
    has_unit = ~np.isnan(numbers) & ~words & ~cells.limits & ~np.array([*map(is_number, texts)])
    if cells.note:
        said.append(f"in {_rows(has_unit[codes])}, {cells.note}" if has_unit.any() else cells.note)
    return numbers[codes], said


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
        found = level_of(text, levels, number, answers.get(text, nan)) if text else None
        if found is not None:
            places[at] = found
        elif not _is_missing(text, levels) and not isnan(answers.get(text, 0.0)):
            remedy = f"{_CORRECT} make the plan with this level"
            _refuse(column, codes == at, f"is none of the levels {listed(levels)}", remedy)
    readings = ["" if isnan(place) else levels[int(place)] for place in places]
    differs = [bool(level) and label(level) != text for text, level in zip(texts, readings, strict=True)]
    said = [*_read_as(codes, texts, [*map(repr, readings)], np.array(differs))]
    said += _as_missing(codes, texts, np.isnan(places))
    if lacking := [level for at, level in enumerate(levels) if at not in places]:
        said.append(f"no row here has the level{'s' * (len(lacking) > 1)} {listed(lacking)}")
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
        shown = ", ".join(pairs[:_EXAMPLES]) + ", …" * (len(pairs) > _EXAMPLES)
        yield f"read {shown} in {_rows(chosen[codes])}{why}"


def _as_missing(codes: Codes, texts: list[str], missing: Booleans) -> Iterator[str]:
    spelled = missing & np.array([bool(text) for text in texts])
    return _read_as(codes, texts, ["missing"] * len(texts), spelled)


def _rows(chosen: Booleans) -> str:
    return counted(int(chosen.sum()), "row")


def _refuse(column: SiteColumn, wrong: Booleans, problem: str, remedy: str) -> NoReturn:
    at, others = int(wrong.argmax()), int(wrong.sum()) - 1
    value = without_middle(label(column.cells.iloc[at]), _SHOWN)
    shown = repr(value) if isnan(number_of(value)) else value
    more = f" (and {counted(others, 'more row')})" if others else ""
    raise InvalidValueError(f"{column.place}, row {at + 1}{more}: {shown} {problem}; {remedy}")
