"""Survival curves and cumulative incidence, as they are shown and released."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby
from typing import Any, Final

from ledgerfed.display.numbers import decimals_for_size, readable, share_decimals
from ledgerfed.display.wording import column_name, compose, join
from ledgerfed.protocol.statistics.analysis_plan import (
    AnalysisPlan,
    Curves,
)
from ledgerfed.protocol.statistics.plan_words import curves_in_words
from ledgerfed.results.statistics import curves as study_curves
from ledgerfed.results.statistics import survival as study_survival
from ledgerfed.results.statistics.disclosure.counts import Rule
from ledgerfed.results.statistics.disclosure.curves import release_curves
from ledgerfed.results.statistics.empty_groups import drop_empty_groups, note_empty_groups
from ledgerfed.results.statistics.incidence import add_incidence, estimate_name
from ledgerfed.results.statistics.kinds.kind import Kind
from ledgerfed.results.statistics.parts import Part, flow_if_filtered
from ledgerfed.results.statistics.repeated_patients import note_intervals, note_repeated_patients
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.survival import AT_TIMES, MEDIANS
from ledgerfed.results.statistics.text import (
    INTERVAL,
    Record,
    count_text,
    grid_of_columns,
    is_rounded,
    label_of,
    plain_columns,
)
from ledgerfed.results.statistics.words import (
    Row,
    Table,
    by_group_words,
    group_names,
    p_value,
    too_few_words,
)
from ledgerfed.results.value import NO_FIGURE, Curve, Grid, LineChart

_TIMES: Final = 5
"""Into how many parts the times of the numbers at risk divide a curve."""
_CAPTION_OF_LINES = (
    "Survival at the ends of the time bins, joined by lines, with pointwise 95 % intervals (log-log)."
)
_CAPTION_OF_STEPS = "Estimates at the ends of the time bins, with pointwise 95 % intervals (log-log)."


def _title(analysis: Curves) -> str:
    time, event, by = column_name(analysis.time), column_name(analysis.event), by_group_words(analysis.by)
    if analysis.competing is None:
        title = compose("Kaplan-Meier estimate of {} until {}{}", time, event, by)
    else:
        title = compose("Cumulative incidence of {} over {}{}", event, time, by)
    return join(", ", [title, *curves_in_words(analysis)])


def _fill(
    empty: AnalysisResult, analysis: Curves, plan: AnalysisPlan, _names: Mapping[int, str]
) -> AnalysisResult:
    """Return survival curves or cumulative incidence as a life table, with the log-rank tests."""
    table = empty.table
    if not plan.rule_set.opens_all_cells:  # a plan with flags has no further table
        return replace(
            empty,
            rows=tuple(study_curves.make_rows(analysis, table, plan)),
            notes=tuple(study_curves.make_notes(analysis, table, plan)),
            logrank=study_curves.log_rank(table),
        )

    title, all_groups = empty.title, group_names(analysis.by, plan)
    if table.get("is_standardised"):
        analysis = analysis.standardised()
        title = _title(analysis)
    elif "is_standardised" in table:
        title = compose("{}, across sites, since too few have all groups", title)
    if analysis.by is not None:
        sizes = [at_risk[0] for at_risk in table["at_risk"]]
        table, plan = drop_empty_groups(table, plan, analysis.by, sizes)
    if "blocks" in table:  # with weights or a competing event, the estimate is computed here from their sums
        table = add_incidence(analysis, table)

    rows = tuple(study_curves.make_rows(analysis, table, plan))
    notes = [*study_curves.make_notes(analysis, table, plan), *note_empty_groups(analysis, table)]
    notes += [*note_repeated_patients(empty.table), *note_intervals(empty.table, plan)]
    logrank, stratified = study_curves.log_rank(table), study_curves.log_rank(table["stratified"], all_groups)
    notes += study_curves.note_pooled_curves(analysis, table, logrank, stratified)

    parts: tuple[Part, ...] = ()
    if rows:
        parts = (*flow_if_filtered(analysis, table), *study_survival.parts(analysis, table, plan))
    all_bins: tuple[Row, ...] = ()
    if analysis.times:
        all_bins = rows
        rows = tuple(study_curves.merge_to_asked_times(all_bins, analysis))
    return replace(
        empty,
        title=title,
        analysis=analysis,
        table=table,
        plan=plan,
        rows=rows,
        all_bins=all_bins,
        notes=tuple(notes),
        parts=parts,
        logrank=logrank,
        stratified_logrank=stratified,
    )


def _explain_too_few(analysis: Curves, table: Table, plan: AnalysisPlan) -> str:
    group = table["about"]
    remedy = f"check the event column {analysis.event!r}"
    if group:
        return too_few_words(f"events with {group}", f"{remedy}, merge or drop that group", plan)
    return too_few_words("events", remedy, plan)


def _release(
    bare: AnalysisResult, exact: AnalysisResult, analysis: Curves, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    release = release_curves(bare, exact, analysis, rule)
    return replace(release, notes=(*release.notes, *note_intervals(exact.table, plan)))


def _format_part(result: AnalysisResult, _analysis: Curves, part: Part) -> Grid | None:
    if part.name == AT_TIMES:
        estimate = part.header[3]
        columns = {name.replace("_", " "): cell for name, cell in plain_columns(part.header[:3]).items()}
        columns[f"{estimate} (95 % CI)"] = partial(_format_curve_estimate, result, estimate)
    elif part.name == MEDIANS:
        columns = plain_columns(part.header[:3])
        columns["median (95 % CI)"] = _format_median
    else:
        return None
    return grid_of_columns(part, columns)


def _format_life_table(result: AnalysisResult, curves: Curves) -> Grid:
    estimate = estimate_name(curves)
    counts = ["at_risk", "events"]
    if curves.competing:
        counts.append("competing")
    counts.append("censored")
    header = (
        "group" if curves.by is None else label_of(result, curves.by),
        label_of(result, curves.time),
        *(count.replace("_", " ") for count in counts),
        f"{estimate} (95 % CI)",
    )
    rows = []
    for row in result.records():
        count_texts = [count_text(row[count]) for count in counts]
        estimate_text = _format_curve_estimate(result, estimate, row)
        rows.append((row["group"], readable(row["time"]), *count_texts, estimate_text))
    return Grid(header, tuple(rows), "Life table")


def _format_curve_estimate(result: AnalysisResult, name: str, row: Record) -> str:
    """Return survival or incidence with its interval; a rounded one has the decimals for its group's size."""
    decimals = 3
    if is_rounded(result):
        size: Any = next(at_risk for group, _, at_risk, *_ in result.rows if group == row["group"])
        decimals = decimals_for_size(size)
    shares = [row[key] for key in (name, "lower", "upper") if row[key] is not None]
    texts = [f"{share:.{share_decimals(share, decimals)}f}" for share in shares]
    if len(texts) == 3:
        return INTERVAL.format(*texts)
    return texts[0] if texts else NO_FIGURE


