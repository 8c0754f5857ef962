"""A simulation's plan as the whole consortium may read it: without a value that one or two patients have.

It concerns the entries that were guessed from the rows; what a person wrote stays. Rules:
- such a level is left out, and the file says where to fill in. Until then a site with it refuses its table;
- no and yes name nobody, and the labels of a derived column are the person's own;
- a range that ends at such a value ends one step further out.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.data.tables.conditions.levels import FEWEST_TO_NAME, are_numbers, no_and_yes, numbers_of
from ledgerfed.node.simulation.notes import warn
from ledgerfed.protocol.statistics.analysis_plan import Variable
from ledgerfed.tasks.statistics.codebook import widen_range
from ledgerfed.tasks.statistics.pooled_plan import PooledPlan
from ledgerfed.tasks.statistics.rows import Rows

_SIMULATED: Final = """\
# The plan of a simulation. Ranges and levels that it took from the simulated rows are near their extremes,
# and may not hold those of every site. Check them against the study's protocol before you propose it.
"""


def shareable_text(pooled: PooledPlan) -> str:
    """Return the text of the plan's file, and warn of the columns whose levels are left to fill in."""
    columns = dict(pooled.written.columns)
    left_out: dict[str, set[str]] = {}
    for name in pooled.guessed:  # derived columns come after their sources
        variable, entry = pooled.plan.variable(name), dict(columns[name])
        if "range" in entry:
            entry |= widen_range(entry, _find_rare_ends(pooled.rows, variable, entry["range"]))
        rare = _find_rare_levels(pooled.rows, variable)
        if variable.expression is not None and not are_numbers(variable.levels):
            rare &= set().union(*left_out.values())
        if rare:
            left_out[name] = rare
            entry["levels"] = [level for level in variable.levels if level not in rare]
        columns[name] = entry

    heading = _SIMULATED
    if left_out:
        request = f"list all levels of {', '.join(map(repr, left_out))} from the study's protocol"
        warn([f"the plan names no level that only one or two patients have; {request}"])
        heading += f"# FILL IN: {request}.\n"
    return heading + replace(pooled.written, columns=columns).text()


def _is_rare(rows: Rows, chosen: Booleans) -> bool:
    return 0 < rows[chosen].patients < FEWEST_TO_NAME


def _find_rare_levels(rows: Rows, variable: Variable) -> set[str]:
    if no_and_yes(variable.levels):
        return set()
    indices = rows.values[variable.name]
    return {level for index, level in enumerate(variable.levels) if _is_rare(rows, indices == index)}


def _find_rare_ends(rows: Rows, variable: Variable, ends: list[float]) -> list[float]:
    numbers = numbers_of(rows.values[variable.name], variable)
    return [end for end in ends if _is_rare(rows, numbers == end)]
