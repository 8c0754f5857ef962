"""The time since entry of the cases for which a risk is asked; `modalities.entry` has the rules.

Internal: it may change in any release.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.clocks import Timed
from ledgerfed.data.modalities.durations import DAY, clock_of, parse_duration
from ledgerfed.data.modalities.encoder import Cases, Clock
from ledgerfed.data.modalities.entry import ENTRY, Entries, read_entries, time_since_entry
from ledgerfed.data.modalities.labels import counted
from ledgerfed.data.modalities.named import named_in
from ledgerfed.data.modalities.read import Data
from ledgerfed.data.modalities.source import find_name
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.data import RiskData, Tables
from ledgerfed.tasks.risk.model.event_tables import timelines
from ledgerfed.tasks.risk.model.needed_history import needs_of
from ledgerfed.tasks.risk.model.one_table import with_ids
from ledgerfed.tasks.risk.model.short_history import UNKNOWN, taken_for_young

SINCE_ENTRY: Final = "since_entry"


@dataclass(frozen=True, slots=True, eq=False)
class OwnLog:
    """The entries of the event log that was trained on; they hold only for tables with the same ids."""

    entries: Entries
    has_same_ids: bool

    @classmethod
    def of(cls, basis: RiskBasis, data: RiskData, *, has_same_ids: bool) -> OwnLog:
        """Read the log, if the hazard depends on the time since entry; raises as `read_entries`."""
        if not basis.knots:
            return cls({}, has_same_ids)
        return cls(read_entries("outcomes", with_ids(basis, data), data.id_col, data.time_col), has_same_ids)


def with_entry(
    basis: RiskBasis,
    cases: Cases,
    given: Data | None,
    tables: Tables,
    log: OwnLog | None,
    columns: tuple[str, str],
) -> tuple[Cases, list[str]]:
    """Return the cases with their stated entries and, if the hazard depends on it, their time since entry.

    The notes are on doubtful ones. `given` is the table that the cases were read from, and `columns` are the
    names of its ids and times.
    Raises:
        InvalidValueError: an entry is malformed.
    """
    clocks: list[Timed] = [cases, *tables.values()]
    timed = next((one for one in clocks if one.clock is not Clock.NONE), cases)
    logged: Entries = {} if log is None else log.entries
    is_own = log is not None and log.has_same_ids
    entries = {**(logged if is_own else {}), **_stated(basis, given, columns, timed)}
    unstated = UNKNOWN if timed.clock is Clock.NUMBERS and not is_own else np.nan
    if entries or (unstated == UNKNOWN and needs_of(basis)):
        cases = replace(cases, entry=np.array([entries.get(unit, unstated) for unit in cases.units]))
    notes = [] if is_own else [*taken_for_young(basis, tables, cases)]
    if not basis.knots:
        return cases, notes
    clock = clock_of(basis.horizon)
    if timed.clock not in (clock, Clock.NONE):
        other = decisive(
            f"the times are {timed.clock} and those of the event log {clock}, so all risks are those at entry"
        )
        return replace(cases, since_entry=np.zeros(len(cases))), [other]
    horizon = parse_duration(basis.horizon, clock)
    since = time_since_entry(cases, timelines(basis.encodings, tables, cases.units).values(), entries)
    is_unstated = np.array([unit not in entries for unit in cases.units], np.bool_)
    differs = is_unstated & (since >= 0) & (bool(logged) and timed.clock is not Clock.NONE)
    doubts = {
        "nothing tells the entry, so the risk is that at entry": np.isnan(since),
        "the time is before the entry, so the risk is that at entry": since < 0,
        "the event log states entries, but here the time counts from the first row, or from 0": differs,
    }
    notes += [
        decisive(
            f"{counted(int(chosen.sum()), 'case')}, such as {cases.units[chosen.argmax()]!r}: {what}; give "
            f"the cases the column {ENTRY!r}",
            "unknown entry",
        )
        for what, chosen in doubts.items()
        if chosen.any()
    ]
    return replace(cases, since_entry=np.maximum(np.nan_to_num(since), 0) / horizon), notes


def _stated(basis: RiskBasis, given: Data | None, columns: tuple[str, str], timed: Timed) -> Entries:
    """Return the cases' own entries. Where the hazard does not use them, their column may mean anything."""
    if given is None:
        return {}
    if basis.knots and timed.clock in (clock_of(basis.horizon), Clock.NONE):
        return read_entries("cases", given, *columns, timed)
    if needs_of(basis) and not any(find_name(named_in(one.settings), ENTRY) for one in basis.encodings):
        with suppress(InvalidValueError):
            return read_entries("cases", given, *columns, timed)
    return {}


def shown_since_entry(basis: RiskBasis, since_entry: Floats | None, cases: int) -> dict[str, Floats]:
    """Return a prediction's column, if the hazard depends on it: in the unit of the times, or in days."""
    if not basis.knots:
        return {}
    clock = clock_of(basis.horizon)
    horizon = parse_duration(basis.horizon, clock) / (DAY if clock is Clock.DATES else 1)
    return {SINCE_ENTRY: np.zeros(cases) if since_entry is None else np.round(since_entry * horizon, 6)}
