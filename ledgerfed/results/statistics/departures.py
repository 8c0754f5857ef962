"""Warns where statistics, which use the rows as given, depart from what `propose_column` makes of a column.

Rules:
- whoever has the rows is warned by them. A node's result warns of what the plan shows: levels that are one
  or mean missing, and a range that ends at a code. Table 1 adds a code that `min_cell` rows seem to have;
- a result has the warnings of each column that it uses, also through filters and derived columns;
- its release keeps them, with no count, and no text of a cell but usual codes such as 999 and ?.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cells import MARKS, NO_LEVEL, Cells, read_cells
from ledgerfed.data.modalities.column_proposal import ColumnProposal, propose_column
from ledgerfed.data.modalities.labels import counted, label, listed
from ledgerfed.data.modalities.other_names import toml_key
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.missing_codes import CODES, is_code
from ledgerfed.display.notes import Note, Weight
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Analysis, AnalysisPlan, Describe, Variable
from ledgerfed.results.statistics.words import Table

_PLAIN_CODES: Final = [code for code in CODES.tolist() if (code > 100 or code <= -99) and code % 100]
"""Unlike -1, 99.9 and -200, these are rarely a range's end or a value by chance."""
_USUAL: Final = NO_LEVEL | MARKS | {*map(label, CODES)}


class Departure(Note):
    """A warning on how a column is read; `released` is its text for readers outside the study."""

    released: str


def departure(column: str, text: str, released: str = "") -> Departure:
    """Return a warning on a column; the `released` text replaces one that shows a patient's value."""
    note = Departure(f"{column!r}: {text}", weight=Weight.DECISIVE, about=column)
    note.released = f"{column!r}: {released or text}"
    return note


def released_departures(notes: Iterable[str]) -> list[Departure]:
    """Return the warnings among an exact result's notes, as its release has them."""
    texts = {note.released: note.about for note in notes if isinstance(note, Departure)}
    return [Departure(text, weight=Weight.DECISIVE, about=column) for text, column in texts.items()]


def departures_of(
    variable: Variable, of_rows: ColumnProposal | None, values: Floats | None = None
) -> Iterator[Departure]:
    """Yield where a column of the plan departs from the proposal for its levels, and from that `of_rows`.

    With the rows' `values`, a warning counts the rows that have a code.
    """
    import pandas as pd

    if variable.expression or variable.is_date:
        return
    name, key = variable.name, toml_key(variable.name)
    if not variable.levels:
        ends = ((variable.low or 0) / MILLION, (variable.high or 0) / MILLION)
        codes = of_rows.codes if of_rows else ()
        for code in dict.fromkeys([*codes, *(end for end in ends if end in _PLAIN_CODES)]):
            setting = f"{key} = {{missing = [{label(code)}]}}"
            remedy = f"if it means missing, empty these cells, or write {setting} into the column settings"
            found = f"{label(code)} is used as a value"
            where = ""
            if code not in codes:
                found = f"its range ends at {label(code)}, which is used as a value if a site has it"
            elif values is not None:
                where = f" in {counted(int(is_code(values, code).sum()), 'row')}"
            yield departure(name, f"{found}{where}; {remedy}", f"{found}; {remedy}")
        return

    of_levels = propose_column(read_cells(pd.Series(variable.levels, dtype=object)), is_category=True)
    missing = {*of_levels.missing, *(of_rows.missing if of_rows else ())}
    for level in (level for level in map(label, variable.levels) if level in missing):
        problem = "seems to mean missing, and counts as a group; if so, leave it out of the levels, and"
        setting = f'{key} = {{values = {{{toml_key(level)} = ""}}}}'
        text = f"the level {level!r} {problem} empty its cells or write {setting} into the column settings"
        yield departure(name, text, "" if level.lower() in _USUAL else f"a level {problem} empty its cells")
    for spellings in of_levels.levels.values():
        if len(spellings) > 1:
            problem = "differ only in letter case, and count apart; to merge them, list only one in `levels`"
            yield departure(name, f"the levels {listed(spellings)} {problem}", f"some levels {problem}")


def note_departures(analysis: Analysis, table: Table, plan: AnalysisPlan) -> Iterator[Departure]:
    """Yield the warnings that follow from the plan and an analysis's own certified table."""
    histograms = {}
    if isinstance(analysis, Describe) and not plan.has_flags:
        histograms = {column["name"]: column["counts"][-1] for column in table["columns"]}
    texts = [*_list_texts({**analysis.document(), "name": None})]
    for variable in reversed(plan.variables):  # a derived column uses only earlier ones
        if any(re.search(rf"(?<!\w){re.escape(variable.name)}(?!\w)", text) for text in texts):
            texts.append(variable.expression or "")
            counts = () if variable.levels else histograms.get(variable.name, ())
            yield from departures_of(variable, _propose_from_bins(variable, counts, plan.min_cell))


def _propose_from_bins(variable: Variable, counts: Sequence[int], min_cell: int) -> ColumnProposal | None:
    """Return the proposal for a histogram, whose rows are taken to be at a bin's code, or else its middle."""
    if len(counts) != len(variable.edges) - 1:
        return None
    values = []
    for (low, high), count in zip(pairwise(variable.edges), counts, strict=True):
        # Fewer rows could be true extremes, which a release must not point to.
        codes = [code for code in _PLAIN_CODES if low <= code * MILLION <= high and count >= min_cell]
        values.append(min(codes, key=abs, default=(low + high) / 2 / MILLION))
    return propose_column(Cells(np.repeat(values, counts)))


def _list_texts(document: object) -> Iterator[str]:
    if isinstance(document, str):
        yield document
    elif isinstance(document, Mapping | list | tuple):
        for part in document.values() if isinstance(document, Mapping) else document:
            yield from _list_texts(part)
