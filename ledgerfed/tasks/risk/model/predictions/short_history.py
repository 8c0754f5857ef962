"""Finds the cases whose logs are shorter than the model needs (`risk.model.predictions.needed_history`).

Rules:
- a modality's rows are needed from the start of its window, or from the unit's entry if that is later;
- they are too few if they begin after that (`modalities.table_encoders.beginnings`), unless they hold the
  newest values that the model takes;
- where another modality reaches back so far, a late first row may be a late first measurement. It then counts
  only if the rows are too dense for that;
- a stated entry tells a cut log from a young unit. Without one, a log that is shorter than a window gets a
  doubt if its times are numbers and do not begin at 0, and no risk if they are dates. A model that needs all
  rows gives the same doubt;
- a hazard that depends on the time since entry takes the first row for an entry that is not stated. So there
  any log of numbers that does not begin at 0 gets a doubt, and one of dates no risk if it is hardly longer
  than the window;
- in other tables than those of the training, a case with such a doubt gets no risk if its rows are too dense
  to begin so late by chance;
- a list of codes does not show where it begins, and a modality without any row is missing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.cases.entry import ENTRY
from ledgerfed.data.modalities.durations import clock_of, parse_duration
from ledgerfed.data.modalities.encode import encode
from ledgerfed.data.modalities.encoder import Cases, Clock, Flags, ModalityTable
from ledgerfed.data.modalities.reading.clocks import require_same_clock, time_text
from ledgerfed.data.modalities.table_encoders.beginnings import Beginnings
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.data import Tables
from ledgerfed.tasks.risk.model.cases.event_tables import timelines
from ledgerfed.tasks.risk.model.predictions.needed_history import Need, needs_of

if TYPE_CHECKING:
    import pandas as pd

UNKNOWN: Final = -np.inf
"""The entry of a unit whose log may have been cut."""
HARDLY: Final = 1.25
"""A log of up to so many windows may have been cut to the window."""


@dataclass(frozen=True, slots=True, eq=False)
class _Log:
    """A modality's rows beside what the model needs of them.

    Attributes:
        need: what the model needs.
        table: the modality as it was read.
        rows: where each case's rows begin.
        opens: when each case's window opens [n]; minus infinity without a window.
        step: the gap that is assumed of a log with a single time.
    """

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
    # For each case, the modalities by the text of their doubt, so that those with the same one share it.
    doubts_by_case: list[dict[str, list[str]]] = [defaultdict(list) for _ in range(len(cases))]
    logs = _collect_logs(basis, tables, cases)

    # 1. Logs that begin later than the model needs.
    for log, is_short in _find_short_logs(basis, logs, cases, cases.entry):
        format_time = cache(lambda time, table=log.table: time_text(time, table))
        for case in np.flatnonzero(is_short):
            entry = cases.entry[case]
            on_entry = ""
            if entry == UNKNOWN:
                on_entry = f" (no {ENTRY!r} says that the unit is new)"
            elif entry > log.opens[case]:
                on_entry = f" (entry at {format_time(entry)})"
            text = f"the rows begin at {format_time(log.rows.first[case])}{on_entry}, but the model needs"
            doubts_by_case[case][f"{text} {log.need.words}"].append(log.need.modality)

    # 2. Where the hazard depends on the time since entry, other logs that do not begin at 0.
    if basis.knots and logs:
        first_times = np.fmin.reduce([log.rows.first for log in logs])
        begins_after_zero = _find_late_cases(logs, starts=[np.zeros(len(cases))] * len(logs))
        for case in np.flatnonzero((cases.entry == UNKNOWN) & begins_after_zero):
            if doubts_by_case[case]:
                continue
            text = f"the first row, at {time_text(first_times[case], logs[0].table)}, is taken for the entry"
            doubts_by_case[case][f"{text}; give the column {ENTRY!r}"] = [log.need.modality for log in logs]

    doubts = []
    for modalities_by_text, other_doubts in zip(doubts_by_case, frame["doubts"], strict=True):
        texts = [f"{', '.join(names)}: {text}" for text, names in modalities_by_text.items()]
        if other_doubts:
            texts.append(other_doubts)
        doubts.append("; ".join(texts))
    return frame.assign(doubts=doubts)


def cut_histories(basis: RiskBasis, tables: Tables, cases: Cases) -> Iterator[tuple[Flags, str]]:
    """Yield the cases [n] whose logs are cut, or may be and have no stated entry, with the reason."""
    logs = _collect_logs(basis, tables, cases)
    if not logs:  # the cases come without the modalities of which the model needs a history
        return
    entry = np.full(len(cases), np.nan) if cases.entry is None else cases.entry
    unstated = np.isnan(entry)
    entry = np.where(unstated, UNKNOWN, entry)

    # Rows that were cut to the window suffice for the features, but the first of them is not the entry.
    if basis.knots:
        starts = [log.rows.until - HARDLY * (log.rows.until - log.opens) for log in logs]
        reason = (
            f"its rows are hardly more than the model needs, and tell no entry; give the column {ENTRY!r}"
        )
        yield unstated & _find_late_cases(logs, starts), reason

    for log, is_short in _find_short_logs(basis, logs, cases, entry):
        # Where an entry is known, a late first row may be a late first measurement.
        start = np.maximum(entry, log.opens)
        is_cut = log.rows.is_cut(np.where(entry == UNKNOWN, np.maximum(start, 0), start))
        lack = f"its rows of {log.need.modality!r} begin late"
        yield (
            is_short & (unstated | is_cut),
            f"{lack}; send the older rows, or give its {ENTRY!r} if it is new",
        )


def _find_late_cases(logs: Sequence[_Log], starts: Sequence[Floats]) -> Flags:
    """Return the cases [n] that have rows, and in no log any from about that log's start [n]."""
    has_rows = np.array([~np.isnan(log.rows.first) for log in logs])
    is_late = np.array([log.rows.is_after(start, log.step) for log, start in zip(logs, starts, strict=True)])
    return np.asarray(has_rows.any(0) & (is_late | ~has_rows).all(0))


