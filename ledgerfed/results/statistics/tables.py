"""Turns the result of an analysis, exact or released, into the `Table` that is rendered, with its figures.

This is the last step before the command line, REST, the dashboard and the report. It computes no statistic,
and reads only the result that it is given, so the figures of a release show nothing that its rows do not.

Each kind of analysis has its own grid and figures (`kinds/`). Sites that consent to be named also get forest
plots of their own estimates.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass

from ledgerfed.display.wording import join
from ledgerfed.results.statistics.kinds.table import kind_of, labels_of
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.site_plots import site_forests, site_grid
from ledgerfed.results.statistics.text import grid_of_columns, marking_of, plain_columns
from ledgerfed.results.value import Figure, Grid, Table


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisTable(Table):
    """A table that keeps the result from which it was made.

    Attributes:
        shows: that result.
    """

    shows: AnalysisResult


def table_of(result: AnalysisResult) -> AnalysisTable:
    """Return a result as it is rendered; one without rows has no grid and no figure."""
    headline: Sequence[str] = []
    summary: Grid | None = None
    figures: tuple[Figure, ...] = ()
    parts: list[Table] = []
    if result.analysis is not None and result.rows:
        analysis, kind = result.analysis, kind_of(result.analysis)
        figures = (*kind.figures(result, analysis), *site_forests(result))
        if kind.headline is not None:
            headline = kind.headline(result)
        if kind.summary is not None:
            summary = kind.summary(result)
        if kind.excerpts is not None:
            parts += kind.excerpts(result)
    for part in result.parts:
        grid = _grid_of_part(result, part)
        parts.append(Table(name=part.name, title=part.title, header=part.header, rows=part.rows, grid=grid))

    logrank, stratified = result.logrank, result.stratified_logrank
    return AnalysisTable(
        shows=result,
        name=result.name,
        heading=_heading_of(result),
        kind=result.kind,
        title=result.title,
        status=result.status,
        problem=result.problem,
        header=result.header,
        rows=result.rows,
        notes=result.notes,
        headline=headline,
        basis=basis_of(result) if result.problem is None else "",
        marking=marking_of(result),
        grid=grid_of(result) if result.rows else None,
        summary=summary,
        figures=figures,
        labels=labels_of(result),
        short_labels=labels_of(result, short=True),
        parts=parts,
        details={
            "rows_used": result.rows_used,
            "left_out": result.left_out,
            "logrank": None if logrank is None else asdict(logrank),
            "stratified_logrank": None if stratified is None else asdict(stratified),
            "pulls": [{"member": member, "bound": bound} for member, bound in result.pulls.items()],
            "released": result.is_released,
        },
    )


def _heading_of(result: AnalysisResult) -> str:
    """Return an analysis in words if it is only named after its kind, such as "cox"; else nothing."""
    if result.analysis is None or result.name != result.kind:
        return ""
    heading = kind_of(result.analysis).heading
    return "" if heading is None else heading(result, result.analysis)


def grid_of(result: AnalysisResult) -> Grid:
    """Return the readable table of an analysis that has rows."""
    if result.analysis is None:  # a plug-in's totals
        return Grid(result.header, tuple(tuple(map(str, row)) for row in result.rows))
    return kind_of(result.analysis).grid(result, result.analysis)


def _grid_of_part(result: AnalysisResult, part: Part) -> Grid:
    """Return the readable form of a further table: of the named sites, of the kind's own, or a plain one."""
    grid = site_grid(result, part)
    if grid is None and result.analysis is not None:
        grid_of_kind = kind_of(result.analysis).part_grid
        if grid_of_kind is not None:
            grid = grid_of_kind(result, result.analysis, part)
    return grid or grid_of_columns(part, plain_columns(part.header))


def basis_of(result: AnalysisResult) -> str:
    """Return on how many rows and events a result rests, and its log-rank test; empty for plain totals."""
    if result.analysis is None or result.rows_used is None:
        return ""
    kind = kind_of(result.analysis)
    words = f"{result.rows_used:,} rows"
    if result.is_released:
        words = f"About {words}"

    patients = result.table.get("patients") or result.rows_used
    are_repeated = patients < result.rows_used and kind.clusters_patients
    if are_repeated:
        words += f" of {patients:,} patients"

    members = result.table.get("members")
    if result.sites is not None and members is not None:
        words += f" from {members} of {result.sites} sites"

    events = result.table.get("events")
    if isinstance(events, list):  # curves count them by group and time bin
        events = sum(map(sum, events))
    if events is not None and kind.has_events(result.analysis):
        # Events after a curve's last bin are not in the table.
        at_least = "at least " if any(result.table.get("beyond", ())) else ""
        noun = "patients with an event" if are_repeated else "events"
        words += f", {at_least}{events:,} {noun}"
        # A total that is rounded by itself would narrow the ranges of the groups' counts.
        has_curves_by_group = len(result.table.get("edges", ())) > 1
        if result.is_released and has_curves_by_group:
            words += " (a sum of the groups' rounded counts)"
    words += "."
    return join(" ", [words, *(kind.describe_tests(result, result.analysis) if kind.describe_tests else ())])
