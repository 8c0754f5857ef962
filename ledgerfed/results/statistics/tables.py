"""Turns the result of an analysis, exact or released, into the `Table` that is rendered, with its figures.

An exact result is for the study's members; a *released* one is redacted and rounded for other readers. This
is the last step before the command line, REST, the dashboard and the report. It computes no statistic, and
reads only the result that it is given, so the figures of a release show nothing that its rows do not.

- Survival curves get a line chart, and the numbers at risk as the table's summary.
- A regression gets a forest plot, and a line chart for each spline.
- A validation gets its calibration plot and decision curve, a headline, and a table of any subgroups.
- Sites that consent to be named get forest plots of their own estimates.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from ledgerfed.display.numbers import readable
from ledgerfed.display.wording import Wording, column_name, compose
from ledgerfed.protocol.statistics.analysis_plan import Curves, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.analysis import AnalysisResult
from ledgerfed.results.statistics.fits import ratio_name
from ledgerfed.results.statistics.incidence import estimate_name
from ledgerfed.results.statistics.site_plots import site_forests, site_grid
from ledgerfed.results.statistics.splines import SPLINE_CURVES, reference_of
from ledgerfed.results.statistics.text import (
    basis_of,
    by_group,
    grid_of,
    grid_of_part,
    label_of,
    labels_of,
    marking_of,
    numbers_at_risk,
)
from ledgerfed.results.statistics.validation.charts import validation_charts
from ledgerfed.results.statistics.validation.groups import is_subgroup
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.results.statistics.validation.text import subgroup_grid
from ledgerfed.results.value import Curve, Estimate, Figure, ForestPlot, LineChart, Table

_CAPTION_OF_LINES = (
    "Survival at the ends of the time bins, joined by lines, with pointwise 95 % intervals (log-log)."
)
_CAPTION_OF_STEPS = "Estimates at the ends of the time bins, with pointwise 95 % intervals (log-log)."
_CAPTION_OF_FOREST = Wording(
    "Estimates with 95 % intervals: for one unit of a number, and against the first level of a category.",
    "Estimates with 95 % intervals: for one unit of a number, and against a category's reference level.",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisTable(Table):
    """A table that keeps the result from which it was made.

    Attributes:
        shows: that result.
    """

    shows: AnalysisResult


def table_of(result: AnalysisResult) -> AnalysisTable:
    """Return a result as it is rendered; one without rows has no grid and no figure."""
    has_curves = bool(result.rows) and isinstance(result.analysis, Curves)
    logrank, stratified = result.logrank, result.stratified_logrank
    return AnalysisTable(
        shows=result,
        name=result.name,
        kind=result.kind,
        title=result.title,
        status=result.status,
        problem=result.problem,
        header=result.header,
        rows=result.rows,
        notes=result.notes,
        headline=headline(result),
        basis=basis_of(result) if result.problem is None else "",
        marking=marking_of(result),
        grid=grid_of(result) if result.rows else None,
        summary=numbers_at_risk(result) if has_curves else None,
        figures=tuple(_make_figures(result)) if result.rows else (),
        labels=labels_of(result),
        short_labels=labels_of(result, short=True),
        parts=list(_make_parts(result)),
        details={
            "rows_used": result.rows_used,
            "left_out": result.left_out,
            "logrank": None if logrank is None else asdict(logrank),
            "stratified_logrank": None if stratified is None else asdict(stratified),
            "pulls": [{"member": member, "bound": bound} for member, bound in result.pulls.items()],
            "released": result.is_released,
        },
    )


def _make_parts(result: AnalysisResult) -> Iterator[Table]:
    """Yield a result's further tables, each with its grid for people."""
    if isinstance(result.analysis, Validation):
        subgroups = [record for record in result.records() if is_subgroup(record)]
        if subgroups:
            grid = subgroup_grid(subgroups)
            yield Table.of_records(subgroups, name="subgroups", title=grid.title, grid=grid)
    for part in result.parts:
        grid = site_grid(result, part) or grid_of_part(result, part)
        yield Table(name=part.name, title=part.title, header=part.header, rows=part.rows, grid=grid)


def _make_figures(result: AnalysisResult) -> Iterator[Figure]:
    analysis = result.analysis
    if isinstance(analysis, Curves):
        yield _make_survival_chart(result, analysis)
    elif isinstance(analysis, Validation):
        yield from validation_charts(result, analysis)
    elif isinstance(analysis, Regression):
        if forest_terms(analysis):
            yield _make_forest_plot(result, analysis)
        yield from spline_charts(result)
    yield from site_forests(result)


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


def forest_terms(fit: Regression) -> list[int]:
    """Return the positions of the terms that a forest plot has: all but the intercept and the splines."""
    first_slope = 1 if fit.has_intercept else 0
    return sorted(set(range(first_slope, len(fit.terms))) - fit.spline_terms)


def _make_forest_plot(result: AnalysisResult, fit: Regression) -> ForestPlot:
    """Return the `forest_terms` that have an estimate: ratios, or a linear model's coefficients."""
    ratio = ratio_name(fit)
    value, lower, upper = _choose_effect_columns(fit)
    records = result.records()
    rows = [records[position] for position in forest_terms(fit) if records[position]["coef"] is not None]
    return ForestPlot(
        title=f"Forest plot of {result.name}",
        x_title=ratio or "coefficient",
        estimates=[Estimate(row["term"], row[value], row[lower], row[upper]) for row in rows],
        caption=_CAPTION_OF_FOREST,
        of_ratios=ratio is not None,
    )


def spline_charts(result: AnalysisResult) -> Iterator[LineChart]:
    """Yield a regression's curve of each spline against its reference value, with its pointwise interval."""
    part, fit = result.part(SPLINE_CURVES), result.analysis
    if part is None or not isinstance(fit, Regression):
        return
    columns = ("value", *_choose_effect_columns(fit))
    for spline in fit.splines:
        rows = [row for row in part.records() if row["column"] == spline.column]
        if not rows:  # it is redacted, or not estimable
            continue
        label = label_of(result, spline.column)
        x, y, lower, upper = ([row[column] for row in rows] for column in columns)
        yield LineChart(
            title=f"Spline of {label} in {result.name}",
            x_title=label,
            y_title=f"{ratio_name(fit) or 'difference'} against {readable(reference_of(spline))}",
            curves=[Curve(label, x, y, lower, upper)],
            caption=f"A cubic spline with knots at {', '.join(spline.knots)}, and its 95 % interval.",
        )


def _choose_effect_columns(fit: Regression) -> tuple[str, str, str]:
    """Return the columns of the effect that a figure shows, and of the ends of its interval."""
    return ("ratio", "ratio_lower", "ratio_upper") if ratio_name(fit) else ("coef", "lower", "upper")
