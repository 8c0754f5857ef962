"""Survival at chosen times with the numbers at risk, and median survival.

A median's interval is that of Brookmeyer and Crowley: where the ends of the pointwise interval reach one
half.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count, pairwise
from typing import Final

from ledgerfed.audit.results.study_curves import estimate_of, interval_of
from ledgerfed.audit.results.study_incidence import estimate_name
from ledgerfed.audit.results.study_parts import Part
from ledgerfed.audit.results.study_words import Row, Table, figure, group_names
from ledgerfed.protocol.analysis_plan import MILLION, AnalysisPlan, Curves

AT_TIMES: Final = "at_times"
MEDIANS: Final = "medians"
_TICKS: Final = 6
_HALF: Final = 0.5
_ROUNDING: Final = 1e-9


def parts(analysis: Curves, table: Table, plan: AnalysisPlan) -> tuple[Part, ...]:
    """Return the estimates at the asked times, or at a few round ones; and of survival, the medians."""
    groups, times = group_names(analysis.by, plan), analysis.times or _round_times(analysis.edges, table)
    estimates = (
        (group, time / MILLION, *_at(analysis, table, place, analysis.edges.index(time)))
        for place, group in enumerate(groups)
        for time in times
    )
    medians = (
        (group, table["at_risk"][place][0], sum(table["events"][place]), *_median(table["steps"][place]))
        for place, group in enumerate(groups)
    )
    title = "Survival" if analysis.competing is None else "Cumulative incidence"
    header = ("group", "time", "at_risk", estimate_name(analysis), "lower", "upper")
    at_times = Part(AT_TIMES, title, header, tuple(estimates))
    if analysis.competing is not None:
        return (at_times,)
    return at_times, Part(
        MEDIANS, "Median survival", ("group", "rows", "events", "median", "lower", "upper"), tuple(medians)
    )


def _round_times(edges: Sequence[int], table: Table) -> list[int]:
    """Return a few multiples of a round step that are edges, as far as anybody is followed."""
    last = edges[max(map(len, table["survival"]))]
    steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
    ticks = (range(step, last + 1, step) for step in steps if last // step <= _TICKS)
    return [*next(own for own in ticks if {*own} <= {*edges})] or [last]


def _at(analysis: Curves, table: Table, place: int, edge: int) -> Row:
    """Return those at risk at an edge, and survival with its interval, carried on after the last row."""
    if not edge:
        first = [step for step in table["steps"][place][:1] if not float(step[1])]
        survival, greenwood = map(figure, first[0][3:]) if first else (1.0, 0.0)
        return table["at_risk"][place][0], *estimate_of(analysis, survival, greenwood)
    last = min(edge, len(table["survival"][place])) - 1
    survival, greenwood = (figure(table[key][place][last]) for key in ("survival", "greenwood"))
    return table["at_end"][place][edge - 1], *estimate_of(analysis, survival, greenwood)


def _median(steps: Sequence[Sequence[str]]) -> Row:
    points = [(time, (share, *interval_of(share, spread))) for time, share, spread in _points(steps)]
    curves = ([(time, share) for time, own in points if (share := own[k]) is not None] for k in range(3))
    return tuple(map(_crossing, curves))


def _points(steps: Sequence[Sequence[str]]) -> Iterator[tuple[float, float, float | None]]:
    """Yield time, survival and Greenwood's sum after each event; those within a cell are spread evenly."""
    before, spread_before = 1.0, 0.0
    for step in steps:
        (start, end, events, survival), greenwood = map(float, step[:4]), figure(step[4])
        parts = min(int(events), 64)
        for k in range(1, parts + 1):
            spread = None if greenwood is None else spread_before + (greenwood - spread_before) * k / parts
            yield start + (end - start) * k / (parts + 1), before + (survival - before) * k / parts, spread
        before, spread_before = survival, greenwood or 0.0


def _crossing(curve: Sequence[tuple[float, float]]) -> float | None:
    """Return the first time at one half or below; if the curve stays at one half, the middle of that."""
    for (time, share), (later, _) in pairwise([*curve, *curve[-1:]]):
        if share <= _HALF + _ROUNDING:
            return float(f"{(time + later) / 2 if share >= _HALF - _ROUNDING else time:.6g}")
    return None
