"""Table 1, as it is shown and released."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from typing import Final

from ledgerfed.display.numbers import share_decimals, tell_apart
from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import (
    ROUND_TO,
    AnalysisPlan,
    Describe,
)
from ledgerfed.results.statistics import describe as study_describe
from ledgerfed.results.statistics.differences import with_differences
from ledgerfed.results.statistics.disclosure.counts import Rule, drop_small_groups, release_table_one
from ledgerfed.results.statistics.empty_groups import drop_empty_groups, note_absent_groups, note_empty_groups
from ledgerfed.results.statistics.group_tests import TESTS, add_tests
from ledgerfed.results.statistics.kinds.kind import Kind
from ledgerfed.results.statistics.parts import Part, flow_if_filtered
from ledgerfed.results.statistics.repeated_patients import note_repeated_patients, repeats_patients
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.text import (
    Record,
    count_text,
    format_number,
    grid_of_columns,
    label_of,
    plain_columns,
    with_interval,
)
from ledgerfed.results.statistics.words import (
    Table,
    by_group_words,
    too_few_words,
    without_left_out,
)
from ledgerfed.results.value import Grid


def _header(_analysis: Describe, plan: AnalysisPlan) -> tuple[str, ...]:
    if plan.rule_set.shows_differences:
        return (*study_describe.HEADER, "smd")
    return study_describe.HEADER


def _fill(
    empty: AnalysisResult, analysis: Describe, plan: AnalysisPlan, _names: Mapping[int, str]
) -> AnalysisResult:
    """Return Table 1, with the standardised mean differences and the tests between its groups."""
    table = empty.table
    if not plan.rule_set.opens_all_cells:  # a plan with flags has only rows and notes
        return replace(
            empty,
            rows=tuple(study_describe.make_rows(analysis, table, plan)),
            notes=tuple(study_describe.make_notes(analysis, table, plan)),
        )
    if analysis.by is not None and analysis.subset:  # a filter may leave a group empty on purpose
        table, plan = drop_empty_groups(table, plan, analysis.by, sizes=table["groups"][:-1])
    rows = tuple(study_describe.make_rows(analysis, table, plan))
    notes = [*study_describe.make_notes(analysis, table, plan), *note_empty_groups(analysis, table)]
    result = replace(
        empty,
        table=table,
        plan=plan,
        rows=tuple(with_differences(rows)),
        notes=(*notes, *note_repeated_patients(empty.table)),
        parts=flow_if_filtered(analysis, table),
    )
    return _with_tests(result, table)


def _with_tests(result: AnalysisResult, certified: Table) -> AnalysisResult:
    """Return a Table 1 with the tests between its groups, or with a note on why it has none."""
    if len(result.table["groups"]) <= 2:  # it takes two groups beside that of all rows
        return result
    if repeats_patients(certified):
        note = "there are no tests between the groups, since they would take a patient's rows as independent"
        return replace(result, notes=(*result.notes, note))
    return add_tests(result)


def _explain_too_few(_analysis: Describe, table: Table, plan: AnalysisPlan) -> str:
    group = table["about"]
    if group:
        return too_few_words(f"rows with {group}", "merge or drop that group", plan)
    return too_few_words("rows", "add rows", plan)


def _release(
    bare: AnalysisResult, exact: AnalysisResult, analysis: Describe, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    release = release_table_one(bare, exact, rule)
    if release.rows and analysis.by is not None and analysis.subset:
        sizes = zip(plan.variable(analysis.by).levels, release.table["groups"], strict=False)
        small = [name for name, size in sizes if size is None]
        absent = tuple(note_absent_groups(analysis, exact.table, small))
        release = replace(release, notes=(*release.notes, *absent))
        if absent and rule.min_cell > 1:
            release = drop_small_groups(release, small)
    if release.rows and plan.rule_set.shows_differences:  # differences and tests follow from the rounded rows
        release = _with_tests(replace(release, rows=tuple(with_differences(release.rows))), exact.table)
    notes = study_describe.make_notes(analysis, without_left_out(exact.table), plan)
    return replace(release, notes=(*release.notes, *notes))


def _format_table_one(result: AnalysisResult, analysis: Describe) -> Grid:
    """Return Table 1 with a column for each group, and last the standardised mean difference (SMD)."""
    lines: list[tuple[str, ...]] = []
    smd_by_line: dict[int, float | None] = {}
    for name, records in groupby(result.records(), lambda row: row["column"]):
        label = label_of(result, name)
        # A numeric column has one level, None. Each level has a row for each group.
        levels = [list(rows) for _, rows in groupby(records, lambda row: row["level"])]
        first_level = levels[0]
        smd_by_line[len(lines)] = first_level[-1].get("smd")  # it stands in the column's first line
        for rows in levels:
            lines += _format_level(label, rows)
        if any(row["missing"] for row in first_level):
            lines.append((f"{label}, missing", *(count_text(row["missing"]) for row in first_level)))

    groups = [row["group"] for row in first_level]
    header = ("variable", *groups)
    sizes = (_label_sizes(result, analysis), *map(count_text, result.table["groups"][: len(groups)]))
    if "smd" not in result.header or len(groups) <= 2:  # it takes two groups beside that of all rows
        return Grid(header, (sizes, *lines))
    lines_with_smd: list[tuple[str, ...]] = [(*sizes, "")]
    for position, line in enumerate(lines):
        smd = format_number(smd_by_line[position], ".3f") if position in smd_by_line else ""
        lines_with_smd.append((*line, smd))
    return Grid((*header, "SMD"), tuple(lines_with_smd))


def _format_part(result: AnalysisResult, _analysis: Describe, part: Part) -> Grid | None:
    if part.name != TESTS:
        return None
    columns = {"variable": lambda row: label_of(result, row["column"]), **plain_columns(part.header[1:])}
    return grid_of_columns(part, columns)


def _label_sizes(result: AnalysisResult, analysis: Describe) -> str:
    """Return what the line of sizes is called; it says why a released total is not the number of patients."""
    if not result.is_released or result.plan is None:
        return "n"
    round_to = result.plan.round_to or ROUND_TO
    if round_to == 1:
        return "n"
    if analysis.by is None:
        return f"n, rounded to {round_to}"
    return f"n, groups rounded to {round_to} and added up"


def _format_level(label: str, rows: Sequence[Record]) -> Iterator[tuple[str, ...]]:
    """Yield the line of a level, or the two of a numeric column, from its row in each group."""
    level = rows[0]["level"]
    if level is not None:
        yield (f"{label} = {level}, n (%)", *map(_format_count_with_percent, rows))
        return
    yield (f"{label}, mean (SD)", *map(_format_mean_with_sd, rows))
    medians = (with_interval(row["median"], row["q25"], row["q75"]) for row in rows)
    yield (f"{label}, median (quartiles)", *medians)


def _format_mean_with_sd(row: Record) -> str:
    mean, sd = row["mean"], row["sd"]
    # The mean gets enough digits to tell it from a value one SD away.
    mean_text = tell_apart(mean, mean, mean + sd)[0] if sd else format_number(mean)
    return f"{mean_text} ({format_number(sd)})"


def _format_count_with_percent(row: Record) -> str:
    count, percent = count_text(row["count"]), row["percent"]
    if percent is None:
        return count
    decimals = share_decimals(percent / 100, 3) - 2  # a percentage has two fewer than its share
    return f"{count} ({percent:.{decimals}f})"


KIND: Final[Kind[Describe]] = Kind(
    title=lambda analysis: compose("Table 1{}", by_group_words(analysis.by)),
    heading=lambda *_: "Descriptive statistics",
    header=_header,
    fill=_fill,
    propensity=lambda _: None,
    explain_too_few=_explain_too_few,
    explain_failure=None,
    clusters_patients=False,
    why_withheld=None,
    release=_release,
    ends_flow_with_own_total=True,
    compared_terms=None,
    has_events=lambda _: False,
    grid=_format_table_one,
    part_grid=_format_part,
    figures=lambda _result, _analysis: (),
)
