"""Makes the release of survival curves and cumulative incidence.

Rounding the counts of a life table is not enough, since the exact estimate gives them back: it falls by
events / at risk. So a released curve is estimated anew, from rounded counts.

Rules:
1. a group's size, and its events, competing events and censored rows up to each time, are rounded to the
   middle of steps, by default of 6 (`Rule.midpoint`). Counts, numbers at risk, estimates and intervals all
   follow from these (`rounded_estimates`). A note says how far the rounding can move a curve;
2. a curve ends where fewer than two steps seem to be at risk. Its last bin does not say how many were
   censored, which would give the few who are left;
3. an estimate has the decimals that its group's size supports, and at least two significant digits;
4. medians and log-rank tests are of the exact counts, with few digits. There is none that would give a
   redacted count back.

If the plan neither redacts nor rounds, a step is 1, and the figures are the exact ones.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import ROUND_CEILING, Context
from itertools import accumulate, groupby
from typing import Any, Final, cast

from ledgerfed.display.notes import routine
from ledgerfed.display.numbers import decimals_for_size, share_decimals
from ledgerfed.display.wording import Wording
from ledgerfed.protocol.statistics.analysis_plan import Curves
from ledgerfed.results.statistics.curves import (
    LogRank,
    estimate_of,
    note_adjustment,
    note_pooled_curves,
)
from ledgerfed.results.statistics.disclosure.counts import Count, Rule
from ledgerfed.results.statistics.disclosure.risk_sets import risk_sets_of
from ledgerfed.results.statistics.disclosure.rounded_estimates import RoundedEstimate, estimate_bins
from ledgerfed.results.statistics.empty_groups import note_absent_groups
from ledgerfed.results.statistics.incidence import estimate_name
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.survival import AT_TIMES, MEDIANS
from ledgerfed.results.statistics.words import Cell, Row

_Records = Sequence[Mapping[str, Any]]
"""A group's exact life table: a row for each time bin, by the names of the columns."""
_TIME, _AT_RISK, _EVENTS = 1, 2, 3
_ESTIMATE: Final = slice(5, 8)
"""Where a row of a life table has these figures; the estimate is followed by the ends of its interval."""
_NO_ESTIMATE: Final = (None, None, None)
_FEW_TIMES: Final = 3
"""With events at no more times than this, a log-rank test is that of a small cross table."""
_SMALL_MOVE: Final = 0.01
"""One percentage point, which hardly shows in a plot."""


@dataclass(frozen=True, slots=True)
class _Curve:
    """A group's released curve.

    Attributes:
        place: the group's position in the certified table.
        size: its rounded number of rows.
        events: its rounded number of events.
        rows: its life table.
        estimates: those of its first rows; none if nothing is rounded.
    """

    place: int
    size: int
    events: int
    rows: Sequence[Row]
    estimates: Sequence[RoundedEstimate] = ()


def release_curves(
    bare: AnalysisResult, exact: AnalysisResult, analysis: Curves, rule: Rule
) -> AnalysisResult:
    """Return `bare`, a result without figures, with the curves of the groups that are large enough."""
    records_by_group = {
        group: list(records) for group, records in groupby(exact.records(), lambda record: record["group"])
    }
    curves: dict[str, _Curve] = {}
    for place, (group, records) in enumerate(records_by_group.items()):
        curve = _release_curve(analysis, exact, place, records, rule)
        if curve.rows:
            curves[group] = curve

    # Of the certified table's keys, a release has those that its text and its figures read.
    table = {
        "rows": sum(curve.size for curve in curves.values()),
        "events": _redact_if_small(sum(curve.events for curve in curves.values()), rule) or None,
        "common": exact.table["common"],
        "edges": [exact.table["edges"][curve.place][: len(curve.rows) + 1] for curve in curves.values()],
        "at_risk": [[row[_AT_RISK] for row in curve.rows] for curve in curves.values()],
        "beyond": [None] * len(curves),
    }
    notes = list(_note_rounding(analysis, curves, rule))
    if analysis.is_adjusted:
        notes += note_adjustment(analysis, exact.table, rule.count)
    notes += note_absent_groups(analysis, exact.table, records_by_group.keys() - curves.keys())

    logrank = stratified = None
    if len(curves) < len(records_by_group):
        notes.append("a group has too few rows for a curve, and so for a log-rank test")
    elif not _test_shows_redacted_count(list(records_by_group.values()), rule):
        logrank, stratified = _round_test(exact.logrank, rule), _round_test(exact.stratified_logrank, rule)
    elif len(records_by_group) > 1 and analysis.has_tests:  # else there was no test to redact
        notes.append("the log-rank test is redacted, because it would give a redacted count back")
    notes += note_pooled_curves(analysis, exact.table, logrank, stratified)
    return replace(
        bare,
        rows=tuple(row for curve in curves.values() for row in curve.rows),
        table=table,
        notes=tuple(notes),
        parts=tuple(_release_parts(curves, exact, rule)),
        logrank=logrank,
        stratified_logrank=stratified,
    )


