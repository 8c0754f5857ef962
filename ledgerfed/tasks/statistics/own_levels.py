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
        held = _levels_in(rows, variable)
        if len(held) == 1 and len(variable.levels) > 1:
            yield (
                f"all your rows have {variable.name!r} = {held[0]!r}; if no other member has that level, the "
                "totals by it are your own figures"
            )


def lone_level_notes(plan: AnalysisPlan, sites: Mapping[str, Rows]) -> Iterator[str]:
    """Yield a note for each column with levels that only one member has."""
    for variable in plan.variables:
        held = [level for rows in sites.values() for level in _levels_in(rows, variable)]
        if lone := [level for level in variable.levels if held.count(level) == 1]:
            note = (
                f"only one member has {variable.name!r} = {some_of(lone)}, so a total by such a level is "
                "that member's own figure, also under secure aggregation"
            )
            if len(lone) > 1 and len(lone) == len(sites):
                note += '; to adjust for site, use site_effects="fixed"'
            yield note


def _levels_in(rows: Rows, variable: Variable) -> list[str]:
    if variable.is_numeric or variable.name not in rows.values:
        return []
    places = rows.values[variable.name]
    return [variable.levels[int(place)] for place in np.unique(places[~np.isnan(places)])]