def _collect_logs(basis: RiskBasis, tables: Tables, cases: Cases) -> list[_Log]:
    """Return the modalities that have times, and of whose variables the model needs a history."""
    dated = timelines(basis.encodings, tables)
    logs = []
    for need in needs_of(basis):
        if not need.variables or need.modality not in tables:
            continue
        clock = dated[need.modality].clock
        if clock is Clock.NONE:
            continue
        table = tables[need.modality]
        require_same_clock(table, table.origin, cases, "the cases")
        delay = parse_duration(need.delay or "0", clock, f"{table.origin}: delay", zero=True)
        window = parse_duration(need.window, clock, f"{table.origin}: window") if need.window else np.inf
        step = parse_duration(basis.every, clock) if clock_of(basis.every) is clock else 0.0
        rows = Beginnings.of(dated[need.modality], cases, delay)
        logs.append(_Log(need, table, rows, opens=rows.until - window, step=step))
    return logs


def _find_short_logs(
    basis: RiskBasis, logs: Sequence[_Log], cases: Cases, entry: Floats
) -> Iterator[tuple[_Log, Flags]]:
    """Yield each log with the cases [n] for which it is too short; none is where the `entry` [n] is NaN."""
    for log in logs:
        needed_from = np.maximum(entry, log.opens)
        has_numbers = log.table.clock is Clock.NUMBERS
        # With neither a window nor an entry, dates tell no start. With knots, the entry has its own doubt.
        if basis.knots or not has_numbers:
            needed_from[needed_from == UNKNOWN] = np.nan
        # A log of numbers that begins at 0 is taken for whole.
        if has_numbers:
            needed_from[(entry == UNKNOWN) & (needed_from < 0)] = 0

        # Beside a log that reaches back, a late first row may be a late first measurement.
        reach_back = [
            ~np.isnan(other.rows.first) & ~other.rows.is_after(needed_from, other.step) for other in logs
        ]
        begins_late = log.rows.is_after(needed_from, log.step)
        is_short = begins_late & (~np.any(reach_back, 0) | log.rows.is_cut(needed_from))

        # Where the model takes only the newest values, a short log may still hold them all.
        if log.need.values and is_short.any():
            is_short[is_short] = _lacks_values(basis, log, cases[is_short])
        yield log, is_short


def _lacks_values(basis: RiskBasis, log: _Log, cases: Cases) -> Flags:
    """Return which cases have fewer values of a variable than the model takes."""
    encoding = basis.encodings[basis.modalities.index(log.need.modality)]
    counting = replace(encoding, settings={**encoding.settings, "statistics": ["count"]})
    encoded = encode(counting, log.table, cases)
    is_needed_count = [
        feature.statistic == "count" and feature.variable in log.need.variables
        for feature in encoded.features
    ]
    counts = np.expm1(encoded.values[:, is_needed_count]).round()  # the feature is log(1 + count)
    return np.asarray((counts < log.need.values).any(1))
