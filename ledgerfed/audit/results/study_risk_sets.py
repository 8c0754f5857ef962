"""A group's risk sets at the finest times of its certified life table, from which a curve is released.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from fractions import Fraction
from typing import NamedTuple

from ledgerfed.audit.results.study_words import Table


class RiskSet(NamedTuple):
    """Those `at_risk` at a time, and their `events` and `competing` events; the last of a bin `ends_bin`."""

    at_risk: int
    events: int = 0
    competing: int = 0
    ends_bin: bool = False


_Span = tuple[float, float, RiskSet]
"""A risk set after the start and the end of its events' times."""


def risk_sets_of(table: Table, group: int) -> Iterator[RiskSet]:
    """Yield one for each time with an event, and one for the end of each bin."""
    if "steps" not in table:  # a plan with flags has only its bins
        for at_risk, events in zip(table["at_risk"][group], table["events"][group], strict=True):
            yield RiskSet(at_risk, events, ends_bin=True)
        return
    spans = deque(_read_blocks(table, group) if "blocks" in table else _read_steps(table, group))
    for edge, at_edge in zip(map(float, table["edges"][group][1:]), table["at_end"][group], strict=True):
        last = RiskSet(at_edge)
        while spans and spans[0][1] <= edge:
            start, _, risk_set = spans.popleft()
            if start == edge:
                last = risk_set
            else:
                yield risk_set
        yield last._replace(ends_bin=True)


def _read_blocks(table: Table, group: int) -> Iterator[_Span]:
    remaining = table["at_risk"][group][0]
    for start, end, is_tied, (censored, events, competing), *_ in table["blocks"][group]:
        if events or competing:
            at_risk = remaining if is_tied else remaining - censored // 2
            yield float(start), float(end), RiskSet(at_risk, events, competing)
        remaining -= censored + events + competing


def _read_steps(table: Table, group: int) -> Iterator[_Span]:
    """Solve each step of a Kaplan-Meier curve for its d events among n at risk.

    Survival falls by the share d / n, and Greenwood's sum rises by d / (n (n - d)).
    """
    survival_before, greenwood_before, events_left = Fraction(1), Fraction(0), sum(table["events"][group])
    for start, end, _, survival, greenwood in table["steps"][group]:
        if greenwood is None:  # nobody survives
            yield float(start), float(end), RiskSet(events_left, events_left)
            return
        hazard = 1 - Fraction(survival) / survival_before
        rise = Fraction(greenwood) - greenwood_before
        if not rise:  # only false totals take a curve beyond the digits of its figures
            return
        at_risk = hazard / (1 - hazard) / rise
        events = round(at_risk * hazard)
        # Half of a span's censored rows are at risk, so n can end in a half; that is rounded up.
        yield float(start), float(end), RiskSet(round(at_risk + Fraction(1, 4)), events)
        survival_before, greenwood_before = Fraction(survival), Fraction(greenwood)
        events_left -= events
