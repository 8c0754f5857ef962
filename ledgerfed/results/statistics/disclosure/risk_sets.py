"""Reads a group's risk sets from the certified table of survival curves, at the finest times that it has.

A released curve is estimated anew from rounded counts. This module gives the exact counts for that. The
certified table has for each group the `edges` of the time bins, and for each bin those `at_risk` at its
start, those still at risk `at_end`, and its `events`. Finer times come in one of three forms:

1. with weights or a competing event, `blocks` count the rows that end in each short span of time;
2. otherwise `steps` have only the Kaplan-Meier estimate after each span with events, which is solved for the
   counts;
3. a table from before version 8 of the protocol's rules has nothing finer than its bins.

Where the order of the rows within a span is unknown (they are not *tied*), half of its censored rows count as
at risk.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from fractions import Fraction
from typing import NamedTuple

from ledgerfed.results.statistics.words import Table


class RiskSet(NamedTuple):
    """The unweighted counts of one group at one time.

    Attributes:
        at_risk: the rows that are still followed.
        events: those of them that have the event.
        competing: those of them that have a competing event.
        ends_bin: whether it is the last risk set of its time bin.
    """

    at_risk: int
    events: int = 0
    competing: int = 0
    ends_bin: bool = False


class _Span(NamedTuple):
    """The `risk_set` of the events from `start` to `end`; the two are equal for events at a single time."""

    start: float
    end: float
    risk_set: RiskSet


def risk_sets_of(table: Table, group: int) -> Iterator[RiskSet]:
    """Yield a risk set for each span with an event, and one for the end of each bin; `group` is a place."""
    if "steps" not in table:  # form 3
        for at_risk, events in zip(table["at_risk"][group], table["events"][group], strict=True):
            yield RiskSet(at_risk, events, ends_bin=True)
        return

    spans = deque(_read_blocks(table, group) if "blocks" in table else _read_steps(table, group))
    bin_ends = map(float, table["edges"][group][1:])
    for bin_end, at_risk_at_end in zip(bin_ends, table["at_end"][group], strict=True):
        last_of_bin = RiskSet(at_risk_at_end)
        while spans and spans[0].end <= bin_end:
            span = spans.popleft()
            if span.start == bin_end:  # events at the very end belong to the bin's last risk set
                last_of_bin = span.risk_set
            else:
                yield span.risk_set
        yield last_of_bin._replace(ends_bin=True)


def _read_blocks(table: Table, group: int) -> Iterator[_Span]:
    """Yield the blocks that have an event of either kind (form 1); any weights in them are ignored."""
    remaining = table["at_risk"][group][0]
    for start, end, is_tied, (censored, events, competing), *_ in table["blocks"][group]:
        if events or competing:
            at_risk = remaining if is_tied else remaining - censored // 2
            yield _Span(float(start), float(end), RiskSet(at_risk, events, competing))
        remaining -= censored + events + competing


def _read_steps(table: Table, group: int) -> Iterator[_Span]:
    """Solve each step of a Kaplan-Meier curve for its d events among n at risk (form 2).

    Survival falls by the share d / n, and Greenwood's sum rises by d / (n (n - d)). The table has both as
    decimal texts, which fractions read without loss.
    """
    survival_before, greenwood_before = Fraction(1), Fraction(0)
    events_left = sum(table["events"][group])
    for start, end, _, survival, greenwood in table["steps"][group]:
        if greenwood is None:  # nobody survives, so all who are at risk have the event
            yield _Span(float(start), float(end), RiskSet(events_left, events_left))
            return
        hazard = 1 - Fraction(survival) / survival_before
        greenwood_rise = Fraction(greenwood) - greenwood_before
        if not greenwood_rise:  # only false totals take a curve beyond the digits of its figures
            return
        at_risk = hazard / (1 - hazard) / greenwood_rise
        events = round(at_risk * hazard)
        # Half of a span's censored rows are at risk, so n can end in a half; a quarter more rounds that up.
        yield _Span(float(start), float(end), RiskSet(round(at_risk + Fraction(1, 4)), events))
        survival_before, greenwood_before = Fraction(survival), Fraction(greenwood)
        events_left -= events
