"""Table 1: the count of each level and bin, and the moments of each numeric column.

Rules:
- a plan with flags first asks which cells may be opened, and merges the others. It withholds a numeric column
  with fewer than two cells;
- means and variances are exact fractions of the totals. Quartiles are searched for (`quartile_search`);
  before rules 9 they are interpolated within their cells, unless they are those of a score
  (`exact_quartiles`);
- each list of a table has an entry for each group, and then one for all.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import accumulate, islice
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.cells import (
    cells_of_bins,
    cells_of_levels,
    cuts,
    passing_in_all,
    windows,
)
from ledgerfed.consensus.totals.statistics.exact_quartiles import GRIDS, Score, exact_quartiles
from ledgerfed.consensus.totals.statistics.figures import (
    DONE,
    INCONSISTENT,
    TOO_FEW,
    Table,
    figure,
    pieces,
    table_of,
)
from ledgerfed.consensus.totals.statistics.quartile_search import searched_quartiles
from ledgerfed.consensus.totals.steps import Steps
from ledgerfed.protocol.statistics.analysis_plan import (
    HISTOGRAM_BINS,
    MILLION,
    AnalysisPlan,
    Describe,
    Variable,
)
from ledgerfed.protocol.totals import COUNT, FLAG, REAL, Ask, Quantity

_WINDOWS: Final = windows(HISTOGRAM_BINS)


def describe_steps(plan: AnalysisPlan, analysis: Describe, index: int) -> Steps:
    """Ask for `counts`, after `cells` if the plan has flags, and return the table."""
    groups = plan.groups(analysis.by)
    variables = plan.described(analysis)
    merged = [(one, tuple(range(HISTOGRAM_BINS if one.is_numeric else len(one.levels)))) for one in variables]
    if not plan.rule_set.opens_all_cells:
        candidates = [1, *(len(_WINDOWS if one.is_numeric else one.levels) for one in variables)]
        reply = yield Ask(
            index, "cells", tuple(Quantity(FLAG, groups * n, plan.min_cell) for n in candidates)
        )
        of_groups, *of_columns = reply.values
        if not all(of_groups):
            return table_of(analysis, TOO_FEW, about=plan.group_name(analysis.by, of_groups.index(0)))
        merged = [(one, _cell_of(one, own, groups)) for one, own in zip(variables, of_columns, strict=True)]

    asked = [quantity for one, cell_of in merged for quantity in _quantities(one, cell_of, groups)]
    numbers = [str(number) for _, cell_of in merged for number in (len({*cell_of}), *cell_of)]
    numeric: list[int] = []
    if plan.rule_set.counts_grids:
        numeric = [place for place, variable in enumerate(variables) if variable.is_numeric]
    further = len(variables) + 2 if plan.rule_set.counts_sites else len(GRIDS) * len(numeric)
    asked += [Quantity(COUNT, further, isqrt(further) + 1)] if further else []
    reply = yield Ask(index, "counts", (Quantity(COUNT, groups + 1), *asked), tuple(numbers))
    *sizes, left_out = reply.values[0]
    totals = iter(reply.values[1:])
    columns = [_column(one, cell_of, totals, sizes) for one, cell_of in merged]
    last = next(totals, ())
    if min(*sizes, left_out, *last) < 0 or None in columns:
        return table_of(analysis, INCONSISTENT)
    shown, table = [*filter(None, columns)], table_of(analysis, DONE, rows=sum(sizes), left_out=left_out)
    if plan.rule_set.counts_sites:
        *with_values, table["members"], table["patients"] = last
        shown = [column | {"members": members} for column, members in zip(shown, with_values, strict=True)]
    if plan.rule_set.searches_quartiles:
        searched = {place: variables[place] for place in numeric}
        exact = yield from searched_quartiles(searched, shown, index, plan.rule_set)
    else:
        off_grids = zip(numeric, pieces(last, len(GRIDS)), strict=True)
        scores = (Score.of(place, variables[place], shown[place]["counts"], off) for place, off in off_grids)
        exact = yield from exact_quartiles([*filter(None, scores)], index, groups)
    if exact is None:
        return table_of(analysis, INCONSISTENT)
    shown = [column | exact.get(place, {}) for place, column in enumerate(shown)]
    return table | {"groups": _and_all(sizes), "columns": shown}


def _cell_of(variable: Variable, flags: Sequence[int], groups: int) -> tuple[int, ...]:
    """Return the cell of each level or bin; none if the column is withheld."""
    passing = passing_in_all(flags, groups)
    if not variable.is_numeric:
        return cells_of_levels(passing)
    cell_of = cells_of_bins(cuts(_WINDOWS, passing, HISTOGRAM_BINS))
    return cell_of if any(cell_of) else ()


def _quantities(variable: Variable, cell_of: Sequence[int], groups: int) -> Iterator[Quantity]:
    if not cell_of:
        return
    yield Quantity(COUNT, groups * (len({*cell_of}) + 1))
    if variable.is_numeric:
        span = -(-variable.span // (MILLION * variable.unit))
        yield from (Quantity(REAL, groups, span), Quantity(REAL, groups, span * span))


def _column(
    variable: Variable, cell_of: Sequence[int], totals: Iterator[Sequence[int]], sizes: Sequence[int]
) -> Table | None:
    """Return a column's part of the table, and take its `totals`; None if they contradict the groups."""
    column: Table = {"name": variable.name, "withheld": not cell_of, "cell_of": [*cell_of]}
    if not cell_of:
        return column | {"counts": [], "missing": []}
    counted = next(totals)
    moments = [*islice(totals, 2 if variable.is_numeric else 0)]
    by_group = pieces(counted, len(counted) // len(sizes))
    if min(counted) < 0 or [*map(sum, by_group)] != [*sizes]:
        return None
    by_group.append([*map(sum, zip(*by_group, strict=True))])
    counts = [[*cells[:-1]] for cells in by_group]
    column |= {"counts": counts, "missing": [cells[-1] for cells in by_group]}
    if not moments:
        return column
    rows, (firsts, seconds) = [*map(sum, counts)], map(_and_all, moments)
    return column | {
        "mean": [_mean(variable, n, first) for n, first in zip(rows, firsts, strict=True)],
        "variance": [_variance(variable, *group) for group in zip(rows, firsts, seconds, strict=True)],
        "quartiles": [_quartiles(variable, cell_of, cells) for cells in counts],
    }


def _and_all(by_group: Sequence[int]) -> list[int]:
    return [*by_group, sum(by_group)]


def _mean(variable: Variable, rows: int, first: int) -> str | None:
    if not rows:
        return None
    scale = rows << UNIT_BITS
    return figure(variable.edges[0] * scale + first * variable.unit * MILLION, scale * MILLION)


def _variance(variable: Variable, rows: int, first: int, second: int) -> str | None:
    if rows <= 1:
        return None
    spread = max(0, (rows * second << UNIT_BITS) - first * first)  # rounding can take a constant below 0
    return figure(spread * variable.unit**2, rows * (rows - 1) << 2 * UNIT_BITS)


def _quartiles(variable: Variable, cell_of: Sequence[int], counts: Sequence[int]) -> list[str] | None:
    rows = sum(counts)
    if not rows:
        return None
    edges, reached = variable.edges, [*accumulate(counts)]
    ends = [*(edges[cell_of.index(cell)] for cell in range(len(counts))), edges[-1]]
    found = []
    for quarters in (1, 2, 3):
        cell = next(cell for cell, below in enumerate(reached) if 4 * below >= quarters * rows)
        beyond, whole = 4 * reached[cell] - quarters * rows, 4 * counts[cell]
        found.append(figure(ends[cell] * beyond + ends[cell + 1] * (whole - beyond), whole * MILLION))
    return found
