"""A member's local clock, and how its times relate to instants.

Rules:
- a *wall* time is what the local clock shows, an *instant* is a time in UTC; both are datetime64[s];
- a series lies on a grid of wall times, so that 08:00 is 24 hourly rows after 08:00 across a clock change.
  The hour that a clock skips is a row without a value, and the hour that it repeats is one row;
- a zone has an IANA name, or only the offsets that a table showed. Then the newest one goes on.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_SECOND, Booleans, Integers, Times
from ledgerfed.errors import InvalidValueError


@dataclass(frozen=True, slots=True)
class Zone:
    """A time zone by its IANA `name`, or by its `offsets`.

    These are seconds ahead of UTC: before the first of the `changes` (Unix times), and from each of them on.
    """

    name: str = ""
    changes: tuple[int, ...] = ()
    offsets: tuple[int, ...] = (0,)

    @staticmethod
    def named(name: str) -> Zone:
        """Return the zone of this IANA name; InvalidValueError: there is none."""
        try:
            ZoneInfo(name)
        except (ZoneInfoNotFoundError, ValueError, OSError, TypeError) as error:
            raise InvalidValueError(f"no time zone {name!r}; name one such as Europe/Berlin") from error
        return Zone(name)

    @staticmethod
    def seen(instants: Times, offsets: Integers) -> Zone:
        """Return the zone whose clock was `offsets` seconds ahead of UTC at these increasing instants."""
        changed = 1 + np.flatnonzero(np.diff(offsets))
        changes = instants[changed].astype(np.int64).tolist()
        return Zone("", tuple(changes), tuple(offsets[[0, *changed]].tolist()))

    def ahead(self, instants: Times) -> Integers:
        """Return how many seconds the clock is ahead of UTC at each instant, int64 [n]."""
        if not self.name:
            return np.asarray(
                np.array(self.offsets)[np.searchsorted(self.changes, instants.astype(np.int64), "right")]
            )
        import pandas as pd

        local = pd.DatetimeIndex(instants, tz=UTC).tz_convert(ZoneInfo(self.name)).tz_localize(None)
        return np.asarray((local.to_numpy("datetime64[s]") - instants).astype(np.int64))

    def walls(self, instants: Times) -> Times:
        """Return what the clock shows at each instant."""
        return np.asarray(instants + self.ahead(instants) * ONE_SECOND)

    def instants(self, walls: Times) -> Times:
        """Return the instant of each wall time: the later of two, and for a skipped one that before it."""
        after = walls - self.ahead(walls + ONE_DAY) * ONE_SECOND
        before = walls - self.ahead(walls - ONE_DAY) * ONE_SECOND
        return np.asarray(
            np.where((self.walls(after) != walls) & (self.walls(before) == walls), before, after)
        )

    def occurrences(self, walls: Times) -> Times:
        """Return all instants at which the clock shows one of these times, in order."""
        found = np.union1d(*(walls - self.ahead(walls + side * ONE_DAY) * ONE_SECOND for side in (1, -1)))
        return np.asarray(found[np.isin(self.walls(found), walls)])

    def skips(self, walls: Times) -> Booleans:
        """Return which wall times the clock never shows, bool [n]."""
        return np.asarray(self.walls(self.instants(walls)) != walls)

    def datetimes(self, instants: Times) -> list[datetime]:
        """Return the instants as `datetime`s on this clock, each with its offset."""
        clocks: dict[int, tzinfo] = {}
        return [
            wall.replace(tzinfo=clocks.setdefault(ahead, timezone(timedelta(seconds=ahead))))
            for wall, ahead in zip(self.walls(instants).tolist(), self.ahead(instants).tolist(), strict=True)
        ]
