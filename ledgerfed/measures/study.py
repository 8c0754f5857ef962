"""A study's certified tables, as the command line, Python, the API and the audit report all show them.

Rules:
- every figure follows from the certified table and the plan alone, so a node and a bundle show the same;
- an analysis has rows only if its result stands; if it failed, it has one line with value and remedy;
- names stay as users gave them. Whoever prints them makes them safe (`display.text`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any, Final

from ledgerfed.measures import study_curves, study_describe, study_fits
from ledgerfed.measures.study_curves import LogRank
from ledgerfed.measures.study_words import Row, problem_of
from ledgerfed.protocol.analysis_plan import Analysis, AnalysisPlan, Curves, Describe, read_plan
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.totals import progress_of

RUNNING: Final = "running"


@dataclass(frozen=True, slots=True)
class Shown:
    """The result of one `analysis`: `rows` under a `header`, with None where there is no figure.

    `notes` tell of rows left out, merged cells, binning and large pulls. `problem` is the line of a failed
    status. `table` is the certified one. `pulls` are the members' proved bounds in a fit, by name.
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

    @property
    def rows_used(self) -> int | None:
        """How many of the members' rows are behind the result; None while that is not known."""
        return self.table.get("rows")

    @property
    def left_out(self) -> int | None:
        """How many rows were left out as incomplete; None while that is not known."""
        return self.table.get("left_out")

    def records(self) -> list[dict[str, Any]]:
        """Return each row by the names of the header."""
        return [dict(zip(self.header, row, strict=True)) for row in self.rows]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {
            "name": self.name,
            "kind": self.kind,
            "title": self.title,
            "status": self.status,
            "problem": self.problem,
            "rows_used": self.rows_used,
            "left_out": self.left_out,
            "header": [*self.header],
            "rows": [*map(list, self.rows)],
            "logrank": None if self.logrank is None else asdict(self.logrank),
            "pulls": [{"member": member, "bound": bound} for member, bound in self.pulls.items()],
            "notes": [*self.notes],
        }


def shown_tables(config: FederationConfig, model: GlobalModel, names: Mapping[int, str]) -> tuple[Shown, ...]:
    """Return every analysis of the plan, as far as `model` has it; `names` are by registry index.

    Raises:
        InvalidValueError: the configuration has no analysis plan, or the model no totals.
    """
    plan = read_plan(config.basis)
    tables = progress_of(model).tables or [{"status": RUNNING}] * len(plan.analyses)
    return tuple(
        shown_table(analysis, table, plan, names)
        for analysis, table in zip(plan.analyses, tables, strict=True)
    )


def shown_table(
    analysis: Analysis, table: Mapping[str, Any], plan: AnalysisPlan, names: Mapping[int, str]
) -> Shown:
    """Return the certified table of one analysis of the plan."""
    title, header = _heading(analysis)
    empty = Shown(
        name=analysis.name,
        kind=analysis.kind,
        status=table["status"],
        header=header,
        rows=(),
        notes=(),
        problem=None if table["status"] == RUNNING else problem_of(analysis, table, plan),
        table=table,
        title=title,
        analysis=analysis,
    )
    if empty.status == RUNNING or empty.problem is not None:
        return empty
    if isinstance(analysis, Describe):
        rows = tuple(study_describe.rows(analysis, table, plan))
        return replace(empty, rows=rows, notes=tuple(study_describe.notes(analysis, table, plan)))
    if isinstance(analysis, Curves):
        return replace(
            empty,
            rows=tuple(study_curves.rows(analysis, table, plan)),
            notes=tuple(study_curves.notes(analysis, table, plan)),
            logrank=study_curves.log_rank(table),
        )
    pulls = study_fits.pulls(table, names)
    notes = tuple(study_fits.notes(table, pulls))
    return replace(empty, rows=tuple(study_fits.rows(analysis, table)), notes=notes, pulls=pulls)


def _heading(analysis: Analysis) -> tuple[str, tuple[str, ...]]:
    """Return an analysis in words, and the header of its rows."""
    if isinstance(analysis, Describe):
        return f"Table 1{_by(analysis.by)}", study_describe.HEADER
    if isinstance(analysis, Curves):
        title = f"Kaplan-Meier estimate of {analysis.time} until {analysis.event}{_by(analysis.by)}"
        return title, study_curves.HEADER
    return study_fits.title(analysis), study_fits.HEADER


def _by(column: str | None) -> str:
    return "" if column is None else f" by {column}"