def _release_curve(
    analysis: Curves, exact: AnalysisResult, place: int, records: _Records, rule: Rule
) -> _Curve:
    """Return the curve of the group at that `place`; it has no rows if the group is too small."""
    size = records[0]["at_risk"]
    events = sum(record["events"] for record in records)
    if rule.step == 1:
        return _Curve(
            place, size, events, [tuple(record.values()) for record in records if record["at_risk"]]
        )
    weighted = exact.table["by_events"][place] if analysis.is_weighted else None
    estimates = estimate_bins(size, list(risk_sets_of(exact.table, place)), rule, weighted)
    rows = list(_round_life_table(analysis, records, estimates, rule))
    return _Curve(place, rule.midpoint(size), rule.midpoint(events), rows, estimates)


def _round_life_table(
    analysis: Curves, records: _Records, estimates: Sequence[RoundedEstimate], rule: Rule
) -> Iterator[Row]:
    """Yield a group's rows, whose counts are differences of rounded cumulative counts (rules 1, 2)."""
    size = at_risk = rule.midpoint(records[0]["at_risk"])
    cumulative_counts = []
    for name in ("events", "censored", "competing"):
        exact_so_far = accumulate((record.get(name, 0) for record in records), initial=0)
        cumulative_counts.append([rule.midpoint(count) for count in exact_so_far])

    for bin_index, record in enumerate(records):
        if at_risk < rule.fewest_at_risk:
            return
        leaving = [min(at_risk, so_far[bin_index + 1] - so_far[bin_index]) for so_far in cumulative_counts]
        events, censored, competing = (_redact_if_small(count, rule) for count in leaving)
        remaining = at_risk - sum(leaving)
        if remaining < rule.fewest_at_risk:
            censored = None

        shares: Row = _NO_ESTIMATE
        if bin_index < len(estimates) and record[estimate_name(analysis)] is not None:
            estimate = estimates[bin_index]
            shares = estimate_of(analysis, estimate.survival, estimate.greenwood)
            if None not in shares:
                shares = shares[0], *estimate.widen(*cast("tuple[float, float, float]", shares))
            shares = _round_shares(shares, size)
        row = record["group"], record["time"], at_risk, events, censored, *shares
        yield (*row, competing) if analysis.competing else row
        at_risk = remaining


def _redact_if_small(rounded: int, rule: Rule) -> Count:
    return None if 0 < rounded < rule.min_cell else rounded


def _round_shares(shares: Sequence[Any], size: int) -> Row:
    """Return an estimate and its interval with the decimals for a group of that size (rule 3)."""
    decimals = decimals_for_size(size)
    # The first rounding keeps a float's last bits, which the exact times set, from deciding a tie.
    return tuple(
        None if share is None else round(round(share, 12), share_decimals(share, decimals))
        for share in shares
    )


def _release_parts(curves: Mapping[str, _Curve], exact: AnalysisResult, rule: Rule) -> Iterator[Part]:
    """Yield the estimates at asked times and the medians, of the groups that have a released curve."""
    for name in (AT_TIMES, MEDIANS):
        part = exact.part(name)
        if part is None:
            continue
        if rule.step == 1:
            yield part
            continue
        records = [record for record in part.records() if record["group"] in curves]
        if name == AT_TIMES:
            rows = [_release_at_time(record, curves[record["group"]]) for record in records]
        else:
            rows = [_release_median(record, curves[record["group"]], rule) for record in records]
        yield replace(part, rows=tuple(rows))


def _release_at_time(record: Mapping[str, Any], curve: _Curve) -> Row:
    """Return the number at risk and the estimate at an asked time, as the released curve has them."""
    group, time = record["group"], record["time"]
    if time == 0:  # the first bin's estimate holds at its start only if it has no event
        first_bin = curve.rows[0]
        shares = first_bin[_ESTIMATE] if first_bin[_EVENTS] == 0 else _NO_ESTIMATE
        return group, time, curve.size, *shares
    for row, estimate in zip(curve.rows, curve.estimates, strict=False):
        if row[_TIME] == time:
            return group, time, estimate.at_risk, *row[_ESTIMATE]
    return group, time, None, *_NO_ESTIMATE  # the curve has ended before


