"""Warns of levels that set one member apart, such as a site's name: a total by one is that member's own."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

import numpy as np

from ledgerfed.limits import some_of
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Variable
from ledgerfed.protocol.statistics.certified_model import PREDICTORS, RISK_KIND
from ledgerfed.tasks.statistics.rows import Rows


def single_level_notes(plan: AnalysisPlan, rows: Rows) -> Iterator[str]:
    """Yield a note for each column in which all rows of a member have one level; it sees no other's."""
    for variable in plan.variables:
        if plan.risk_model is not None and variable.name in (RISK_KIND, PREDICTORS):
            continue  # the consent text says what these show
        held = _list_held_levels(rows, variable)
        if len(held) == 1 and len(variable.levels) > 1:
            yield (
                f"all your rows have {variable.name!r} = {held[0]!r}; if no other member has that level, the "
                "totals by it are your own figures"
            )


def lone_level_notes(plan: AnalysisPlan, sites: Mapping[str, Rows]) -> Iterator[str]:
    """Yield a note for each column with levels that only one member has."""
    for variable in plan.variables:
        held = [level for rows in sites.values() for level in _list_held_levels(rows, variable)]
        lone_levels = [level for level in variable.levels if held.count(level) == 1]
        if not lone_levels:
            continue
        each_of = "each of " if len(lone_levels) > 1 else ""
        note = (
            f"only one member has {each_of}{variable.name!r} = {some_of(lone_levels)}, so a total by such a "
            "level is that member's own figure, also under secure aggregation"
        )
        seems_to_name_sites = len(lone_levels) > 1 and len(lone_levels) == len(sites)
        if seems_to_name_sites:
            note += '; to adjust for site, use site_effects="fixed"'
        yield note


def _list_held_levels(rows: Rows, variable: Variable) -> list[str]:
    if variable.is_numeric or variable.name not in rows.values:
        return []
    indices = rows.values[variable.name]
    return [variable.levels[int(index)] for index in np.unique(indices[~np.isnan(indices)])]
