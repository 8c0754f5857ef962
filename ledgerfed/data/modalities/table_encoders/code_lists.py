"""Tells a table of events, where a row says that something occurred, from one of measurements or attributes.

That is decided once, on the founder's table, and pinned as the encoder. A long table is one of events if most
of its rows have variables with no other value than 1. So is a table with one column of codes, if a unit has
several at a time, a tenth of the units have no row, or it has times and its heading or values look like
codes.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock, ModalityTable
from ledgerfed.data.modalities.reading.standard_headings import is_meds
from ledgerfed.data.modalities.table_encoders.categories import LEAST_UNITS
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.modalities.table_encoders.long_tables import long_columns
from ledgerfed.data.modalities.table_encoders.variables import Variable
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.labels import coded

_OF_CODES: Final = re.compile(
    r"(diagnos[ie]s|diagnosen?|diag|dx|icd(9|10|11)?(cm)?|snomed|atc|cpt|procedure|condition|problem|drug"
    r"|comorbidit(y|ies)|medication|alarm|alert|fault|error|fehler|event|code|aedecod|mhdecod|cmdecod)"
    r"s?(code|id|name|type|number|no)?s?"
)
_NUMBERED: Final = re.compile(r"code|icd|snomed|cpt|diag|dx|alarm|fault|(id|number|no)$")
_BESIDE: Final = re.compile(
    r".*(description|desc|text|message|title|label|name|comment|note|severity|priority|version|system|source"
    r"|type|status|state|rank|position|seqnum|seq|primary|acknowledged|duration|id)"
)
"""What a list may hold besides its codes."""
_LIKE_CODES: Final = re.compile(r"[A-Z]{1,4}[-_]?\d{2}[\w.]*([;|, ]+[A-Z]{1,4}[-_]?\d{2}[\w.]*)*")
_LACKING: Final = 0.1
"""Where so large a share of the units has no row, a row tells something by being there."""


def code_column(table: ModalityTable) -> str | None:
    """Return the column that has the codes if the table is a list; None if it cannot be one."""
    frame = table.frame
    columns = [
        n for n in frame.columns if frame[n].dtype.kind not in "Mm" and not plain(n).startswith(UNNAMED)
    ]
    columns = [name for name in columns if not _says_present(table, name)]
    headed = [name for name in columns if _OF_CODES.fullmatch(_bare(name))]
    headed.sort(key=lambda name: ("code" not in _bare(name), _bare(name).endswith("id")))
    candidates = headed or [
        name for name in columns if len(columns) == 1 or not _BESIDE.fullmatch(_bare(name))
    ]
    if not candidates:
        return None
    name: str = candidates[0]
    others = [n for n in columns if n not in (name, *headed) and not _BESIDE.fullmatch(_bare(n))]
    if others and not (headed and _has_remarks(table, name, others)):
        return None
    variable = Variable(name, table, slice(None), read_cells(frame[name]))
    if variable.has_levels():
        return name
    # Under "error" or "condition", numbers are rather measured than names.
    numbered = _NUMBERED.search(_bare(name)) and not {*coded(frame[name])[1]} <= {"", "0", "1"}
    return name if headed and numbered else None


def lists_events(table: ModalityTable, expected: Collection[str] = ()) -> bool:
    """Return whether a table is one of events; as one of attributes, it would have the `expected` units."""
    import pandas as pd

    if is_meds(table.frame.columns) or (table.clock is not Clock.NONE and (table.times == -np.inf).any()):
        return True
    if long := long_columns(table, ()):
        cells = read_cells(table.frame[long[1]])
        bare = (cells.numbers == 1) | np.isnan(cells.numbers)
        if cells.words is not None and cells.words.sum() > 1:
            bare &= ~cells.words[cells.codes]
        if 2 * np.count_nonzero(bare) <= len(bare):
            return False
        if len({*table.units}) < LEAST_UNITS:  # no code could be published, and "window" counts the rows
            return False
        return bool(
            2 * pd.Series(bare).groupby(coded(table.frame[long[0]])[0]).transform("all").sum() > len(bare)
        )
    if (column := code_column(table)) is None:
        return False
    codes, names = coded(table.frame[column])
    rows = pd.DataFrame({"unit": table.units, "time": table.times, "code": codes}).drop_duplicates()
    filled = names[names != ""]
    if rows.duplicated(["unit", "time"]).sum() > len(rows) / 50 or any(re.search("[;|]", n) for n in filled):
        return True
    if len(filled) == 1:  # as a category it would be constant
        return True
    named = bool(_OF_CODES.fullmatch(_bare(column))) or all(map(_LIKE_CODES.fullmatch, filled))
    if named and (
        table.clock is not Clock.NONE or len(rows) > len({*table.units}) or any(map(_are_several, filled))
    ):
        return True
    return len({*expected} - {*table.units}) > _LACKING * len(expected)


def _has_remarks(table: ModalityTable, name: str, others: Collection[str]) -> bool:
    """Return whether a unit has several rows of codes such as I10, and the other columns hold only text."""
    frame = table.frame
    if any(frame[other].dtype.kind in "iufb" for other in others) or len({*table.units}) == len(frame):
        return False
    return all(map(_LIKE_CODES.fullmatch, filter(None, coded(frame[name])[1])))


def _bare(name: str) -> str:
    return re.sub(r"[_-]", "", plain(name))


def _says_present(table: ModalityTable, name: str) -> bool:
    """Return whether a column has nothing but marks such as 1 or "yes", and empty cells."""
    column = table.frame[name]
    if column.dtype.kind in "iuf":  # measurements may have millions of different values, too many to label
        return bool(column.dropna().eq(1).all())
    return {text.lower() for text in coded(column)[1]} <= {"", "1", "x", "y", "yes", "true"}


def _are_several(cell: str) -> bool:
    return "," in cell or (" " in cell and bool(_LIKE_CODES.fullmatch(cell)))
