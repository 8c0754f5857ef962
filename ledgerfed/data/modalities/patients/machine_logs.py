"""Tells the log of one or a few machines from a table of subjects.

Neighbouring rows of a log are nearly copies, so a model that is tested on some has learnt them from the
others. A table is a log if its rows have an order in which both of these hold:
1. the outcome comes in runs;
2. two measurements, and a quarter of all, wander: by a sign test, a value is nearer to the next one than to
   the tenth. A column that mostly rises or falls does not count, since sorting by a related one does that.

The orders are those of each column of times and of the file; within each member, and within the values of
each column that may name machines. The file's order does not count if it is that of a measurement.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from itertools import product
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.cases.later_columns import events_in
from ledgerfed.data.modalities.durations import length_text
from ledgerfed.data.modalities.encoder import Clock, Flags
from ledgerfed.data.modalities.patients.id_columns import combined, value_codes
from ledgerfed.data.modalities.reading.clocks import Times
from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

_OF_TIMES: Final = r"ds|ts|t|\w*time\w*|date|epoch|(cycle|step|second|minute|hour|day)s?"
_FEW_VALUES: Final = 20
"""A column with more is a measurement, and one with at most so many may name machines."""
_MOST_TRIED: Final = 8
"""So many columns of times, and of machines, are tried."""
_MOST_ROWS: Final = 20_000
_CHANGES: Final = 0.6
"""Outcomes come in runs if they change at most this share as often as shuffled ones; pairs give 0.5."""
_LAG: Final = 10
_NEARER: Final = 0.62
"""The share of nearer next values at an autocorrelation of about 0.5; independent rows have 0.5."""
_STANDARD_ERRORS: Final = 4
_UNSORTED: Final = 0.1
"""A column that is sorted within sites falls where the next one begins."""


@dataclass(frozen=True, slots=True, eq=False)
class MachineLog:
    """A table's rows in the `order` [n] of a log, with the `machine` [n] and the `times` [n] in that order.

    `time_col` and `machine_col` are the columns that gave the order, if any did. `begins` [n - 1] says
    whether an event begins in the next row.
    """

    order: Codes
    machine: Codes
    times: Times
    begins: Flags
    time_col: str | None
    machine_col: str | None

    @property
    def horizon(self) -> str:
        """A horizon to begin with: a hundredth of a machine's usual steps, but from 1 to 24."""
        steps = np.diff(self.times.values)[np.diff(self.machine) == 0]
        steps = steps[steps > 0]
        count = np.clip(round(len(steps) / len(np.unique(self.machine)) / 100), 1, 24)
        return length_text(float(count * np.quantile(steps, 0.5, method="lower")), self.times.clock)


def find_log(source: Source, outcome: str, member: str | None, time_col: str | None) -> MachineLog | None:
    """Return the order in which a table is a log; None if it has none. `time_col` is tried first."""
    frame, y = source.frame, value_codes(source.frame[outcome])
    others = frame.drop(columns=[outcome, *filter(None, [member])])
    clocks = _read_clocks(source, others, time_col)
    others = others.drop(columns=[*filter(None, clocks)])
    counts = others.nunique()
    sensors = others.loc[:, counts > _FEW_VALUES].select_dtypes("number")
    names = [*others.columns[(counts > 1) & (counts <= _FEW_VALUES)]][:_MOST_TRIED]
    sites = np.zeros(len(y), np.intp) if member is None else value_codes(frame[member])
    shares = np.bincount(y[y >= 0], minlength=1) / max(1, int(np.sum(y >= 0)))
    by_chance, usual = 1 - np.sum(shares**2), shares.argmax()

    for (clock, times), name in product(clocks.items(), [None, *names]):
        machine = sites if name is None else combined([sites, value_codes(frame[name])])
        order = np.lexsort((times.values, machine))
        order = order[(y[order] >= 0) & np.isfinite(times.values[order])]
        is_same_machine, changes = np.diff(machine[order]) == 0, np.diff(y[order]) != 0
        has_runs = np.sum(changes & is_same_machine) < _CHANGES * by_chance * np.sum(is_same_machine)
        if not has_runs:
            continue
        runs = np.cumsum(np.r_[0, changes | ~is_same_machine])[:_MOST_ROWS]
        values = sensors.iloc[order[:_MOST_ROWS]].to_numpy(np.float64, na_value=np.nan)
        values = np.where(np.isfinite(values), values, np.nan)
        # Sorting may give each outcome a trend of its own, and rows of one time keep any order of the file.
        is_compared = (y[order] == usual) & (np.diff(times.values[order], append=np.inf) > 0)
        if _wander(values, runs, is_compared) and (clock is not None or not _has_sort_key(values, runs)):
            begins = is_same_machine & (np.diff(events_in(frame[outcome])[order]) == 1)
            ordered = Times(times.values[order], times.clock)
            return MachineLog(order, machine[order], ordered, begins, clock, name)
    return None


def _read_clocks(source: Source, frame: pd.DataFrame, time_col: str | None) -> dict[str | None, Times]:
    """Return the times of each column that may have some, and under None the numbers of the rows."""
    names = [name for name in frame if name == time_col or has_word(name, _OF_TIMES)]
    dates = [name for name in frame.select_dtypes(exclude="number") if is_time(str(frame[name].iloc[0]))]
    clocks: dict[str | None, Times] = {}
    for name in sorted(dict.fromkeys([*dates, *names]), key=lambda name: name != time_col)[:_MOST_TRIED]:
        with suppress(InvalidValueError):  # then it is no column of times
            if frame[name].nunique() > _FEW_VALUES:
                clocks[name] = source.times(name, np.nan)
    return clocks | {None: Times(np.arange(len(frame), dtype=np.float64), Clock.NUMBERS)}


def _has_sort_key(values: Floats, runs: Codes) -> bool:
    """Return whether a column hardly ever falls, or rises, and has steps too uneven for a counter."""
    steps = np.nan_to_num(np.diff(values, axis=0)[np.diff(runs) == 0])
    rises, falls = (steps > 0).sum(0), (steps < 0).sum(0)
    is_sorted = np.minimum(rises, falls) < _UNSORTED * np.maximum(rises, falls)
    return bool((is_sorted & (steps.std(0) > np.abs(steps).mean(0))).any())


def _wander(values: Floats, runs: Codes, chosen: Flags) -> bool:
    """Return whether rule 2 holds for measurements [n, k] from the `chosen` rows, within `runs` [n]."""
    rows = np.flatnonzero(runs[_LAG:] == runs[:-_LAG])
    rows = rows[chosen[rows]]
    near, far = values[rows + 1] - values[rows], values[rows + _LAG] - values[rows]
    # Repeated values say nothing: they may be copies of a row, or a property of the site.
    is_used = (np.abs(near) > 0) & (np.abs(far) > 0) & (np.abs(near) != np.abs(far))
    used = np.maximum(is_used.sum(0), 1)
    nearer, rises = (
        (is_used & (np.abs(near) < np.abs(far))).sum(0) / used,
        (is_used & (far > 0)).sum(0) / used,
    )
    is_unsorted = np.abs(rises - 0.5) < 0.25
    wanders = is_unsorted & (nearer > np.maximum(_NEARER, 0.5 + _STANDARD_ERRORS * 0.5 / np.sqrt(used)))
    return bool(wanders.any() and wanders.sum() >= max(min(2, len(used)), is_unsorted.sum() / 4))
