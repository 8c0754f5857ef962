"""The result of one analysis, which all that shows or releases it reads."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from ledgerfed.protocol.statistics.analysis_plan import Analysis, AnalysisPlan
from ledgerfed.results.statistics.curves import LogRank
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.words import Row

NEAR: Final = 7
"""Two analyses get a warning if their numbers of rows differ by 1 to so many: subtracting one result from the
other can show these few patients."""


@dataclass(frozen=True, slots=True)
class AnalysisResult:
    """The result of one analysis, exact or released.

    Attributes:
        name: the analysis's name in the plan.
        kind: its kind, such as "describe" or "cox".
        status: RUNNING, "done", "rough" for a fit that has not fully converged, or why it has no result.
        header: the names of the columns.
        rows: a cell for each column; None where there is no figure.
        notes: remarks for the reader, such as on rows left out, merged cells and large pulls.
        problem: why it has no result, with the remedy; None if it has one or is running.
        table: the certified table, less any empty groups. A release has only the figures that it shows.
        title: the analysis in words.
        analysis: the analysis; None for a result that is of no analysis plan, such as a plug-in's totals.
        logrank: the log-rank test of curves, if there is one.
        pulls: by member's name, a bound on how far a coefficient would move without that member, in standard
            errors; as far as they are known here.
        unexplained: the largest total of all members' pulls on a coefficient, if all are known. True ones add
            up to 0.
        plan: the plan, without the levels of any empty groups; None where `analysis` is.
        neighbours: the analyses whose patients are 1 to NEAR more or fewer; a release names none.
        is_released: whether it is redacted and rounded, as for readers outside the study.
        is_for_members: whether it is so, and yet not for others: output checking has not held it back.
        stratified_logrank: the log-rank test that is stratified by member, if there is one.
        parts: further tables, such as the flow of patients or the median survival.
        all_bins: the rows of every time bin, if curves have only those of the asked times as `rows`.
        sites: how many sites the study has; None before protocol version 9.
        references: a regression's reference level of each categorical column; empty before version 9.
        consenting: by registry index, the names of the members that may be named beside their own estimates.
        inputs: if a certified model is validated, the number of rows by kind of risk, and by how well their
            predictors were read. A release has None for each number.
        doubts: in a validation on one site's table, the doubts about its predictors.
        own_doubts: doubts that come from a site's own rows; they are in no release.
    """

    name: str
    kind: str
    status: str
    header: tuple[str, ...]
    rows: tuple[Row, ...]
    notes: tuple[str, ...]
    problem: str | None
    table: Mapping[str, Any]
    title: str = ""
    analysis: Analysis | None = None
    logrank: LogRank | None = None
    pulls: Mapping[str, int] = field(default_factory=dict)
    unexplained: float | None = None
    plan: AnalysisPlan | None = None
    neighbours: tuple[str, ...] = ()
    is_released: bool = False
    is_for_members: bool = False
    stratified_logrank: LogRank | None = None
    parts: tuple[Part, ...] = ()
    all_bins: tuple[Row, ...] = ()
    sites: int | None = None
    references: Mapping[str, str] = field(default_factory=dict)
    consenting: Mapping[int, str] = field(default_factory=dict)
    inputs: Mapping[str, int | None] = field(default_factory=dict)
    doubts: tuple[str, ...] = ()
    own_doubts: tuple[str, ...] = ()

    def in_all_bins(self) -> AnalysisResult:
        """Return curves with a row for every bin, and not only for the asked times."""
        return replace(self, rows=self.all_bins or self.rows, all_bins=())

    @property
    def rows_used(self) -> int | None:
        """How many of the members' rows are behind the result; None while that is not known."""
        return self.table.get("rows")

    @property
    def left_out(self) -> int | None:
        """How many rows were left out as incomplete; None while that is not known."""
        return self.table.get("left_out")

    def part(self, name: str) -> Part | None:
        """Return one of its further tables, if it has it."""
        return next((part for part in self.parts if part.name == name), None)

    def records(self) -> list[dict[str, Any]]:
        """Return each row by the names of the header."""
        return [dict(zip(self.header, row, strict=True)) for row in self.rows]
