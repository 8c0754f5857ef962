"""Warns where a stored study used values that seem to be missing or misspelled.

From rules 13 on, sites follow the proposal for a column (`tasks.statistics.proposed_cells`), and nothing is
warned of. For earlier plans:
- a result has no rows. It warns of the plainest cases, as far as the plan shows them: levels that differ only
  in letter case or are `MARKS`, and a range that ends at one of the `NINES`. Table 1 also warns of a bin that
  holds such a code, has `min_cell` rows, and lies far from all others;
- a result has the warnings of each column that it uses, also through filters and derived columns;
- its release keeps them, with no count, and no text of a cell but usual codes such as 999 and ?.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Final

from ledgerfed.display.notes import Note, Weight
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Analysis, AnalysisPlan, Variable
from ledgerfed.results.statistics.words import Table

NINES: Final = (999, 9999, 99999, -99, -999, -9999)
MARKS: Final = frozenset({"?", ".", "na", "n/a", "nan", "null", "n.d.", "missing", *map(str, NINES)})
_NEAR_CODE: Final = 0.4
"""Values above this share of a code make it a measurement, as in `missing_codes`."""


class Departure(Note):
    """A warning on how a column is read; `released` is its text for readers outside the study."""

    released: str


def _departure(column: str, text: str, released: str = "") -> Departure:
    """Return a warning on a column; the `released` text replaces one that shows a count or a value."""
    note = Departure(f"{column!r}: {text}", weight=Weight.DECISIVE, about=column)
    note.released = f"{column!r}: {released or text}"
    return note


def released_departures(notes: Iterable[str]) -> list[Departure]:
    """Return the warnings among an exact result's notes, as its release has them."""
    texts = {note.released: note.about for note in notes if isinstance(note, Departure)}
    return [Departure(text, weight=Weight.DECISIVE, about=column) for text, column in texts.items()]


def _departures_of(variable: Variable, codes: Collection[str]) -> Iterator[Departure]:
    """Yield a column's warnings, given the `codes` that its histogram shows."""
    if variable.expression or variable.is_date:
        return
    if not variable.levels:
        ends = [str(code) for code in NINES if code * MILLION in (variable.low, variable.high)]
        for code in dict.fromkeys([*codes, *ends]):
            remedy = f"if it means missing, empty its cells or write the column setting missing = [{code}]"
            found = f"{code} seems to be used as a value"
            if code not in codes:
                remedy += ", and narrow the range"
                found = f"its range ends at {code}, which is used as a value if a site has it"
            yield _departure(variable.name, f"{found}; {remedy}")

    alike: dict[str, list[str]] = {}
    for level in variable.levels:
        text = level.strip().removesuffix(".0")
        alike.setdefault(text.casefold(), []).append(repr(level))
        problem = (
            "seems to mean missing, and counts as a group; if so, list the levels without it, and empty its "
            'cells or map it to "" in the column setting `values`'
        )
        if text.lower() in MARKS:
            yield _departure(variable.name, f"the level {level!r} {problem}")
    problem = "differ only in letter case, and count apart; to merge them, list only one in `levels`"
    for spellings in alike.values():
        if len(spellings) > 1:
            yield _departure(
                variable.name, f"the levels {', '.join(spellings)} {problem}", f"some levels {problem}"
            )


def note_departures(analysis: Analysis, table: Table, plan: AnalysisPlan) -> Iterator[Departure]:
    """Yield the warnings that follow from the plan and an analysis's own certified table."""
    if plan.rule_set.checks_own_rows:
        return
    described = () if plan.has_flags else table.get("columns", ())  # flags merge the bins
    histograms = {column["name"]: column["counts"][-1] for column in described}
    texts = [*_list_texts({**analysis.document(), "name": None})]
    for variable in reversed(plan.variables):  # a derived column uses only earlier ones
        if any(re.search(rf"(?<!\w){re.escape(variable.name)}(?!\w)", text) for text in texts):
            texts.append(variable.expression or "")
            codes = _find_codes(variable, histograms.get(variable.name, ()), plan.min_cell)
            yield from _departures_of(variable, [*codes])


def _find_codes(variable: Variable, counts: Sequence[int], min_cell: int) -> Iterator[str]:
    """Yield the codes in a histogram. Fewer rows than `min_cell` could be a patient's true extreme."""
    bins = [(*ends, count) for ends, count in zip(pairwise(variable.edges), counts, strict=False) if count]
    for code in NINES:
        at = code * MILLION
        near = [(low, high, count) for low, high, count in bins if (low + high) / 2 / at > _NEAR_CODE]
        if len(near) == 1 < len(bins):
            [(low, high, count)] = near
            if low <= at <= high and count >= min_cell:
                yield str(code)


def _list_texts(document: object) -> Iterator[str]:
    if isinstance(document, str):
        yield document
    elif isinstance(document, Mapping | list | tuple):
        for part in document.values() if isinstance(document, Mapping) else document:
            yield from _list_texts(part)
