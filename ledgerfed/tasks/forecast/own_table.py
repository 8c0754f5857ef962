"""Reads a member's table for its running node, which asks every few seconds.

Preparing thousands of series takes as long as the pause between two questions, and a new reading is fitted
anew. So a file that has not changed is read only every few minutes. Databases and modalities are always read.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.data.regression import Basis
from ledgerfed.data.tables.source import Source
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.tasks.forecast.model.training.local import Reading
from ledgerfed.tasks.forecast.model.training.reading import read_rows, usable
from ledgerfed.tasks.forecast.table_extent import watch_table

if TYPE_CHECKING:
    from ledgerfed.data.tables.member import MemberRows

SETTLED_SECONDS: Final = 3.0
"""A file may change again without a new stamp for so long: some file systems count in steps of 2 seconds."""
WRITTEN_SECONDS: Final = 0.25
"""A file that has not changed for so long counts as written."""
UNWATCHED_SECONDS: Final = 60.0
"""A database, or a modality, may have changed after so long."""
FRESH_SECONDS: Final = 300.0


@dataclass(eq=False)
class OwnTable:
    """Returns the present `Reading` when it is called, and names a table that has shrunk."""

    _home: Path
    _source: Source
    _basis: bytes
    _places: Mapping[str, str]
    _tell: Reporter | None = None
    _clock: Callable[[], float] = time.time
    _last: tuple[tuple[int, int], float, Reading] | None = None
    _read: tuple[int, int] | None = None
    _read_at: float = 0.0

    def has_changed(self) -> bool:
        """Return whether the table's file has been written since it was last read, or that is long ago."""
        stamp = file_stamp(Path(self._source.place))
        if stamp is None or stamp == self._read:
            return not 0 <= self._clock() - self._read_at < UNWATCHED_SECONDS
        return abs(self._clock() - stamp[0] / 1e9) >= WRITTEN_SECONDS

    def __call__(self) -> Reading:
        self._read = file_stamp(Path(self._source.place))
        self._read_at = self._clock()
        now = self._read_at
        stamp = None if self._places else self._read
        if self._last is not None:
            last_stamp, last_read_at, last_reading = self._last
            if last_stamp == stamp and 0 <= now - last_read_at < FRESH_SECONDS:
                return last_reading
        basis = Basis.from_bytes(self._basis)
        rows = read_rows(self._source, basis, self._places, work_in(self._home, self._tell))
        watch_table(self._home, self._source, rows, self._tell)
        reading = usable(rows, basis)
        self._last = None
        if stamp is not None and now > stamp[0] / 1e9 + SETTLED_SECONDS:
            self._last = stamp, now, reading
        return reading


def tell_table(tell: Reporter, rows: MemberRows, min_series: int) -> None:
    """Say what of a member's table is used, and whether it has series enough to send anything."""
    from ledgerfed.data.modalities.patients.same_ids import count_different
    from ledgerfed.tasks.forecast.min_cohort import shortage

    for note in rows.notes:
        tell("table", note)
    if short := shortage(count_different(panel.name for panel in rows.panels), min_series):
        tell("table", short)
