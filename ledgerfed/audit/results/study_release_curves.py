"""Computes survival curves and cumulative incidence again from rounded counts, for `study_release`.

Rules:
- a group's size and its cumulative counts go to the middle of steps that are wider than `min_cell`, and 0
  stays 0;
- a curve ends where fewer than two steps seem to be at risk, and has two decimals. A note says how far the
  rounding can move it. Before rules 9 it ends below `min_cell`, and has all digits;
- a curve with weights or a competing event has the estimate at the event that its rounded count names.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate, groupby
from math import ceil, exp
from typing import Any

import numpy as np

from ledgerfed.audit.results.study import Shown
from ledgerfed.audit.results.study_curves import estimate_of, on_adjusted
from ledgerfed.audit.results.study_incidence import estimate_name, free_of_event
from ledgerfed.audit.results.study_parts import Part
from ledgerfed.audit.results.study_release_counts import Count, Rule
from ledgerfed.audit.results.study_survival import AT_TIMES, MEDIANS
from ledgerfed.audit.results.study_words import Row
from ledgerfed.protocol.analysis_plan import Curves

_Records = Sequence[Mapping[str, Any]]


def released_curves(bare: Shown, exact: Shown, rule: Rule) -> Shown:
    """Return the curves of the groups that are large enough, computed from rounded counts."""
    curves, sizes, events, small, moves = [], [], [], [], []
    analysis = exact.analysis
    assert isinstance(analysis, Curves)
    is_rounded = rule.step > 1 and exact.plan is not None and exact.plan.rules is not None
    least = 2 * rule.step if is_rounded else rule.min_cell
    for place, (group, records) in enumerate(groupby(exact.records(), lambda row: row["group"])):
        own = [*records]
        by_events = exact.table["by_events"][place] if analysis.is_adjusted else None
        if (
            found_rows := [*_curve(analysis, own, rule, least, by_events)]
            if rule.count(own[0]["at_risk"])
            else []
        ):
            rows = [_with_two_decimals(row) if is_rounded else row for row, _ in found_rows]
            moves.append(
                f"{ceil(100 * max(move for _, move in found_rows) + 0.5) / 100:.2f}"
                + f" for {group}" * bool(analysis.by)
            )
            curves.append((exact.table["edges"][place][: len(rows) + 1], rows))
            sizes.append(rule.midpoint(own[0]["at_risk"]))
            events.append(rule.midpoint(sum(row["events"] for row in own)))
        else:
            small.append(group)
    table = {
        "rows": sum(sizes),
        "events": _unless_small(sum(events), rule) or None,
        "common": exact.table["common"],
        "edges": [edges for edges, _ in curves],
        "at_risk": [[row[2] for row in rows] for _, rows in curves],
        "beyond": [None] * len(curves),
    }
    rounded = (
        f"each group's size, and its events and censored up to each time, are rounded to the middle of steps "
        f"of {rule.step}, and {estimate_name(analysis)} follows from these. Counts below {rule.min_cell} are "
        f"redacted, and a curve ends where fewer{f' than {least}' * is_rounded} are at risk. "
        "Log-rank tests and medians are of the exact counts"
    )
    notes = [rounded] * (rule.step > 1)
    notes += [f"that rounding can move a curve by up to about {', '.join(moves)}"] * is_rounded
    notes += on_adjusted(analysis, exact.table, rule.count) if analysis.is_adjusted else ()
    notes += ["a group has too few rows for a curve, and so for a log-rank test"] * bool(small)
    rows = [row for _, own_rows in curves for row in own_rows]
    found = replace(bare, rows=tuple(rows), table=table, notes=tuple(notes))
    found = replace(found, parts=tuple(_parts_of_curves(found, exact, rule)))
    return (
        found if small else replace(found, logrank=exact.logrank, stratified_logrank=exact.stratified_logrank)
    )


def _parts_of_curves(found: Shown, exact: Shown, rule: Rule) -> Iterator[Part]:
    """Yield the estimates at times from the released curves, and the medians of groups with enough events."""
    at_times, medians = exact.part(AT_TIMES), exact.part(MEDIANS)
    if at_times is None:
        return
    curves = {group: [*own] for group, own in groupby(found.rows, lambda row: row[0])}
    rows: list[Row] = []
    for row in (row for row in at_times.records() if row["group"] in curves):
        estimates = [own[5:8] for own in curves[row["group"]] if own[1] == row["time"]] or [(None,) * 3]
        at_risk = _unless_small(rule.midpoint(row["at_risk"]), rule) or None
        rows.append((row["group"], row["time"], at_risk, *estimates[0]))
    yield at_times if rule.step == 1 else replace(at_times, rows=tuple(rows))
    if medians is None:
        return
    rows = []
    for row in (row for row in medians.records() if row["group"] in curves):
        events = _unless_small(rule.midpoint(row["events"]), rule)
        times = (row[key] and events and float(f"{row[key]:.3g}") for key in ("median", "lower", "upper"))
        rows.append((row["group"], rule.midpoint(row["rows"]), events, *times))
    yield medians if rule.step == 1 else replace(medians, rows=tuple(rows))


def _curve(
    analysis: Curves, records: _Records, rule: Rule, least: int, by_events: Sequence[Sequence[float]] | None
) -> Iterator[tuple[Row, float]]:
    """Yield each row, and how far the rounding can move its estimate, to first order."""
    size, survival, greenwood, name = rule.midpoint(records[0]["at_risk"]), 1.0, 0.0, estimate_name(analysis)
    died, left, competing = (
        [*map(rule.midpoint, accumulate((row.get(key, 0) for row in records), initial=0))]
        for key in ("events", "censored", "competing")
    )
    half, doubt, spared = rule.step / 2, 0.0, size
    for at, row in enumerate(records):
        if (at_risk := size - died[at] - left[at] - competing[at]) < max(1, least):
            return
        events, censored = min(at_risk, died[at + 1] - died[at]), left[at + 1] - left[at]
        survival *= 1 - events / at_risk
        greenwood += events / (at_risk * (at_risk - events)) if survival else 0.0
        doubt += half * (1 / at_risk - 1 / max(1, spared)) * (died[at] > 0)  # an event may be an earlier one
        spared = at_risk - events
        doubt += (2 * half + censored) * events / (at_risk * max(1, spared))
        move = (
            survival * (exp(doubt + half / max(1, spared)) - 1) * (died[at + 1] > 0)
            if survival
            else half / at_risk
        )
        estimate = estimate_of(analysis, survival, greenwood)
        if by_events is not None:
            (own, variance), *ends = (_after(by_events, max(0, died[at + 1] + by)) for by in (0, -half, half))
            estimate = estimate_of(analysis, *free_of_event(own, variance))
            move = max(abs(end - own) for end, _ in ends) * (died[at + 1] > 0)
        if rule.step == 1 or row[name] is None:
            estimate = row[name], row["lower"], row["upper"]
        counts = [
            _unless_small(count, rule) for count in (events, censored, competing[at + 1] - competing[at])
        ]
        yield (
            (
                row["group"],
                row["time"],
                at_risk,
                *counts[:2],
                *estimate,
                *counts[2:] * bool(analysis.competing),
            ),
            move,
        )


def _after(by_events: Sequence[Sequence[float]], events: float) -> tuple[float, float]:
    """Return the incidence and its variance after so many events; beyond the last, it goes on as before."""
    counts, incidences, variances = np.array([[0.0, 0.0, 0.0], *by_events]).T
    last = min(counts[-1], 3)
    slope = (incidences[-1] - np.interp(counts[-1] - last, counts, incidences)) / max(1, last)
    incidence = np.interp(events, counts, incidences) + slope * max(0, events - counts[-1])
    return min(1.0, float(incidence)), float(np.interp(events, counts, variances))


def _with_two_decimals(row: Row) -> Row:
    return *row[:5], *(None if share is None else round(float(share), 2) for share in row[5:8]), *row[8:]


def _unless_small(rounded: int, rule: Rule) -> Count:
    return None if 0 < rounded < rule.min_cell else rounded
