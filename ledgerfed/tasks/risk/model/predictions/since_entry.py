"""The time since entry of the cases for which a risk is asked; `modalities.cases.entry` has the rules."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.entry import ENTRY, Entries, read_entries, time_since_entry
from ledgerfed.data.modalities.durations import DAY, clock_of, parse_duration
from ledgerfed.data.modalities.encoder import Cases, Clock
from ledgerfed.data.modalities.named import named_in
from ledgerfed.data.modalities.reading.clocks import Timed
from ledgerfed.data.modalities.reading.source import Data, find_name
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.data import RiskData, Tables
from ledgerfed.tasks.risk.model.cases.event_tables import timelines
from ledgerfed.tasks.risk.model.cases.one_table import with_ids
from ledgerfed.tasks.risk.model.predictions.needed_history import needs_of
from ledgerfed.tasks.risk.model.predictions.short_history import UNKNOWN, cut_histories

SINCE_ENTRY: Final = "since_entry"
_DECIMALS: Final = 6
"""A shown time is rounded, since it was divided by the horizon and multiplied by it again."""


@dataclass(frozen=True, slots=True, eq=False)
class TrainingEntries:
    """The entries of the event log that was trained on; they hold only for tables with the same ids."""

    entries: Entries
    has_same_ids: bool

    @classmethod
    def of(cls, basis: RiskBasis, data: RiskData, *, has_same_ids: bool) -> TrainingEntries:
        """Read the log, if the hazard depends on the time since entry; raises as `read_entries`."""
        if not basis.knots:
            return cls({}, has_same_ids)
        entries = read_entries("outcomes", with_ids(basis, data), data.id_col, data.time_col)
        return cls(entries, has_same_ids)


def with_entry(
    basis: RiskBasis,
    cases: Cases,
    given: Data | None,
    tables: Tables,
    log: TrainingEntries | None,
    columns: tuple[str, str],
) -> Cases:
    """Return the cases with their stated entries and, if the hazard depends on it, their time since entry.

    Those whose entry is unknown, or whose log is cut, are `withheld`. `given` is the table that the cases
    were read from, and `columns` are the names of its ids and times.
    Raises:
        InvalidValueError: an entry is malformed.
    """
    clocks: list[Timed] = [cases, *tables.values()]
    timed = next((source for source in clocks if source.clock is not Clock.NONE), cases)

    # 1. Collect the entries. The event log's hold only for the same ids, and the cases' own go before them.
    logged: Entries = {} if log is None else log.entries
    has_same_ids = log is not None and log.has_same_ids
    entries = dict(logged) if has_same_ids else {}
    entries.update(_read_stated_entries(basis, given, columns, timed))

    # 2. Tables other than those that were trained on may have been cut (`short_history`).
    may_be_cut = timed.clock is Clock.NUMBERS and not has_same_ids
    if entries or (may_be_cut and needs_of(basis)):
        unstated = UNKNOWN if may_be_cut else np.nan
        cases = replace(cases, entry=np.array([entries.get(unit, unstated) for unit in cases.units]))
    withheld = np.full(len(cases), "", object)
    for is_cut, reason in () if has_same_ids else cut_histories(basis, tables, cases):
        withheld[is_cut] = reason
    if not basis.knots:
        return replace(cases, withheld=withheld)

    # 3. Compute the time since entry, for which the times must be on the horizon's clock.
    clock = clock_of(basis.horizon)
    if timed.clock not in (clock, Clock.NONE):
        withheld[:] = f"its times are {timed.clock}, and those of the event log {clock}; write them alike"
        return replace(cases, since_entry=np.zeros(len(cases)), withheld=withheld)
    horizon = parse_duration(basis.horizon, clock)
    since = time_since_entry(cases, timelines(basis.encodings, tables, cases.units).values(), entries)

    # 4. Withhold the cases for which that time is unknown.
    withheld[np.isnan(since)] = f"nothing tells its entry; give the column {ENTRY!r}"
    withheld[since < 0] = f"its time is before its entry; correct it, or the column {ENTRY!r}"
    if logged and timed.clock is not Clock.NONE:
        is_unstated = np.array([unit not in entries for unit in cases.units], np.bool_)
        withheld[is_unstated] = f"the event log states entries, and this case none; give the column {ENTRY!r}"
    return replace(cases, since_entry=np.maximum(np.nan_to_num(since), 0) / horizon, withheld=withheld)


def _read_stated_entries(
    basis: RiskBasis, given: Data | None, columns: tuple[str, str], timed: Timed
) -> Entries:
    """Return the cases' own entries. Where the hazard does not use them, their column may mean anything."""
    if given is None:
        return {}
    if basis.knots and timed.clock in (clock_of(basis.horizon), Clock.NONE):
        return read_entries("cases", given, *columns, timed)
    # Otherwise an entry serves only to tell a cut log from a young unit.
    if not needs_of(basis):
        return {}
    is_predictor = any(find_name(named_in(encoding.settings), ENTRY) for encoding in basis.encodings)
    if not is_predictor:
        with suppress(InvalidValueError):
            return read_entries("cases", given, *columns, timed)
    return {}


def shown_since_entry(basis: RiskBasis, since_entry: Floats | None, cases: int) -> dict[str, Floats]:
    """Return a prediction's column, if the hazard depends on it: in the unit of the times, or in days."""
    if not basis.knots:
        return {}
    clock = clock_of(basis.horizon)
    horizon = parse_duration(basis.horizon, clock)
    if clock is Clock.DATES:
        horizon /= DAY
    if since_entry is None:
        return {SINCE_ENTRY: np.zeros(cases)}
    return {SINCE_ENTRY: np.round(since_entry * horizon, _DECIMALS)}
