"""Table 1 as rows: one for each column, level and group.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import sqrt
from typing import Any, Final

from ledgerfed.audit.results.study_quartiles import quartiles_of
from ledgerfed.audit.results.study_words import (
    ALL,
    LOWER_MIN_CELL,
    Row,
    Table,
    figure,
    group_names,
    rows_left_out,
)
from ledgerfed.display.wording import column_name, compose
from ledgerfed.protocol.analysis_plan import MILLION, AnalysisPlan, Describe, Variable

HEADER: Final = (
    *("column", "level", "group", "count", "missing", "percent"),
    *("mean", "sd", "q25", "median", "q75"),
)
_COARSE: Final = 8
"""Quartiles from fewer cells than this get a note of their own."""


def rows(analysis: Describe, table: Table, plan: AnalysisPlan) -> Iterator[Row]:
    """Yield the rows of all columns that are not withheld; a percentage is of the values not missing."""
    groups = _groups(analysis, plan)
    for column, variable in zip(table["columns"], plan.described(analysis), strict=True):
        if column["withheld"]:
            continue
        if variable.is_numeric:
            yield from (_of_numbers(variable, column, place, group) for place, group in enumerate(groups))
            continue
        for cell, levels in enumerate(_cells(variable, column["cell_of"])):
            for place, group in enumerate(groups):
                counts = column["counts"][place]
                percent = 100 * counts[cell] / sum(counts) if any(counts) else None
                counted = counts[cell], column["missing"][place], percent
                yield variable.name, _joined(levels, variable), group, *counted, *(None,) * 5


def notes(analysis: Describe, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield what was left out, withheld, merged or estimated."""
    yield from rows_left_out(table, f"{analysis.by}")
    enough = f"{plan.min_cell} rows" + ("" if analysis.by is None else " in every group")
    remedy = LOWER_MIN_CELL if analysis.by is None else compose("use fewer groups, or {}", LOWER_MIN_CELL)
    histograms: dict[str, int] = {}
    for column, variable in zip(table["columns"], plan.described(analysis), strict=True):
        if column["withheld"] and variable.is_numeric:
            yield compose(
                "{} is withheld: no two parts of its range were shown to have {}; narrow its range, {}",
                column_name(variable.name),
                enough,
                remedy,
            )
        elif column["withheld"]:
            name = column_name(variable.name)
            yield compose("{} is withheld: no level was shown to have {}; {}", name, enough, remedy)
        elif variable.is_numeric:
            histograms |= {} if column.get("is_exact") else {variable.name: len({*column["cell_of"]})}
        else:
            for levels in _cells(variable, column["cell_of"]):
                if levels[1:]:
                    yield (
                        f"{variable.name}: the levels {', '.join(levels)} are merged, because only one of "
                        f"them was shown to have {enough}"
                    )
    if histograms:
        coarse = ", ".join(f"{name} has {cells}" for name, cells in histograms.items() if cells < _COARSE)
        rough = f", and rough with few bins: {coarse}" if coarse else ""
        which = "" if plan.has_flags else f" of {', '.join(histograms)}"
        yield f"means and SDs are exact; quartiles and medians{which} are estimated from histograms{rough}"


def _groups(analysis: Describe, plan: AnalysisPlan) -> Sequence[str]:
    """Return the names of the groups, and one for all rows that no group has."""
    groups, whole = group_names(analysis.by, plan), ALL
    if analysis.by is None:
        return groups
    while whole in groups:
        whole = f"({whole})"
    return (*groups, whole)


def _cells(variable: Variable, cell_of: Sequence[int]) -> list[list[str]]:
    """Return the levels in each cell."""
    cells: list[list[str]] = [[] for _ in {*cell_of}]
    for level, cell in zip(variable.levels, cell_of, strict=True):
        cells[cell].append(level)
    return cells


def _joined(levels: Sequence[str], variable: Variable) -> str:
    """Return the name of a cell; that of merged levels is no level's own."""
    name = " or ".join(levels)
    while levels[1:] and name in variable.levels:
        name = f"({name})"
    return name


def _of_numbers(variable: Variable, column: Mapping[str, Any], place: int, group: str) -> Row:
    """Return a numeric column's row, with closer quartiles than the table's, which spread rows evenly."""
    counts, mean, variance = column["counts"][place], figure(column["mean"][place]), column["variance"][place]
    sd = None if variance is None else sqrt(float(variance))
    quartiles: Sequence[float | None] = [mean] * 3  # of no row, one, or equal ones
    if mean is not None and column.get("is_exact"):
        quartiles = [*map(float, column["quartiles"][place])]
    elif mean is not None and sd:
        edges = [edge / MILLION for edge in variable.edges]
        quartiles = quartiles_of(edges, column["cell_of"], counts, mean=mean, sd=sd)
    return variable.name, None, group, sum(counts), column["missing"][place], None, mean, sd, *quartiles
