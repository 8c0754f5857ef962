"""The further tables of an analysis, such as its medians or its heterogeneity, and its flow of patients.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.audit.results.study_words import Row, Table
from ledgerfed.protocol.analysis_plan import Analysis

FLOW: Final = "flow"
Counter = Callable[[int], int | None]
"""Gives a count as it is shown; None is redacted."""


@dataclass(frozen=True, slots=True)
class Part:
    """`rows` under a `header`; the `name` says what they are."""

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
    """Return how many rows each filter removes, and then the want of a value."""
    return Part(FLOW, "Flow of patients", ("step", "removed", "remaining"), tuple(_steps(analysis, table)))


def _steps(analysis: Analysis, table: Table) -> Iterator[Row]:
    removed = [*table.get("removed", ()), table["left_out"]]
    remaining = table["rows"] + sum(removed)
    yield "all rows", 0, remaining
    for step, rows in zip((*analysis.subset, "complete rows"), removed, strict=True):
        remaining -= rows
        yield step, rows, remaining
