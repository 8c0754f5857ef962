"""Aligns a table with cases: which values of each variable were known at a case's time.

This is the one place where the table encoders compare times. A case at time t sees the rows of its unit in
(t - delay - window, t - delay]. Rows of the same time count in the table's order.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.encoder import Cases, Flags, ModalityTable
from ledgerfed.data.modalities.table_encoders.ranges import Origins, Ranges
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes, positions

_BATCH: Final = 1 << 16
"""Variables are taken together up to so many values and cases: few calls for small tables, and little
memory for large ones."""
_Keys = npt.NDArray[np.complex128]


@dataclass(frozen=True, slots=True, eq=False)
class Series:
    """The `values` of one variable in these `rows` of the table."""

    name: str
    rows: Codes | slice
    values: Floats


@dataclass(frozen=True, slots=True, eq=False)
class History:
    """The `values` and `times` of the variables `names`, sorted by variable, unit and time.

    `filled` [variables, cases] says where a window holds a value; `ranges` are those windows in that order,
    and `now` the times of their cases. `known` [cases] says who has any value so far, also an older one.
    """

    names: tuple[str, ...]
    values: Floats
    times: Floats
    ranges: Ranges
    now: Floats
    filled: Flags
    known: Flags

    def spread(self, found: Floats, otherwise: float = np.nan) -> Floats:
        """Return a result for each range as [variables, cases]."""
        values = np.full(self.filled.shape, otherwise)
        values[self.filled] = found
        return values

    def last(self) -> Floats:
        """Return the newest value of each range."""
        return self.values[self.ranges.high - 1]


class Alignment:
    """A table's rows beside the cases. A case without a time is taken to be at its unit's newest row."""

    def __init__(
        self, table: ModalityTable, cases: Cases, window: float | None = None, delay: float = 0.0
    ) -> None:
        units = list(dict.fromkeys(cases.units.tolist()))
        self._units, self._window, self._times = len(units), window, table.times
        self._of_row, self._of_case = positions(units, table.units), positions(units, cases.units)
        self._now, self._until = cases.times, cases.times - delay
        if (timeless := np.isposinf(cases.times)).any():
            newest = np.full(len(units) + 1, -np.inf)
            np.maximum.at(newest, self._of_row, table.times)
            self._now = self._until = np.where(timeless, newest[self._of_case], self._until)

    def histories(self, series: Iterable[Series], *, keep_empty: bool = False) -> Iterator[History]:
        """Yield the histories of all series, several at a time; NaN is no value, unless `keep_empty`."""
        batch: dict[str, tuple[_Keys, Floats]] = {}
        size = 0
        for one in series:
            units = self._of_row[one.rows]
            used = (units >= 0) & (keep_empty | ~np.isnan(one.values))
            times = (
                self._times[one.rows][used] if isinstance(one.rows, slice) else self._times[one.rows[used]]
            )
            keys = sort_keys(units[used] + len(batch) * self._units, times)
            batch[one.name] = keys, one.values[used]
            size += len(keys) + len(self._now)
            if size >= _BATCH:
                yield self._history(batch)
                batch, size = {}, 0
        if batch:
            yield self._history(batch)

    def _history(self, batch: dict[str, tuple[_Keys, Floats]]) -> History:
        keys = np.concatenate([keys for keys, _ in batch.values()])
        order = np.argsort(keys, kind="stable")
        keys, values = keys[order], np.concatenate([values for _, values in batch.values()])[order]
        groups = keys.real.astype(np.intp)
        sizes = np.bincount(groups, minlength=len(batch) * self._units)
        starts = np.cumsum(sizes) - sizes
        asked = self._of_case + self._units * np.arange(len(batch))[:, None]
        low, high = starts[asked], np.searchsorted(keys, sort_keys(asked, self._until), side="right")
        known = (high > low).any(axis=0)
        if self._window is not None:
            low = np.searchsorted(keys, sort_keys(asked, self._until - self._window), side="right")
        filled = high > low
        ranges = Ranges(
            low[filled], high[filled], Origins.of(groups, starts) if self._window is None else None
        )
        now = np.broadcast_to(self._now, filled.shape)[filled]
        return History(tuple(batch), values, keys.imag, ranges, now, filled, known)


def sort_keys(groups: Codes, times: Floats) -> _Keys:
    """Return pairs that numpy sorts and searches by group, then by time, with no loss of precision."""
    keys = np.empty(groups.shape, dtype=np.complex128)
    keys.real, keys.imag = groups, times
    return keys
