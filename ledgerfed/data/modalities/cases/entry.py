"""When a patient or machine entered: the time from which its baseline hazard counts.

Rules:
- a unit's entry is the time in the column `entry` of the event log, or of the cases that are asked for;
- without one, it is the unit's first observation in any modality, or 0 if no modality has times and the
  times are numbers;
- a case without a time is at its unit's newest observation, or at entry if there is none.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.delayed_entry import NEVER_ABOVE, is_delayed_entry
from ledgerfed.data.modalities.cases.outcomes import observed
from ledgerfed.data.modalities.encoder import Cases, Clock, ModalityTable
from ledgerfed.data.modalities.reading.clocks import Timed, require_same_clock, time_text
from ledgerfed.data.modalities.reading.source import Data, Source, open_with_ids
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import labels
from ledgerfed.errors import InvalidValueError

ENTRY: Final = "entry"
Entries = Mapping[str, float]
"""The entries that a table states, by unit."""
_STRAY_ROWS: Final = 2
"""So many rows may end before they begin by a slip; they are left out, with a note."""


def read_entries(name: str, data: Data, id_col: str, time_col: str, timed: Timed | None = None) -> Entries:
    """Return the entries in a table whose other times are `timed`; `name` is as in `open_source`.

    Raises:
        InvalidValueError: a cell is no time of that kind, or a unit has two entries.
    """
    source = open_with_ids(name, data, (id_col,), ENTRY)
    if source.find(ENTRY) in (None, source.find(id_col), source.find(time_col)):
        return {}
    times, found = source.times(ENTRY, np.nan), dict[str, float]()
    require_same_clock(
        times, f"{ENTRY!r} in {source.origin}", times if timed is None else timed, "the other times"
    )
    units = labels(source.frame[source.require(id_col, "the id of the subject")])
    known = ~np.isnan(times.values)
    for unit, time in zip(units[known], times.values[known].tolist(), strict=True):
        if found.setdefault(unit, time) != time:
            raise InvalidValueError(
                f"{source.origin}: {unit!r} has the {ENTRY!r} {time_text(found[unit], times)} and "
                f"{time_text(time, times)}; a subject enters once, so keep one"
            )
    return found


def entry_faults(source: Source, time: str) -> Iterator[str]:
    """Yield why the survival times in `time`, one for each patient, would count from a wrong entry."""
    numbers = source.frame.select_dtypes("number")
    ends = read_cells(source.frame[time]).numbers
    entry = source.find(ENTRY)
    for name in numbers.columns.drop(time, errors="ignore"):
        starts = numbers[name].to_numpy(np.float64, na_value=np.nan)
        known = ~np.isnan(starts) & ~np.isnan(ends)
        too_early = int(np.sum(ends[known] < starts[known]))
        if name == entry and too_early > max(_STRAY_ROWS, (1 - NEVER_ABOVE) * known.sum()):
            yield (
                f"{source.origin}: follow-up counts from the column {name!r}, and in {too_early:,} rows "
                f"{time!r} is before it; if {time!r} is a duration, or {name!r} an age, rename {name!r}"
            )
        if entry is None and is_delayed_entry(name, time, starts[known], ends[known]):
            yield (
                f"{source.origin}: by {name!r}, patients come under observation after time 0; call that "
                f"column {ENTRY!r}, so that risks count from it, or if it is no time of entry, rename or "
                "drop it"
            )


def time_since_entry(cases: Cases, tables: Iterable[ModalityTable], entries: Entries) -> Floats:
    """Return each case's time since its unit's entry on the clock, [n]; NaN where nothing tells the entry."""
    import pandas as pd

    tables, units = list(tables), pd.Index(cases.units, dtype=object)
    first, newest = observed(tables).reindex(units)[["min", "max"]].to_numpy(np.float64).T
    if cases.clock is Clock.NUMBERS and all(table.clock is Clock.NONE for table in tables):
        first = np.zeros(len(cases))
    stated = np.array([entries.get(unit, np.nan) for unit in cases.units], np.float64)
    entered = np.where(np.isnan(stated), first, stated)
    if cases.clock is Clock.NONE:
        return np.asarray(np.nan_to_num(newest - entered))
    return np.asarray(cases.times - entered)
