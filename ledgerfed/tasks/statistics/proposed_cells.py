"""Reads a column as its proposal does (`modalities.reading.column_proposal`), before rows are joined.

Rules:
1. Codes such as 999 and marks such as ? are missing, and spellings that differ in letter case are one level.
   A limit such as >999 is no code.
2. A code is also missing if it lies that far from the plan's range or levels, since a small site may have no
   other values to tell it by.
3. It is a value if the plan names it, as a level or as an end of the range.
4. Inside the range it may be a rare value. There a site's confirmed codebook decides. Without one, it is
   missing if it repeats beside many values, and refused otherwise. A short code such as 9 or 99 is never
   missing there, since one site's gap would part it from the others: it is refused if it fills 3 rows beside
   many values, and a value otherwise.
5. A number that may be a code or a value is refused, except in a category, or with a range or levels.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.reading.column_proposal import (
    FEWEST_BESIDE_CODE,
    Holds,
    propose_codes,
    propose_column,
)
from ledgerfed.data.modalities.reading.field_codes import FIELD_CODES, lies_far
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.levels import level_of, number_of
from ledgerfed.data.tables.values.labels import label
from ledgerfed.data.tables.values.missing_codes import CODES, codes_among, is_code
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.columns import note_readings

if TYPE_CHECKING:
    import pandas as pd

_MANY_VALUES: Final = 30
"""Fewer values can all lie far from a real 999 or -1 by chance."""
_SHORT_CODES: Final = FIELD_CODES[(FIELD_CODES > 0) & (FIELD_CODES < 100)]
_HEAPED: Final = 3


def as_proposed(
    cells: pd.Series, entry: object, place: str, *, is_confirmed: bool = False
) -> tuple[pd.Series, list[str]]:
    """Return a column, the same object if nothing changes, and notes; InvalidValueError: by rule 4 or 5.

    `entry` is its part of `[columns]`. It `is_confirmed` if a codebook has taken out its missing codes.
    """
    levels, ends = _list_named(entry, "levels"), np.array([*map(number_of, _list_named(entry, "range"))])
    read = read_cells(cells)
    far = [] if read.labelled else _find_far_codes(read.numbers, np.array([*ends, *map(number_of, levels)]))
    proposed, doubtful = propose_codes(read.numbers)
    is_described = levels or len(ends) or read.labelled or cells.dtype == "category"
    if doubtful and not is_described and propose_column(read).kind is not Holds.CATEGORY:
        codes_text = ", ".join(map(label, doubtful))
        raise InvalidValueError(
            f"{place}: {codes_text} may be a value or a code for a missing one; if it is a value, give the "
            f"column a range or levels that hold it; if not, empty those cells, or write the column setting "
            f"missing = [{codes_text}] (in NAME.columns.toml beside a file)"
        )

    # 1. Find which of the different texts seem missing. Of numbers, only the codes need a text.
    if read.codes is None or read.texts is None or read.limits is None:
        found = sorted({*proposed, *far})
        if not found:
            return cells, []
        texts, missing = [*map(label, found), "a number"], {*map(label, found)}
        codes = np.select([is_code(read.numbers, code) for code in found], [*range(len(found))], len(found))
        spellings: Collection[tuple[str, ...]] = ()
    else:
        proposal = propose_column(read, is_category=bool(levels) or cells.dtype == "category")
        texts, codes, spellings = read.texts.tolist(), read.codes, proposal.levels.values()
        missing = {*proposal.missing, *read.texts[codes[np.isin(read.numbers, far)]]}
        missing -= {*read.texts[read.limits]}

    # 2. Decide how each is read, by rules 3 and 4; "" is missing.
    readings: dict[str, str] = {}
    as_values = np.zeros(len(texts), np.bool_)
    for at in np.flatnonzero(np.isin(texts, [*missing])):
        text, numbers = texts[at], read.numbers[codes == at]
        if not len(numbers) or level_of(text, levels, numbers[0]) is not None:
            continue
        is_inside = len(ends) > 0 and ends.min() < numbers[0] < ends.max()
        others = np.count_nonzero(~np.isnan(read.numbers)) - len(numbers)
        if is_code(ends, numbers[0]).any() or (is_inside and is_confirmed):
            as_values[at] = True
        elif is_inside and numbers[0] in _SHORT_CODES:
            if len(numbers) >= _HEAPED and others >= _MANY_VALUES:
                raise _ambiguous(text, str(cells.name), place)
        elif is_inside and (len(numbers) == 1 or others < _MANY_VALUES):
            raise _ambiguous(text, str(cells.name), place)
        else:
            readings[text] = ""
    for alike in (alike for alike in spellings if len(alike) > 1):
        first_by_level: dict[int | None, str] = {}
        readings |= {text: first_by_level.setdefault(level_of(text, levels), text) for text in alike}
    read_as = np.array([readings.get(text, text) for text in texts], object)

    # 3. Say so.
    is_changed = read_as != np.array(texts, object)
    shown = [repr(text) if text else "missing" for text in read_as]
    notes = [*note_readings(codes, texts, shown, is_changed)]
    notes += note_readings(codes, texts, ["a value"] * len(texts), as_values, ", as the codebook has it")

    # 4. Change the cells. A spelling is taken from a row that has it, so that the column keeps its type.
    is_emptied = is_changed & (read_as == "")
    if (is_changed & ~is_emptied).any():
        rows = np.arange(len(cells))
        for code in np.flatnonzero(is_changed & ~is_emptied):
            rows[codes == code] = np.argmax(codes == texts.index(read_as[code]))
        cells = cells.iloc[rows].set_axis(cells.index)
    if is_emptied.any():
        whole = cells.astype("Int64") if cells.dtype.kind in "iu" else cells  # a level stays 1, and not 1.0
        cells = whole.mask(is_emptied[codes])
    return cells, [f"{place}: {note}" for note in notes]


def _find_far_codes(numbers: Floats, allowed: Floats) -> list[float]:
    """Return the codes of rule 2; `allowed` has the ends of the range, or the levels' numbers."""
    if not len(allowed) or not np.isfinite(allowed).all():
        return []
    outside = numbers[(numbers < allowed.min()) | (numbers > allowed.max())]
    possible = np.linspace(allowed.min(), allowed.max(), _MANY_VALUES)
    present = (float(code) for code in CODES if is_code(outside, code).any())
    far = [code for code in present if codes_among(np.append(possible, code), FEWEST_BESIDE_CODE)]
    return far + [code for code in np.intersect1d(outside, FIELD_CODES).tolist() if lies_far(code, allowed)]


def _ambiguous(code: str, column: str, place: str) -> InvalidValueError:
    doubt = f"{code} lies far from the other values, but within the plan's range"
    return InvalidValueError(
        f"{place}: {doubt}; write the column setting missing = [{code}] if it means missing, or missing = [] "
        "if it is a value; or let the range end before it, or at it",
        plain=f"in {column!r}, {doubt}; a custodian must say in the codebook whether it means missing",
    )


def _list_named(entry: object, key: str) -> list[str]:
    """Return an entry's levels, or the ends of its range; the plan refuses a malformed entry later."""
    named = entry.get(key) if isinstance(entry, Mapping) else None
    return [*map(label, named)] if isinstance(named, Collection) else []
