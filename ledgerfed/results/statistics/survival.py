"""The further tables of survival curves: the estimate at chosen times with the numbers at risk, and medians.

The first is read from the plan's time bins, each of which has its estimate in the certified table. A median
needs finer times, and is read from the table's `steps`. Each step has the start and the end of a span with
events, their number (1 if they are tied), and survival and Greenwood's sum after it.

A median's interval is that of Brookmeyer and Crowley: where the ends of the pointwise interval reach one
half. Times in the plan are in millionths.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.results.statistics.curves import estimate_of, interval_of
from ledgerfed.results.statistics.incidence import estimate_name
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.words import Row, Table, figure, group_names

AT_TIMES: Final = "at_times"
MEDIANS: Final = "medians"
_MOST_TIMES: Final = 6
"""If the plan asks for no times, at most so many round ones are shown."""
_MOST_POINTS: Final = 64
"""The events of one step are spread over at most so many points."""
_HALF: Final = 0.5
_TOLERANCE: Final = 1e-9
"""A survival this close to one half counts as one half, in spite of rounding errors."""


def parts(analysis: Curves, table: Table, plan: AnalysisPlan) -> tuple[Part, ...]:
    """Return the estimates at the asked times, or at a few round ones; and of survival, the medians."""
    groups = group_names(analysis.by, plan)
    times = analysis.times or _choose_round_times(analysis.edges, table)
    estimates = tuple(
        (group, time / MILLION, *_read_estimate(analysis, table, place, analysis.edges.index(time)))
        for place, group in enumerate(groups)
        for time in times
    )
    header = ("group", "time", "at_risk", estimate_name(analysis), "lower", "upper")
    if analysis.competing is not None:
        return (Part(AT_TIMES, "Cumulative incidence", header, estimates),)

    medians = tuple(
        (group, table["at_risk"][place][0], sum(table["events"][place]), *_find_median(table["steps"][place]))
        for place, group in enumerate(groups)
    )
    return (
        Part(AT_TIMES, "Survival", header, estimates),
        Part(MEDIANS, "Median survival", ("group", "rows", "events", "median", "lower", "upper"), medians),
    )


def _choose_round_times(edges: Sequence[int], table: Table) -> list[int]:
    """Return the multiples of the least round step that gives few times, all of them edges of bins.

    They end where nobody is followed any more. If no step gives any, that end is the one time.
    """
    last = edges[max(len(curve) for curve in table["survival"])]
    power = 1
    while True:
        for step in (power, 2 * power, 5 * power):
            times = range(step, last + 1, step)
            if last // step <= _MOST_TIMES and set(times) <= set(edges):
                return list(times) or [last]
        power *= 10


def _read_estimate(analysis: Curves, table: Table, place: int, edge: int) -> Row:
    """Return a group's number at risk at the edge with that position, and its estimate with the interval."""
    survival: float | None = 1.0
    greenwood: float | None = 0.0
    if edge == 0:
        steps = table["steps"][place]
        if steps and float(steps[0][1]) == 0:  # there are events at time 0
            survival, greenwood = map(figure, steps[0][3:])
        return table["at_risk"][place][0], *estimate_of(analysis, survival, greenwood)
    last_bin = min(edge, len(table["survival"][place])) - 1  # after the curve's end, its last estimate holds
    survival = figure(table["survival"][place][last_bin])
    greenwood = figure(table["greenwood"][place][last_bin])
    return table["at_end"][place][edge - 1], *estimate_of(analysis, survival, greenwood)


def _find_median(steps: Sequence[Sequence[str]]) -> Row:
    """Return the median and the ends of its interval; None for each that is not reached."""
    estimates, lower_ends, upper_ends = [], [], []
    for time, survival, greenwood in _spread_events(steps):
        estimates.append((time, survival))
        lower, upper = interval_of(survival, greenwood)
        if lower is not None and upper is not None:
            lower_ends.append((time, lower))
            upper_ends.append((time, upper))
    return _find_half(estimates), _find_half(lower_ends), _find_half(upper_ends)


def _spread_events(steps: Sequence[Sequence[str]]) -> Iterator[tuple[float, float, float | None]]:
    """Yield time, survival and Greenwood's sum after each event; those within a step are spread evenly."""
    survival_before, greenwood_before = 1.0, 0.0
    for step in steps:
        start, end, events, survival_after = map(float, step[:4])
        greenwood_after = figure(step[4])
        points = min(int(events), _MOST_POINTS)
        for k in range(1, points + 1):
            time = start + (end - start) * k / (points + 1)
            survival = survival_before + (survival_after - survival_before) * k / points
            greenwood = None
            if greenwood_after is not None:
                greenwood = greenwood_before + (greenwood_after - greenwood_before) * k / points
            yield time, survival, greenwood
        survival_before, greenwood_before = survival_after, greenwood_after or 0.0


def _find_half(curve: Sequence[tuple[float, float]]) -> float | None:
    """Return the first time at one half or below; if the curve stays at one half, the middle of that."""
    for (time, share), (next_time, _) in pairwise([*curve, *curve[-1:]]):
        if share <= _HALF + _TOLERANCE:
            stays_at_half = share >= _HALF - _TOLERANCE
            median = (time + next_time) / 2 if stays_at_half else time
            return float(f"{median:.6g}")
    return None
