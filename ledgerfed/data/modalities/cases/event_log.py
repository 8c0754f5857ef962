"""Turns an event log into cases with the outcome "an event within the horizon", with censoring.

Rules:
- the log has a row for each event (y = 1), of which a unit may have several, and for the end of a unit's
  observation (y = 0);
- a unit is at risk from its first observation in any modality. If no modality has times and the log's times
  are numbers, they are survival times, and every unit is at risk from 0;
- it is at risk until its last row in the log; without a closing row, until its last observation if that is
  later;
- a case at time t has the outcome 1 if an event falls in (t, t + horizon].

For a model whose hazard depends on the time since entry (`modalities.cases.entry`):
- a unit is not at risk before an entry that the log states; if no modality has times, it is from then on;
- a case that would only repeat part of the one before is left out: a new case begins after a new observation
  or an event, and otherwise where the last one's horizon ends. With unchanging features, overlapping cases
  would weigh the long survivors many times;
- if no modality has times, an event at the time of entry is the outcome of the first case.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.cases.entry import ENTRY, Entries
from ledgerfed.data.modalities.cases.outcomes import Outcomes, observed
from ledgerfed.data.modalities.durations import clock_of, length_text, parse_duration
from ledgerfed.data.modalities.encoder import Cases, Clock, Flags, ModalityTable, Texts
from ledgerfed.data.modalities.reading.clocks import require_same_clock
from ledgerfed.data.modalities.table_encoders.history import sort_keys
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes, counted, listed, positions
from ledgerfed.display.notes import Note, routine, weight_of_loss
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

MOST_CASES: Final = 10_000_000
_CASES_A_HORIZON: Final = 10
_DECIMALS: Final = 9
"""Times that are numbers are rounded, so that three steps of 0.1 end at 0.3."""


def default_every(tables: Iterable[ModalityTable], horizon: str, *, from_entry: bool = False) -> str:
    """Return the time between a unit's cases: the tables' usual step, but at least a tenth of the horizon.

    The usual step is the median time between a unit's observations, in the table where that is shortest.
    For a model `from_entry`, it is the horizon if no table observes a unit twice.
    Raises:
        InvalidValueError: the horizon is no duration on the tables' clock.
    """
    timed = [table for table in tables if table.clock is not Clock.NONE]
    clock = timed[0].clock if timed else clock_of(horizon)
    for table in timed:
        require_same_clock(table, table.origin, timed[0], timed[0].origin)
    steps = [step for step in map(_usual_step, timed) if step]
    least = parse_duration(horizon, clock, "the horizon") / (
        1 if from_entry and not steps else _CASES_A_HORIZON
    )
    return length_text(
        round(max(min(steps, default=0.0), least), 6 if clock is Clock.DATES else _DECIMALS), clock
    )


def at_risk(
    log: Outcomes, tables: Iterable[ModalityTable], horizon: str, every: str, entries: Entries | None = None
) -> Outcomes:
    """Return a case `every` so often for each unit while it is at risk.

    `followed` is the time to the next event, to censoring or to the horizon, whichever comes first, as a
    share of the horizon. `entries` are those that the log states, or None for a model whose hazard does not
    depend on the time since entry.
    Raises:
        InvalidValueError: times or durations do not go together, no id of the log is in a modality, or there
            would be no case or too many.
    """
    tables, clock = list(tables), log.cases.clock
    _require_times(log, tables, has_entries=bool(entries))
    reach, step = parse_duration(horizon, clock, "the horizon"), parse_duration(every, clock, "every")
    spans, notes = _spans(log, tables, entries)
    units, start, end = spans.index.to_numpy(dtype=object), spans["start"].to_numpy(), spans["end"].to_numpy()
    owner, times = _grid(start, end, step, log, every)
    of_row, since_entry = positions(units, log.cases.units), None
    if entries is not None:
        needed = _needed(owner, times, _news(log, tables, units), int(reach / step + 10.0**-_DECIMALS))
        owner, times = owner[needed], times[needed]
        since_entry = np.round((times - spans[ENTRY].to_numpy()[owner]) / reach, _DECIMALS)
    at_start = spans["event_at_start"].to_numpy()[owner] & (times == start[owner])
    to_event, missed = _next_events(log, of_row, owner, times, reach, at_start)
    followed = np.minimum(np.minimum(to_event, end[owner] - times), reach) / reach
    members = None if log.members is None else spans["member"].to_numpy(dtype=object)[owner]
    cases = Cases(units[owner], times, clock, log.cases.zoned, since_entry)
    y = (to_event <= reach).astype(np.float64)
    return Outcomes(cases, y, followed, members, log.origin, (*log.notes, *notes, *missed))


def _usual_step(table: ModalityTable) -> float:
    import pandas as pd

    keys = np.sort(sort_keys(pd.factorize(table.units)[0], table.times), kind="stable")
    gaps = np.diff(keys.imag)[np.diff(keys.real) == 0]
    return float(np.quantile(gaps[gaps > 0], 0.5, method="lower")) if gaps.any() else 0.0


def _require_times(log: Outcomes, tables: Sequence[ModalityTable], *, has_entries: bool) -> None:
    if log.cases.clock is Clock.NONE:
        raise InvalidValueError(
            f"{log.origin} has no times; with a horizon, give each event its time in 'ds'"
        )
    is_untimed = all(table.clock is Clock.NONE for table in tables)
    if not tables or (log.cases.clock is Clock.DATES and is_untimed and not has_entries):
        raise InvalidValueError(
            f"no modality says from when the units of {log.origin} are at risk; add the column 'ds' to one, "
            "or write the log's times as numbers, such as the days since entry"
        )
    for table in tables:
        require_same_clock(table, table.origin, log.cases, log.origin)


def _spans(
    log: Outcomes, tables: Sequence[ModalityTable], entries: Entries | None
) -> tuple[pd.DataFrame, list[str]]:
    """Return "entry", "start", "end", "member" and "event_at_start" of each unit at risk, and notes."""
    import pandas as pd

    seen, is_untimed = observed(tables), all(table.clock is Clock.NONE for table in tables)
    stated = pd.Series(entries or {}, dtype=np.float64).reindex(seen.index)
    if is_untimed:
        seen["min"] = stated if log.cases.clock is Clock.DATES else stated.fillna(0.0)
    seen["min"] = seen["min"].mask(stated > seen["min"], stated)
    seen[ENTRY] = stated.fillna(seen["min"])
    rows = pd.DataFrame({"time": log.cases.times, "closed": log.y == 0, "member": log.members})
    logged = rows.groupby(pd.Index(log.cases.units, dtype=object), sort=False)
    spans = logged.agg({"time": "max", "closed": "any", "member": "first"})
    if not spans.index.isin(seen.index).any():
        raise InvalidValueError(
            f"no id of {log.origin} is in a modality: it has such as {spans.index[0]!r}, "
            f"{tables[0].origin} such as {seen.index[0]!r}; write the ids alike in both tables"
        )
    spans = pd.concat([spans, seen], axis=1).rename(columns={"min": "start"})
    spans["end"] = spans["time"].where(spans["closed"].eq(True), spans[["time", "max"]].max(axis=1))
    first_event = rows["time"].where(log.y == 1).groupby(pd.Index(log.cases.units, dtype=object)).min()
    counts_at_start = is_untimed and entries is not None
    spans["event_at_start"] = first_event.reindex(spans.index).eq(spans["start"]) & counts_at_start
    homeless = spans["member"].isna() & (log.members is not None)
    reasons = {
        "with no observation that has a time": spans["start"].isna(),
        "with no member; give each a closing row with the outcome 0": homeless,
        "whose time at risk ends no later than it begins": ~(
            (spans["end"] > spans["start"]) | spans["event_at_start"]
        ),
    }
    kept, notes = pd.Series(True, spans.index), list[str]()
    if entries:
        notes.append(
            routine(
                f"{log.origin}: the time since entry counts from its column {ENTRY!r}, where that is filled"
            )
        )
    for reason, applies in reasons.items():
        if len(left := spans.index[kept & applies]):
            notes.append(
                Note(
                    f"{log.origin}: left out {counted(len(left), 'unit')} ({listed(left)}) {reason}",
                    "units left out",
                    weight_of_loss(len(left), len(spans)),
                )
            )
        kept &= ~applies
    if not kept.any():
        raise InvalidValueError(
            f"{notes[-1]}, and no unit is left; check the log's times against the modalities'"
        )
    return spans[kept], notes


def _grid(start: Floats, end: Floats, step: float, log: Outcomes, every: str) -> tuple[Codes, Floats]:
    """Return the unit and the time of each case."""
    sizes = np.maximum(np.ceil((end - start) / step), 1)
    if sizes.sum() > MOST_CASES:
        raise InvalidValueError(
            f"a case every {every} makes {sizes.sum():,.0f} cases of {log.origin}, more than {MOST_CASES:,}; "
            "set 'every' to a longer time, or look for a mistyped year"
        )
    counts = sizes.astype(np.intp)
    owner = np.repeat(np.arange(len(counts)), counts)
    steps = np.arange(len(owner)) - (np.cumsum(counts) - counts)[owner]
    times = start[owner] + steps * step
    if log.cases.clock is Clock.NUMBERS:
        times = np.where(steps > 0, _rounded(times), times)
    inside = (times < end[owner]) | (steps == 0)
    return owner[inside], times[inside]


def _news(log: Outcomes, tables: Sequence[ModalityTable], units: Texts) -> tuple[Codes, Floats]:
    """Return the position among the `units` and the time of every observation and event."""
    dated = [(table.units, table.times) for table in tables if table.clock is not Clock.NONE]
    dated.append((log.cases.units[log.y == 1], log.cases.times[log.y == 1]))
    owners = np.concatenate([positions(units, own) for own, _ in dated])
    return owners, np.concatenate([times for _, times in dated])


def _needed(owner: Codes, times: Floats, news: tuple[Codes, Floats], stride: int) -> Flags:
    """Return which cases are a unit's first, or follow `news`, or follow such a case by whole strides."""
    known = np.searchsorted(np.sort(sort_keys(*news)), sort_keys(owner, times), side="right")
    is_new = (np.diff(known, prepend=-1) > 0) | (np.diff(owner, prepend=-1) > 0)
    place = np.arange(len(owner))
    return np.asarray((place - np.maximum.accumulate(place * is_new)) % max(stride, 1) == 0)


