"""The further tables of an analysis, such as its medians or its heterogeneity, and its flow of patients.

A *further table* is a `Part`. It accompanies the main table of a result, which finds it by its name. The flow
of patients is the one that any kind of analysis can have: how many rows each of its filters removed, and how
many were incomplete. Patients who left the whole study come first. No later step counts them, since a filter
would show their levels; and their rows are not counted, since a patient can have several.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.protocol.statistics.analysis_plan import Analysis
from ledgerfed.results.statistics.words import Row, Table

FLOW: Final = "flow"
LEFT_STUDY: Final = "patients who left the whole study"
Counter = Callable[[int], int | None]
"""Gives a count as it is shown; None is redacted."""


@dataclass(frozen=True, slots=True)
class Part:
    """A further table of an analysis.

    Attributes:
        name: what code and JSON call it, such as FLOW.
        title: what it is, in words.
        header: the names of the columns.
        rows: a cell for each column; None where there is no figure.
    """

    name: str
    title: str
    header: tuple[str, ...]
    rows: tuple[Row, ...]

    def records(self) -> list[dict[str, Any]]:
        """Return each row by the names of the header."""
        return [dict(zip(self.header, row, strict=True)) for row in self.rows]


def exactly(count: int) -> int:
    """Return a count as members see it."""
    return count


def flow_of(analysis: Analysis, table: Table) -> Part:
    """Return how many rows remain after each filter, and then after the incomplete ones are left out."""
    steps = (*analysis.subset, "complete rows")
    removed_by_step = [*table.get("removed", ()), table["left_out"]]
    remaining = table["rows"] + sum(removed_by_step)
    rows: list[Row] = [("all rows", 0, remaining)]
    if "left_study" in table:
        rows = [(LEFT_STUDY, table["left_study"], None), ("all other rows", 0, remaining)]
    for step, removed in zip(steps, removed_by_step, strict=True):
        remaining -= removed
        rows.append((step, removed, remaining))
    return Part(FLOW, "Flow of patients", ("step", "removed", "remaining"), tuple(rows))


def flow_if_filtered(analysis: Analysis, table: Table) -> tuple[Part, ...]:
    """Return the table of how many rows each filter removed; none without filters, unless patients left."""
    return (flow_of(analysis, table),) if analysis.subset or "left_study" in table else ()