def _format_median(row: Record) -> str:
    if row["events"] is None:  # a release has redacted the events, and the median with them
        return NO_FIGURE
    median, lower, upper = (
        "not reached" if row[key] is None else readable(row[key]) for key in ("median", "lower", "upper")
    )
    return median if row["lower"] is None else INTERVAL.format(median, lower, upper)


def numbers_at_risk(result: AnalysisResult) -> Grid:
    """Return how many of each group are at risk at a few times, as journals print it below the curves."""
    lines: list[tuple[str, ...]] = []
    at_times = result.part(AT_TIMES)
    if at_times is not None:
        after_start = [row for row in at_times.records() if row["time"]]
        for group, rows in by_group(result).items():
            counts = [rows[0]["at_risk"], *(row["at_risk"] for row in after_start if row["group"] == group)]
            lines.append((group, *map(count_text, counts)))
        later_times = dict.fromkeys(row["time"] for row in after_start)
        return Grid(("at risk at", "0", *map(readable, later_times)), tuple(lines), "Numbers at risk")

    # A plan from before protocol version 8 has no such table, and each of its groups has its own bins. Take
    # evenly spread starts of the bins that they have in `common`.
    *starts, end = map(float, result.table["common"])
    times = sorted({_find_nearest(starts, end * part / _TIMES) for part in range(_TIMES + 1)})
    for place, group in enumerate(by_group(result)):
        edges = map(float, result.table["edges"][place])
        counts = [*result.table["at_risk"][place], result.table["beyond"][place]]
        at_risk = dict(zip(edges, counts, strict=True))
        lines.append((group, *(count_text(at_risk.get(time)) for time in times)))
    return Grid(("at risk after", *map(readable, times)), tuple(lines), "Numbers at risk")


def by_group(result: AnalysisResult) -> dict[str, list[dict[str, Any]]]:
    """Return the rows of each group's curve, in all its time bins."""
    return {
        group: [*rows] for group, rows in groupby(result.in_all_bins().records(), lambda row: row["group"])
    }


def _find_nearest(values: Sequence[float], wanted: float) -> float:
    return min(values, key=lambda value: abs(value - wanted))