def _next_events(
    log: Outcomes, of_row: Codes, owner: Codes, times: Floats, reach: float, at_start: Flags
) -> tuple[Floats, Iterable[str]]:
    """Return the time from each case to its unit's next event, infinite for none; notes on unused events.

    The cases `at_start` have an event at their very time.
    """
    rows = np.flatnonzero((log.y == 1) & (of_row >= 0))
    keys = sort_keys(of_row[rows], log.cases.times[rows])
    rows, keys = rows[np.argsort(keys)], np.append(np.sort(keys), -1)
    following = np.searchsorted(keys[:-1], sort_keys(owner, times), side="right") - at_start
    to_event = np.where(keys.real[following] == owner, keys.imag[following] - times, np.inf)
    to_event[np.abs(to_event - reach) < reach * 10.0**-_DECIMALS] = reach
    return to_event, _missed(log, np.delete(rows, following[to_event <= reach]))


def _missed(log: Outcomes, rows: Codes) -> Iterator[str]:
    if len(rows):
        yield Note(
            f"{log.origin}: left out {counted(len(rows), 'event')} with no case within the horizon "
            f"before, such as one of {log.cases.units[rows[0]]!r}; look at its time, or set 'every' "
            "shorter",
            "events left out",
            weight_of_loss(len(rows), int(log.y.sum())),
        )


def _rounded(times: Floats) -> Floats:
    return np.where(np.abs(times) < 1e6, np.round(times, _DECIMALS), times)
