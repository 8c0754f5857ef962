"""What the benchmark of the robust rules found: lines, targets and tables."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

from rich.console import Console
from rich.table import Table

from benchmarks.aggregation.byzfl_process import INFEASIBLE
from ledgerfed.protocol.rule import Rule

FASTER_AT = (200, 100_000)
FASTER = 10.0
"""Exact Krum is to be so many times as fast as byzfl's, on a float64 array of that size."""
NOTES = f"""\
byzfl's geometric median makes 3 steps, ours up to 128.
byzfl's centered clipping makes one step from zero, its covariance filter one random power step a round.
{INFEASIBLE}: more seconds than the limit."""
WIDTH = 130

Seconds = float | str | None
"""Or why there are none: "infeasible", "fails"; None where nothing was asked."""


@dataclass(frozen=True, slots=True)
class Case:
    """A rule, and byzfl's name for it."""

    rule: Rule
    byzfl: str


@dataclass(frozen=True, slots=True)
class Line:
    """One rule at one size: seconds of every side, and their ratios."""

    rule: str
    n: int
    d: int
    hostile: int
    rounds: int
    exact: Seconds
    plain: Seconds
    byzfl: Seconds
    byzfl_float32: Seconds
    gate: Seconds
    exact_over_plain: float | None
    byzfl_over_exact: float | None
    byzfl_float32_over_exact: float | None

    def __str__(self) -> str:
        return (
            f"{self.rule}: exact {shown(self.exact)}, plain {shown(self.plain)}, byzfl {shown(self.byzfl)}, "
            f"float32 {shown(self.byzfl_float32)}"
        )


@dataclass(frozen=True, slots=True)
class Target:
    """What the project holds itself to, and what was measured; None where it was not."""

    what: str
    bound: str
    measured: float | None
    met: bool | None


def middle(column: Sequence[Seconds]) -> Seconds:
    """Return the median of the seconds, or why there are none."""
    numbers = [entry for entry in column if isinstance(entry, float)]
    return median(numbers) if numbers else column[0]


def ratio(above: Sequence[Seconds], below: Sequence[Seconds]) -> float | None:
    """Return the median ratio within a round, None where one side has no seconds."""
    ratios = [
        a / b for a, b in zip(above, below, strict=True) if isinstance(a, float) and isinstance(b, float)
    ]
    return median(ratios) if ratios else None


def targets(lines: Sequence[Line]) -> list[Target]:
    """Return what the project holds itself to beside what was measured."""
    n, d = FASTER_AT
    found = next((x.byzfl_over_exact for x in lines if (x.rule, x.n, x.d) == (Rule.KRUM, n, d)), None)
    met = None if found is None else found >= FASTER
    return [Target(f"byzfl over exact at {n} x {d}: {Rule.KRUM}", f">= {FASTER:g} x", found, met)]


def print_tables(lines: Sequence[Line], found: Sequence[Target], threads: int) -> None:
    """Print everything for a person."""
    console = Console(width=max(WIDTH, Console().width))
    for n, d in dict.fromkeys((line.n, line.d) for line in lines):
        here = [line for line in lines if (line.n, line.d) == (n, d)]
        console.print(
            _size_table(here, f"{n} updates of {d}, {n // 5} hostile, {threads} threads: CPU seconds")
        )
    console.print(NOTES, highlight=False)
    console.print(_target_table(found))


def _size_table(lines: Sequence[Line], title: str) -> Table:
    columns = ("exact", "plain", "byzfl", "byzfl\nfloat32", "gate")
    ratios = ("exact\n/ plain", "byzfl\n/ exact", "float32\n/ exact")
    table = Table(title=title, title_justify="left")
    table.add_column("rule", no_wrap=True)
    for name in (*columns, *ratios):
        table.add_column(name, justify="right")
    for line in lines:
        seconds = (line.exact, line.plain, line.byzfl, line.byzfl_float32, line.gate)
        factors = (line.exact_over_plain, line.byzfl_over_exact, line.byzfl_float32_over_exact)
        table.add_row(line.rule, *map(shown, seconds), *map(_factor, factors))
    return table


def _target_table(found: Sequence[Target]) -> Table:
    table = Table("held to", "bound", title="targets", title_justify="left")
    table.add_column("measured", justify="right")
    table.add_column("met")
    words = {None: "not measured", True: "yes", False: "no"}
    for target in found:
        measured = "" if target.measured is None else f"{target.measured:.2f}"
        table.add_row(target.what, target.bound, measured, words[target.met])
    return table


def shown(seconds: Seconds) -> str:
    """Return seconds with three digits, or the word that stands for them."""
    if isinstance(seconds, float):
        return f"{seconds:.3g}"
    return seconds or "-"


def _factor(value: float | None) -> str:
    return "-" if value is None else f"{value:.1f}" if value >= 10 else f"{value:.2f}"
