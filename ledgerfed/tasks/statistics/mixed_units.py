"""Refuses a table in which a column that the plan does not use gives one of its numbers in several units."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.data.tables.conditions.expressions import evaluate_filter
from ledgerfed.data.tables.conditions.where import equals
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.labels import coded, listed
from ledgerfed.data.tables.values.unit_columns import UNIT, differ_in_size, may_be_units, names_unit_of
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.tasks.statistics.rows import Rows

if TYPE_CHECKING:
    import pandas as pd


def require_one_unit(
    plan: AnalysisPlan, rows: Rows, unused: Collection[str], cells_of: Callable[[str], pd.Series], place: str
) -> None:
    """Raise InvalidValueError if one of the `unused` columns has units, and an analysis would mix them.

    `cells_of` returns such a column with a cell for each of the `rows`.
    """
    numbers = [one.name for one in plan.variables if not (one.levels or one.is_date or one.expression)]
    for heading in sorted(unused):
        named = [name for name in numbers if names_unit_of(heading, name)]
        if not named and not has_word(heading, UNIT):
            continue
        codes, levels = coded(cells_of(heading).astype("string").str.casefold())
        spellings = cells_of(heading).to_numpy(object)
        if not named and not may_be_units(heading, {str(one) for one in spellings[levels[codes] != ""]}):
            continue
        for name in named or numbers:
            for analysis in plan.analyses:
                used = _select(plan, rows, analysis.subset) & (levels[codes] != "") & rows.has([name])
                if differ_in_size(rows.values[name][used], codes[used], are_units=bool(named)):
                    _, first, counts = np.unique(codes[used], return_index=True, return_counts=True)
                    units = [str(unit).strip() for unit in spellings[used][first[np.argsort(-counts)]]]
                    raise _make_question(place, heading, name, units)


def _select(plan: AnalysisPlan, rows: Rows, subset: Collection[str]) -> Booleans:
    chosen = np.ones(len(rows), np.bool_)
    for text in subset:
        chosen &= evaluate_filter(text, rows.values, plan.codebook, plan.rules) == 1
    return chosen


def _make_question(place: str, heading: str, name: str, units: list[str]) -> InvalidValueError:
    finding = f"{heading!r} gives {name!r} in several units, {listed(units)}"
    where, ignore = shell_words("--where", equals(heading, units[0])), shell_words("--ignore", heading)
    return InvalidValueError(
        f"{place}: {finding}. Convert them to one, or keep one with {where}; if they are no such units, say "
        f"{ignore} (in Python, where= or ignore=)",
        plain=f"{finding}; ask your IT to convert them to one",
    )
