"""The rows and notes of Table 1, the table of patients' characteristics by group.

A numeric column has a row for each group, with mean, SD and quartiles. A categorical column has one for each
level and group, with count and percentage. A table with groups ends each of these with the group of all rows.

The certified table has an entry in `columns` for each column:
- `cell_of` maps each level, or each bin of a histogram, to the *cell* in which it was counted. Only a plan
  with flags merges several into one cell, to reach `min_cell` rows. If that fails, the column is `withheld`;
- `counts` (by cell), `missing`, `mean`, `variance` and `quartiles` have an entry for each group, and then
  one for all rows;
- `is_exact` says that the quartiles were found by further secure sums over the members. Otherwise they are
  estimated here.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import sqrt
from typing import Any, Final

from ledgerfed.display.wording import column_name, compose
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Describe, Variable
from ledgerfed.results.statistics.quartiles import quartiles_of
from ledgerfed.results.statistics.words import (
    ALL,
    LOWER_MIN_CELL,
    Row,
    Table,
    figure,
    group_names,
    rows_left_out,
)

HEADER: Final = (
    *("column", "level", "group", "count", "missing", "percent"),
    *("mean", "sd", "q25", "median", "q75"),
)
_NO_STATISTICS: Final = (None, None, None, None, None)
"""The mean, the SD and the quartiles in the row of a level."""
_FEW_CELLS: Final = 8
"""The note on estimated quartiles calls those from fewer cells than this rough."""


def make_rows(analysis: Describe, table: Table, plan: AnalysisPlan) -> Iterator[Row]:
    """Yield the rows of all columns that are not withheld; a percentage is of the values not missing."""
    groups = _name_groups(analysis, plan)
    for column, variable in zip(table["columns"], plan.described(analysis), strict=True):
        if column["withheld"]:
            continue
        if variable.is_numeric:
            for place, group in enumerate(groups):
                yield _make_numeric_row(variable, column, place, group)
            continue
        for cell, levels in enumerate(_list_levels_by_cell(variable, column["cell_of"])):
            level = _name_cell(levels, variable)
            for place, group in enumerate(groups):
                counts, missing = column["counts"][place], column["missing"][place]
                percent = 100 * counts[cell] / sum(counts) if any(counts) else None
                yield variable.name, level, group, counts[cell], missing, percent, *_NO_STATISTICS


def _make_numeric_row(variable: Variable, column: Mapping[str, Any], place: int, group: str) -> Row:
    """Return the row of a numeric column in the group at that `place`."""
    counts, missing = column["counts"][place], column["missing"][place]
    mean, variance = figure(column["mean"][place]), figure(column["variance"][place])
    sd = None if variance is None else sqrt(variance)
    quartiles: Sequence[float | None]
    if mean is not None and column.get("is_exact"):
        quartiles = [float(quartile) for quartile in column["quartiles"][place]]
    elif mean is not None and sd:
        # The table's own estimates spread the rows evenly within a cell. Mean and SD give closer ones.
        edges = [edge / MILLION for edge in variable.edges]
        quartiles = quartiles_of(edges, column["cell_of"], counts, mean=mean, sd=sd)
    else:  # the group has no value, one, or equal ones
        quartiles = [mean, mean, mean]
    return variable.name, None, group, sum(counts), missing, None, mean, sd, *quartiles


def make_notes(analysis: Describe, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield notes on what was left out, withheld, merged or estimated."""
    yield from rows_left_out(table, f"{analysis.by}")

    enough_rows = f"{plan.min_cell} rows"
    remedy = LOWER_MIN_CELL
    if analysis.by is not None:
        enough_rows += " in every group"
        remedy = compose("use fewer groups, or {}", LOWER_MIN_CELL)

    cells_by_histogram: dict[str, int] = {}
    for column, variable in zip(table["columns"], plan.described(analysis), strict=True):
        if column["withheld"]:
            if variable.is_numeric:
                why = "{} is withheld: no two parts of its range were shown to have {}; narrow its range, {}"
            else:
                why = "{} is withheld: no level was shown to have {}; {}"
            yield compose(why, column_name(variable.name), enough_rows, remedy)
        elif not variable.is_numeric:
            for levels in _list_levels_by_cell(variable, column["cell_of"]):
                if len(levels) > 1:
                    yield (
                        f"{variable.name}: the levels {', '.join(levels)} are merged, because only one of "
                        f"them was shown to have {enough_rows}"
                    )
        elif not column.get("is_exact"):
            cells_by_histogram[variable.name] = len(set(column["cell_of"]))

    if cells_by_histogram:
        # In an older plan the quartiles of all columns are estimates, so none needs naming.
        of_columns = f" of {', '.join(cells_by_histogram)}" if plan.rule_set.counts_grids else ""
        note = f"means and SDs are exact; quartiles and medians{of_columns} are estimated from histograms"
        coarse = [f"{name} has {cells}" for name, cells in cells_by_histogram.items() if cells < _FEW_CELLS]
        if coarse:
            note += f", and rough with few bins: {', '.join(coarse)}"
        yield note


def _name_groups(analysis: Describe, plan: AnalysisPlan) -> Sequence[str]:
    """Return the names of the groups, and last that of all rows, in brackets if a group is called "all"."""
    groups = group_names(analysis.by, plan)
    if analysis.by is None:
        return groups
    all_rows = ALL
    while all_rows in groups:
        all_rows = f"({all_rows})"
    return (*groups, all_rows)


def _list_levels_by_cell(variable: Variable, cell_of: Sequence[int]) -> list[list[str]]:
    """Return the levels that were counted in each cell."""
    levels_by_cell: list[list[str]] = [[] for _ in set(cell_of)]
    for level, cell in zip(variable.levels, cell_of, strict=True):
        levels_by_cell[cell].append(level)
    return levels_by_cell


def _name_cell(levels: Sequence[str], variable: Variable) -> str:
    """Return a name such as "I or II" for merged levels, in brackets if a level is itself called so."""
    name = " or ".join(levels)
    while len(levels) > 1 and name in variable.levels:
        name = f"({name})"
    return name