def _release_median(record: Mapping[str, Any], curve: _Curve, rule: Rule) -> Row:
    """Return a median and its interval with three digits, unless the group's events are redacted (rule 4)."""
    if rule.hides(record["events"]):
        return record["group"], curve.size, None, *_NO_ESTIMATE
    times = [record[key] for key in ("median", "lower", "upper")]
    rounded = [None if time is None else float(f"{time:.3g}") for time in times]
    return record["group"], curve.size, curve.events, *rounded


def _test_shows_redacted_count(groups: Sequence[_Records], rule: Rule) -> bool:
    """Return whether the log-rank statistic could be solved for a redacted count (rule 4).

    That is taken to be so if a group's total of events is redacted. With events at few times, it is also so
    if a group's events up to any time are, or its rows without an event.
    """
    event_times = {record["time"] for records in groups for record in records if record["events"]}
    for records in groups:
        events_so_far = list(accumulate(record["events"] for record in records))
        counts = [events_so_far[-1]]
        if len(event_times) <= _FEW_TIMES:
            without_event = records[0]["at_risk"] - events_so_far[-1]
            counts = [*events_so_far, without_event]
        if any(rule.hides(count) for count in counts):
            return True
    return False


def _round_test(test: LogRank | None, rule: Rule) -> LogRank | None:
    if test is None or rule.step == 1:
        return test
    return replace(test, statistic=round(test.statistic, 2), pvalue=float(f"{test.pvalue:.3g}"))


def _note_rounding(analysis: Curves, curves: Mapping[str, _Curve], rule: Rule) -> Iterator[str]:
    """Yield how the counts were rounded, and how far that can have moved a curve from the exact one."""
    if rule.step == 1:
        return
    redacts_first_step = rule.hides(1)
    method = (
        f"each group's size, and its events and censored up to each time, are each given as the middle of a "
        f"range of {rule.step} counts, and {estimate_name(analysis)} follows from these. "
    )
    method += f"Counts of 1 to {rule.step} are redacted, and a curve" if redacts_first_step else "A curve"
    method += f" ends where fewer than {rule.fewest_at_risk} seem to be at risk"
    if analysis.has_tests:
        method += ". Log-rank tests and medians are of unrounded counts in short bins"
    yield routine(method)

    ends_of_small_moves, largest_moves, largest_early_moves = [], [], []
    for group, curve in curves.items():
        for_group = f" for {group}" if analysis.by else ""
        if (time := _find_end_of_small_moves(curve)) is not None:
            ends_of_small_moves.append(f"{time:g}{for_group}")
        largest_moves.append(_format_largest_move(curve, share_at_risk=0) + for_group)
        largest_early_moves.append(_format_largest_move(curve, share_at_risk=0.5) + for_group)

    if ends_of_small_moves and not analysis.is_weighted:  # a weighted curve's depend on unrounded weights
        yield routine(
            f"rounding changes an estimate by less than {_SMALL_MOVE} up to time "
            f"{', '.join(ends_of_small_moves)}; larger changes come only later, when fewer are at risk"
        )
    how_far = f"by up to about {', '.join(largest_moves)}"
    if largest_early_moves != largest_moves:
        how_far += f"; while half of a group is shown at risk, by {', '.join(largest_early_moves)}"
    yield Wording(
        f"that rounding can move a curve {how_far}",
        f"counts are rounded, which the intervals allow for; that can move a curve {how_far}",
    )
    if analysis.is_weighted and redacts_first_step:
        yield "a weighted estimate is redacted until its group has enough events to be shown"


def _find_end_of_small_moves(curve: _Curve) -> Cell:
    """Return the last time up to which rounding hardly moves a curve; None if it always or never does."""
    end: Cell = None
    for row, estimate in zip(curve.rows, curve.estimates, strict=False):
        if estimate.move + _half_last_decimal(curve) >= _SMALL_MOVE:
            return end
        if estimate.move:
            end = row[_TIME]
    return None


def _format_largest_move(curve: _Curve, share_at_risk: float) -> str:
    """Return the largest move while this share of the group is at risk, rounded up to one digit."""
    moves = [estimate.move for estimate in curve.estimates if estimate.at_risk >= share_at_risk * curve.size]
    largest = min(1.0, max(moves, default=0) + _half_last_decimal(curve))
    one_digit = Context(prec=1, rounding=ROUND_CEILING).create_decimal(f"{largest:.6g}")
    return f"{one_digit:f}"


def _half_last_decimal(curve: _Curve) -> float:
    """Return how far cutting an estimate's decimals can move it (rule 3)."""
    return float(0.5 / 10 ** decimals_for_size(curve.size))
