"""Finds the cases whose logs are shorter than the model needs (`risk.model.needed_history`).

Rules:
- a modality's rows are needed from the start of its window, or from the unit's entry if that is later;
- they are too few if they begin after that (`modalities.beginnings`), unless they hold the newest values that
  the model takes;
- where another modality reaches back so far, a late first row may be a late first measurement. It then counts
  only if the rows are too dense for that;
- a stated entry tells a cut log from a young unit. Without one, a log that is shorter than a window gets a
  doubt if its times are numbers and do not begin at 0, and a note if they are dates. A model that needs all
  rows gives the same doubt;
- a hazard that depends on the time since entry takes the first row for an entry that is not stated. So there
  any log of numbers that does not begin at 0 gets a doubt, and one of dates a note if it is hardly longer
  than the window;
- a list of codes does not show where it begins, and a modality without any row is missing.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.beginnings import Beginnings
from ledgerfed.data.modalities.clocks import require_same_clock, time_text
from ledgerfed.data.modalities.durations import clock_of, parse_duration
from ledgerfed.data.modalities.encode import encode
from ledgerfed.data.modalities.encoder import Cases, Clock, Flags, ModalityTable
from ledgerfed.data.modalities.entry import ENTRY
from ledgerfed.data.modalities.labels import counted
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import decisive
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.data import Tables
from ledgerfed.tasks.risk.model.event_tables import timelines
from ledgerfed.tasks.risk.model.needed_history import Need, needs_of

if TYPE_CHECKING:
    import pandas as pd

UNKNOWN: Final = -np.inf
"""The entry of a unit whose log may have been cut."""
HARDLY: Final = 1.25
"""A log of up to so many windows may have been cut to the window."""


@dataclass(frozen=True, slots=True, eq=False)
class _Log:
    """A modality's rows beside the model's `need`, whose window `opens` [n] then; `step` as in `is_after`."""

    need: Need
    table: ModalityTable
    rows: Beginnings
    opens: Floats
    step: float


def with_short_histories(frame: pd.DataFrame, basis: RiskBasis, tables: Tables, cases: Cases) -> pd.DataFrame:
    """Return the predictions of the cases, with what a short log lacks at the start of its `doubts`.

    That is such as "sensors: the rows begin at 141, but the model needs the rows of the last 60 units of ds".
    """
    if cases.entry is None:
        return frame
    said: list[dict[str, list[str]]] = [defaultdict(list) for _ in range(len(cases))]
    logs = _logs(basis, tables, cases)
    for log, short in _short(basis, logs, cases, cases.entry):
        shown = cache(lambda time, table=log.table: time_text(time, table))
        for case in np.flatnonzero(short):
            entry = f" (entry at {shown(cases.entry[case])})" if cases.entry[case] > log.opens[case] else ""
            entry = f" (no {ENTRY!r} says that the unit is new)" if cases.entry[case] == UNKNOWN else entry
            text = f"the rows begin at {shown(log.rows.first[case])}{entry}, but the model needs"
            said[case][f"{text} {log.need.words}"].append(log.need.modality)
    if basis.knots and logs:
        first = np.fmin.reduce([log.rows.first for log in logs])
        for case in np.flatnonzero((cases.entry == UNKNOWN) & _begin_after(logs, lambda _: 0 * first)):
            text = f"the first row, at {time_text(first[case], logs[0].table)}, is taken for the entry"
            said[case] = said[case] or {f"{text}; give the column {ENTRY!r}": [o.need.modality for o in logs]}
    texts = ([f"{', '.join(names)}: {text}" for text, names in own.items()] for own in said)
    both = zip(texts, frame["doubts"], strict=True)
    return frame.assign(doubts=["; ".join(filter(None, (*own, others))) for own, others in both])


def taken_for_young(basis: RiskBasis, tables: Tables, cases: Cases) -> Iterator[str]:
    """Yield a note on the cases without a stated entry whose logs are shorter than a window."""
    unstated = np.ones(len(cases), np.bool_) if cases.entry is None else np.isnan(cases.entry)
    if not unstated.any() or not any(need.window for need in needs_of(basis)):
        return
    logs = _logs(basis, tables, cases)
    for log, short in _short(basis, logs, cases, np.where(unstated, UNKNOWN, np.nan)):
        if short.any():
            yield decisive(
                f"{counted(int(short.sum()), 'case')}, such as {cases.units[short.argmax()]!r}: the "
                f"model needs {log.need.words} of {log.need.modality!r}, and these begin later, so the "
                "units are taken for new ones; send the older rows, or give the cases the column "
                f"{ENTRY!r}",
                "short histories",
            )
            return
    is_cut = _begin_after(logs, lambda log: log.rows.until - HARDLY * (log.rows.until - log.opens))
    if basis.knots and (short := unstated & is_cut).any():
        yield decisive(
            f"{counted(int(short.sum()), 'case')}, such as {cases.units[short.argmax()]!r}: the rows are "
            f"hardly more than the model needs, and the first is taken for the entry; give {ENTRY!r}",
            "short histories",
        )


def _begin_after(logs: Sequence[_Log], start: Callable[[_Log], Floats]) -> Flags:
    """Return the cases [n] that have rows, and in no log any from about its `start` [n]."""
    has_rows = np.array([~np.isnan(log.rows.first) for log in logs])
    is_late = np.array([log.rows.is_after(start(log), log.step) for log in logs])
    return np.asarray(has_rows.any(0) & (is_late | ~has_rows).all(0))


def _logs(basis: RiskBasis, tables: Tables, cases: Cases) -> list[_Log]:
    found, dated = [], timelines(basis.encodings, tables)
    for need in (need for need in needs_of(basis) if need.variables and need.modality in tables):
        if (clock := dated[need.modality].clock) is Clock.NONE:
            continue
        table = tables[need.modality]
        require_same_clock(table, table.origin, cases, "the cases")
        delay = parse_duration(need.delay or "0", clock, f"{table.origin}: delay", zero=True)
        window = parse_duration(need.window, clock, f"{table.origin}: window") if need.window else np.inf
        step = parse_duration(basis.every, clock) if clock_of(basis.every) is clock else 0.0
        rows = Beginnings.of(dated[need.modality], cases, delay)
        found.append(_Log(need, table, rows, rows.until - window, step))
    return found


def _short(
    basis: RiskBasis, logs: Sequence[_Log], cases: Cases, entry: Floats
) -> Iterator[tuple[_Log, Flags]]:
    """Yield each log with the cases [n] for which it is too short; none is where the `entry` [n] is NaN."""
    for log in logs:
        start = np.maximum(entry, log.opens)
        if basis.knots or log.table.clock is not Clock.NUMBERS:
            start[start == UNKNOWN] = np.nan
        if log.table.clock is Clock.NUMBERS:
            start[(entry == UNKNOWN) & (start < 0)] = 0
        reach_back = [~np.isnan(one.rows.first) & ~one.rows.is_after(start, one.step) for one in logs]
        short = log.rows.is_after(start, log.step) & (~np.any(reach_back, 0) | log.rows.is_cut(start))
        if log.need.values and short.any():
            short[short] = _lacks_values(basis, log, cases[short])
        yield log, short


def _lacks_values(basis: RiskBasis, log: _Log, cases: Cases) -> Flags:
    """Return which cases have fewer values of a variable than the model takes."""
    encoding = basis.encodings[basis.modalities.index(log.need.modality)]
    found = encode(
        replace(encoding, settings={**encoding.settings, "statistics": ["count"]}), log.table, cases
    )
    counts = [one.statistic == "count" and one.variable in log.need.variables for one in found.features]
    return np.asarray((np.expm1(found.values[:, counts]).round() < log.need.values).any(1))