def _make_survival_chart(result: AnalysisResult, analysis: Curves) -> LineChart:
    """Return each group's curve in its pointwise interval."""
    has_steps = result.sites is not None  # from protocol version 9 on, which counts the sites
    curves = []
    for group, rows in by_group(result).items():
        label = group if analysis.by is None else compose("{} = {}", column_name(analysis.by), group)
        curves.append(curve_of(label, rows, estimate_name(analysis), has_steps=has_steps))
    return LineChart(
        title=result.title,
        x_title=label_of(result, analysis.time),
        y_title="survival" if analysis.competing is None else "cumulative incidence",
        curves=curves,
        caption=_CAPTION_OF_STEPS if has_steps else _CAPTION_OF_LINES,
        of_shares=True,
    )


def curve_of(label: str, rows: Sequence[Mapping[str, Any]], name: str, *, has_steps: bool) -> Curve:
    """Return one group's curve from time 0 on.

    Args:
        label: its name in the legend.
        rows: the group's life table, by the names of the columns.
        name: the column of the estimate, "survival" or "incidence".
        has_steps: whether to draw a staircase. Otherwise lines join the bins' ends: in the long bins of
            earlier plans, a step would overstate survival.
    """
    at_start = 1.0 if name == "survival" else 0.0
    times, estimates, lowers, uppers = [0.0], [at_start], [at_start], [at_start]
    for row in rows:
        estimate = row[name]
        if estimate is None or not row["at_risk"]:
            continue
        times.append(row["time"])
        estimates.append(estimate)
        # An estimate of 0 or 1 has no interval, and stands for its ends.
        lowers.append(estimate if row["lower"] is None else row["lower"])
        uppers.append(estimate if row["upper"] is None else row["upper"])
    values = [estimates, lowers, uppers]

    # A curve whose first steps are redacted begins after them, since a level line would say that it has none.
    redacted_times = [row["time"] for row in rows if row[name] is None and row["time"] < times[-1]]
    if redacted_times:
        first = sum(time < redacted_times[-1] for time in times)
        times = times[first:]
        values = [series[first:] for series in values]

    if has_steps:  # each value holds until the next time, where the curve jumps
        times = _repeat_each(times)[1:]
        values = [_repeat_each(series)[:-1] for series in values]
    return Curve(label, times, *values)


def _repeat_each(values: Sequence[float]) -> list[float]:
    """Return [a, a, b, b] for [a, b]."""
    return [value for value in values for _ in range(2)]


def _describe_tests(result: AnalysisResult, analysis: Curves) -> Iterator[str]:
    pooled, stratified = result.logrank, result.stratified_logrank
    if stratified is not None and stratified.most_events is not None:
        yield _describe_test("Log-rank test within sites", stratified)
        group = column_name(analysis.by or "")
        yield compose("More events than expected: {} = {}.", group, stratified.most_events)
        if pooled is not None and not analysis.is_standardised:  # else it would also compare the sites
            yield _describe_test("Pooled", pooled)
        return

    if pooled is not None and not analysis.is_standardised:
        is_binned = result.plan is not None and not result.plan.rule_set.has_fine_time_bins
        yield _describe_test("Log-rank test on binned times" if is_binned else "Log-rank test", pooled)
    if stratified is not None:
        yield _describe_test("Stratified by member, in either direction", stratified)


def _describe_test(name: str, test: study_curves.LogRank) -> str:
    degrees = "degree" if test.df == 1 else "degrees"
    p = p_value(test.pvalue)
    if not p.startswith("<"):
        p = f"= {p}"
    return f"{name}: chi-square {test.statistic:.2f}, {test.df} {degrees} of freedom, p {p}."


KIND: Final[Kind[Curves]] = Kind(
    title=_title,
    heading=lambda result, _: (
        "Kaplan-Meier curves" if result.kind == "kaplan_meier" else "Cumulative incidence"
    ),
    header=lambda analysis, _plan: study_curves.header_of(analysis),
    fill=_fill,
    propensity=lambda analysis: analysis.propensity,
    explain_too_few=_explain_too_few,
    explain_failure=None,
    clusters_patients=False,
    why_withheld=None,
    release=_release,
    ends_flow_with_own_total=False,
    compared_terms=None,
    has_events=lambda _: True,
    grid=_format_life_table,
    figures=lambda result, analysis: [_make_survival_chart(result, analysis)],
    part_grid=_format_part,
    describe_tests=_describe_tests,
    summary=numbers_at_risk,
)
