"""Where each case's log begins in a table, and how densely it is written from there on."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Flags, ModalityTable
from ledgerfed.data.modalities.table_encoders.history import Alignment, Series
from ledgerfed.data.series.arrays import Floats

GAPS: Final = 1.5
"""A log's first row may come so many of its longest gaps after the time from which it is complete."""
SHARE: Final = 0.05
"""Or this share of the time from then to the case."""
CHANCE: Final = 1e-4
FEWEST_GAPS: Final = 4


@dataclass(frozen=True, slots=True, eq=False)
class Beginnings:
    """Of the rows that each case knows `until` a time: the `first` and `last` time, NaN if there is no row.

    `gaps` counts the steps between their different times, and `longest` is the longest one. All are [n].
    """

    until: Floats
    first: Floats
    last: Floats
    gaps: Floats
    longest: Floats

    @classmethod
    def of(cls, table: ModalityTable, cases: Cases, delay: float) -> Beginnings:
        """Return those of a table whose rows all have a time."""
        rows = Series("", slice(None), np.zeros(len(table.times)))
        (history,) = Alignment(table, cases, delay=delay).histories([rows])
        times, ranges = history.times, history.ranges
        steps = np.diff(times, prepend=times[:1])
        steps[ranges.low] = 0
        gaps = np.round(ranges.mean((steps > 0).astype(np.float64)) * ranges.counts)
        found = times[ranges.low], times[ranges.high - 1], gaps, -ranges.least(-steps)
        first, last, gaps, longest = (history.spread(one)[0] for one in found)
        return cls(np.where(np.isfinite(cases.times), cases.times - delay, last), first, last, gaps, longest)

    @property
    def is_regular(self) -> Flags:
        """Which logs are written at a steady rate: of several gaps, none is much longer than their mean."""
        return (self.gaps >= FEWEST_GAPS) & (self.longest * self.gaps <= GAPS * (self.last - self.first))

    def is_after(self, start: Floats, step: float) -> Flags:
        """Return which logs begin after `start` [n]; `step` is the gap of a log that has a single time."""
        gap = np.where(self.gaps > 0, self.longest, step)
        return self.first - start > np.maximum(GAPS * gap, SHARE * (self.until - start))

    def is_cut(self, start: Floats) -> Flags:
        """Return where rows at random times, as dense as these, would hardly begin so long after `start`.

        Beside k exponential gaps that span s, another exceeds g with the probability (1 + g / s) ** -k.
        """
        span = np.where(self.gaps > 0, self.last - self.first, np.inf)
        return np.asarray(self.gaps * np.log1p(np.maximum(self.first - start, 0) / span) > -np.log(CHANCE))
