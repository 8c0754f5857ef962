"""An analysis as a table of `Results`, with its Kaplan-Meier curves or its forest plot.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from ledgerfed.audit.results.study import Shown
from ledgerfed.audit.results.study_fits import RATIOS
from ledgerfed.audit.results.study_labels import term_labels
from ledgerfed.audit.results.study_text import (
    basis_of,
    by_group,
    grid_of,
    grid_of_part,
    marking_of,
    numbers_at_risk,
)
from ledgerfed.audit.results.value import Curve, Estimate, Figure, ForestPlot, LineChart, Table
from ledgerfed.protocol.analysis_plan import Curves, Regression

_ON_CURVES = (
    "Survival at the ends of the time bins, joined by lines, with pointwise 95 % intervals (log-log)."
)
_ON_ESTIMATES = (
    "Estimates with 95 % intervals: for one unit of a number, and against the first level of a category."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisTable(Table):
    """A table with the analysis that it `shows`."""

    shows: Shown


def table_of(shown: Shown) -> AnalysisTable:
    """Return an analysis as it is rendered."""
    has_curves = bool(shown.rows) and isinstance(shown.analysis, Curves)
    return AnalysisTable(
        shows=shown,
        name=shown.name,
        kind=shown.kind,
        title=shown.title,
        status=shown.status,
        problem=shown.problem,
        header=shown.header,
        rows=shown.rows,
        notes=shown.notes,
        basis=basis_of(shown) if shown.problem is None else "",
        marking=marking_of(shown),
        grid=grid_of(shown) if shown.rows else None,
        summary=numbers_at_risk(shown) if has_curves else None,
        figures=_figures(shown) if shown.rows else (),
        labels=_labels(shown, short=False),
        short_labels=_labels(shown, short=True),
        parts=[
            Table(
                name=part.name,
                title=part.title,
                header=part.header,
                rows=part.rows,
                grid=grid_of_part(shown, part),
            )
            for part in shown.parts
        ],
        details={
            "rows_used": shown.rows_used,
            "left_out": shown.left_out,
            "logrank": None if shown.logrank is None else asdict(shown.logrank),
            "stratified_logrank": shown.stratified_logrank and asdict(shown.stratified_logrank),
            "pulls": [{"member": member, "bound": bound} for member, bound in shown.pulls.items()],
            "released": shown.is_released,
        },
    )


def _labels(shown: Shown, *, short: bool) -> dict[str, str]:
    if not isinstance(shown.analysis, Regression) or shown.plan is None:
        return {}
    return term_labels([term.name for term in shown.analysis.terms], shown.plan.variables, short=short)


def _figures(shown: Shown) -> tuple[Figure, ...]:
    if isinstance(shown.analysis, Curves):
        return (_survival(shown, shown.analysis),)
    return (
        (_forest(shown, shown.analysis),)
        if isinstance(shown.analysis, Regression) and shown.analysis.slopes
        else ()
    )


def _survival(shown: Shown, analysis: Curves) -> LineChart:
    """Return each group's curve in its pointwise interval; it joins the estimates at the bins' ends.

    A step at a bin's end would overstate survival all through a long bin.
    """
    curves = [
        _curve(group if analysis.by is None else f"{analysis.by} = {group}", rows)
        for group, rows in by_group(shown).items()
    ]
    return LineChart(
        title=shown.title,
        x_title=analysis.time,
        y_title="survival",
        curves=curves,
        caption=_ON_CURVES,
        of_shares=True,
    )


def _curve(label: str, rows: Sequence[Mapping[str, Any]]) -> Curve:
    """Return a curve from time 0 on; a survival of 0 or 1 has no interval, and stands for its ends."""
    known = [row for row in rows if row["survival"] is not None and row["at_risk"]]
    values = (
        (1.0, *(row["survival"] if row[name] is None else row[name] for row in known))
        for name in ("survival", "lower", "upper")
    )
    return Curve(label, (0.0, *(row["time"] for row in known)), *values)


def _forest(shown: Shown, fit: Regression) -> ForestPlot:
    """Return the terms but the intercept with their intervals: ratios, or a linear model's coefficients."""
    ratio = RATIOS.get(fit.family)
    names = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    rows = shown.records()[fit.has_intercept :]
    return ForestPlot(
        title=f"Forest plot of {shown.name}",
        x_title=ratio or "coefficient",
        estimates=[Estimate(row["term"], *(row[name] for name in names)) for row in rows],
        caption=_ON_ESTIMATES,
        of_ratios=ratio is not None,
    )
