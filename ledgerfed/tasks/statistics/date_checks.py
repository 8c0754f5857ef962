"""Holds a column of dates against the table's other dates.

Rules:
1. A database's empty date is missing, and one that may be such is refused (`tables.dates.empty_dates`).
2. No birth lies after the other dates of its row, or in the future. Such a year had two digits, here or in a
   program before, and belongs to the century before.
3. A column holds births if it has dates in the future, and others that are long before the rest of their row.
   Under a heading that says so, either is enough; a child's birth after its mother's entry shows neither.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from datetime import date
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dates.empty_dates import find_empty_dates
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.columns import holds_dates, read_days

if TYPE_CHECKING:
    import pandas as pd

_BIRTH: Final = r"\w*birth\w*|born|dob|brthdtc?|geb\w*|naissance|nacimiento"
_YEAR: Final = 365.25
_LONG_BEFORE: Final = 40 * _YEAR


def read_checked_days(
    cells: pd.Series, place: str, columns: Iterable[pd.Series], *, keeps_codes: bool, has_range: bool
) -> tuple[pd.Series, list[str]]:
    """Return `read_days` after these rules; it raises as that, and by rule 1.

    `columns` are all of the table's. With `keeps_codes`, the site has said that all dates are real. If
    the column `has_range`, that decides on a date in doubt.
    """
    read, notes = read_days(cells, place)
    days = read.to_numpy(np.float64, na_value=np.nan, copy=True)
    others = _read_other_days(columns, cells)

    codes, doubtful = ([], []) if keeps_codes else find_empty_dates(days, others)
    if doubtful and not has_range:
        finding = f"{_spell(doubtful[0])} lies far from the other dates, and may stand for a missing one"
        raise InvalidValueError(
            f"{place}: {finding}; if so, empty those cells. If it is real, write the column setting "
            "missing = [], or give the column a range",
            plain=f"in {cells.name!r}, {finding}; ask your IT to empty those cells, or to confirm the date",
        )
    for code in codes:
        count = int((days == code).sum())
        text = (
            f"{place}: {_spell(code)} stands for a missing date, and is left out in {counted(count, 'row')}"
        )
        notes.append(Note(text, "missing values", weight_of_loss(count, len(days))))
        days[days == code] = np.nan

    present = float(np.datetime64(date.today(), "D").astype(np.int64))
    known = others[~np.isnan(others)]
    if len(known) and np.median(known) > present:  # its dates were shifted, to hide who the patients are
        present = float(known.max())
    earliest = np.fmin.reduce(others, axis=0, initial=present)
    signs = [(days > present + _YEAR).any(), (days < earliest - _LONG_BEFORE).any()]
    are_births = any(signs) if has_word(str(cells.name), _BIRTH) else all(signs)
    ahead = days - earliest
    is_late = are_births & (ahead > _YEAR / 12) & (ahead < 100 * _YEAR)  # a mother may come before a birth
    if is_late.any():
        later = days[is_late]
        days[is_late] = _century_before(later)
        text = (
            f"{place}: {counted(len(later), 'date')} would lie after the row's other dates, and are read a "
            f"century earlier, such as {_spell(later[0])} as {_spell(days[is_late][0])}"
        )
        notes.append(Note(text, "two-digit years", weight_of_loss(len(later), len(days))))
    return type(read)(days, read.index, name=read.name), notes


def _read_other_days(columns: Iterable[pd.Series], own: pd.Series) -> Floats:
    """Return the days of the other columns of dates, without births and codes, float64 [columns, rows]."""
    found = []
    for cells in columns:
        if cells.name == own.name or has_word(str(cells.name), _BIRTH) or not holds_dates(cells):
            continue
        with suppress(InvalidValueError):  # it is refused where a plan uses it
            days = read_days(cells, "")[0].to_numpy(np.float64, na_value=np.nan)
            codes, doubtful = find_empty_dates(days)
            is_constant = len(np.unique(days[~np.isnan(days)])) == 1 and np.nanmax(days) <= 0
            found.append(np.where(np.isin(days, [*codes, *doubtful]) | is_constant, np.nan, days))
    return np.array(found).reshape(len(found), len(own))


def _century_before(days: Floats) -> Floats:
    import pandas as pd

    earlier = pd.to_datetime(days, unit="D") - pd.DateOffset(years=100)
    return np.asarray((earlier - pd.Timestamp(0)) / pd.Timedelta(days=1))


def _spell(day: float) -> str:
    return str(np.datetime64(int(np.floor(day)), "D"))
