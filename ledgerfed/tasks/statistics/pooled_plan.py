"""The plan of a simulation, with the codebook that its analyses need and that the pooled rows give."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import Any, Final

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.tasks.statistics.codebook import FEW, Column, Use, column_of, entry_of, reaching, uses_in
from ledgerfed.tasks.statistics.plans.derived_columns import (
    as_entry,
    codebook_of,
    require_earlier,
    with_sources,
)
from ledgerfed.tasks.statistics.plans.expressions import columns_in, evaluated
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.variables import texts_of
from ledgerfed.tasks.statistics.pooled_table import PooledTable
from ledgerfed.tasks.statistics.rows import Rows, rows_of, values_of

_NAMED: Final = 12
_OF_VALUES: Final = {"range", "levels", "date"}


@dataclass(frozen=True, slots=True, eq=False)
class PooledPlan:
    """A plan as it is `written`, and all `rows`; the entries of the `guessed` columns come from those."""

    written: WrittenPlan
    plan: AnalysisPlan
    rows: Rows
    guessed: tuple[str, ...]


def pooled_plan(table: PooledTable, given: WrittenPlan) -> PooledPlan:
    """Return a plan whose codebook is completed; InvalidValueError: it does not fit the table."""
    entries = {name: as_entry(entry) for name, entry in given.columns.items()}
    expressions = expressions_of(entries)
    uses = defaultdict[str, set[Use]](set)
    for analysis in given.analysis:
        for name, own in uses_in(analysis, given.subset).items():
            uses[name] |= own
    for name in with_sources(uses, expressions) & expressions.keys():
        for source in columns_in(expressions[name]):
            uses[source].add(Use.READ)
    require_columns_of(table, uses.keys() - expressions.keys())
    read = {name: entries.get(name, {}) for name in uses if name not in expressions}
    patients = table.patients(
        {name: entry.get("visit") if isinstance(entry, Mapping) else None for name, entry in read.items()},
        visit=given.visit,
        may_be_dates=[name for name in read if uses[name] == {Use.READ}],
        categories=[name for name in read if Use.CATEGORY in uses[name] or _has(read[name], {"levels"})],
    )
    cells, codebook, guessed = dict[str, Any](), dict[str, Any](), list[str]()
    for name in (*read, *(name for name in expressions if name in uses)):
        column = (
            column_of(patients.frame[name])
            if name in read
            else _derived(name, expressions[name], codebook, cells)
        )
        if table.is_file and all(isinstance(one, float) and one.is_integer() for one in column.values):
            column = replace(column, values=[*map(int, column.values)])
        if name in patients.doubts and not _has(entries.get(name), {"levels"}):
            raise InvalidValueError(patients.doubts[name])
        cells[name] = column.cells
        if name in patients.dates:
            cells[name] = np.datetime64(0, "ms") + np.rint(column.cells * 86_400_000).astype(
                "timedelta64[ms]"
            )
        codebook[name] = entries.get(name, {})
        if isinstance(codebook[name], Mapping) and not _has(codebook[name], _OF_VALUES):
            found = {"date": True} if name in patients.dates else _entry(column, uses[name], given.analysis)
            codebook[name] = {**codebook[name], **found}
            guessed.append(name)
    written = replace(
        given, columns=codebook, analysis=[_as_described(one, entries, codebook) for one in given.analysis]
    )
    plan = written.finished()
    rows = rows_of({name: cells[name] for name in read}, plan, place="the table")
    if plan.cluster_col is not None:
        rows = rows.of_patients(table.ids(plan.cluster_col), "the table")
    return PooledPlan(written, plan, replace(rows, notes=(*patients.notes, *rows.notes)), tuple(guessed))


def expressions_of(entries: Mapping[str, Any]) -> dict[str, str]:
    """Return the expression of each derived column; InvalidValueError: one uses itself or a later one."""
    found = {name: entry["expression"] for name, entry in entries.items() if _has(entry, {"expression"})}
    for at, (name, expression) in enumerate(found.items()):
        require_earlier(name, expression, [*found][at:])
    return found


def require_columns_of(table: PooledTable, names: Iterable[str]) -> None:
    """Raise InvalidValueError for the first name that the table has no column for."""
    known: Sequence[str] = table.columns
    for name in sorted((name for name in names if name not in known), key=str):
        folded = {column.casefold(): column for column in known}
        close = get_close_matches(str(name).casefold(), folded, n=1)
        listed = ", ".join(known[:_NAMED])
        if len(known) > _NAMED:
            listed += ", …"
        remedy = f"did you mean {folded[close[0]]!r}?" if close else f"choose among {listed}"
        raise InvalidValueError(f"the table has no column {name!r:.80}; {remedy}")


def _has(entry: object, keys: set[str]) -> bool:
    return isinstance(entry, Mapping) and not keys.isdisjoint(entry)


def _derived(name: str, expression: str, entries: Mapping[str, Any], cells: Mapping[str, Any]) -> Column:
    codebook = codebook_of(entries)
    sources = with_sources(columns_in(expression), {one.name: one.expression for one in codebook.values()})
    values, _ = values_of(cells, [one for one in codebook.values() if one.name in sources], place="the table")
    found = evaluated(expression, values, codebook)
    if np.isnan(found.numbers).all():
        raise InvalidValueError(f"the column {name!r} = {expression} is empty in every row; correct it")
    if found.levels:
        return Column(name, np.array(found.levels, object), [*found.levels])
    distinct = np.unique(found.numbers[~np.isnan(found.numbers)]).tolist()
    return Column(name, found.numbers, [int(one) if one.is_integer() else one for one in distinct])


def _entry(column: Column, uses: set[Use], analyses: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    entry = entry_of(column, uses)
    for analysis in analyses:
        if analysis.get("time") == column.name and "times" in analysis:
            entry |= reaching(entry, analysis["times"])
    return entry


def _as_described(
    analysis: Mapping[str, Any], given: Mapping[str, Any], codebook: Mapping[str, Any]
) -> Mapping[str, Any]:
    """Return a Table 1 that counts the few values of a column, though another analysis gives that a range."""
    both = [
        name
        for name in analysis.get("columns", ())
        if {"range", "levels"} <= {*codebook[name]}
        and not _has(given.get(name), _OF_VALUES)
        and len(codebook[name]["levels"]) <= FEW
    ]
    named = texts_of(analysis["categorical"], "categorical", "") if "categorical" in analysis else ()
    return {**analysis, "categorical": [*dict.fromkeys((*named, *both))]} if both else analysis
