"""A member's private data: one target series and its modalities, each on its own clock."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.series.arrays import Booleans, Floats, Integers, Times, read_only_floats, read_only_times
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.data.series.zones import Zone
from ledgerfed.errors import InvalidValueError, NotFoundError


@dataclass(frozen=True, slots=True, eq=False)
class Modality:
    """Readings of several channels on one clock.

    `times` is datetime64[s] [n], strictly increasing; `values` float64 [n, channels], NaN where a reading is
    missing. A modality that is `known_ahead` (a calendar, a fixture list) is known before its time and may be
    used for a forecast at lag 0. A reading is valid until the next one, but no longer than `valid_for`
    seconds if that is given. `units`, if given, name the unit of each channel.

    `align` sets `age`, int64 [n, channels]: the seconds since each reading was made, -1 where there is none.
    """

    name: str
    channels: tuple[str, ...]
    times: Times
    values: Floats
    known_ahead: bool = False
    valid_for: int | None = None
    units: tuple[str, ...] = ()
    age: Integers | None = None

    def __post_init__(self) -> None:
        require_names(f"the channels of {self.name!r}", self.channels)
        if self.units and len(self.units) != len(self.channels):
            raise InvalidValueError(
                f"{self.name!r} has {len(self.channels)} channels but {len(self.units)} units"
            )
        if self.valid_for is not None and self.valid_for < 0:
            raise InvalidValueError(f"{self.name!r}: valid_for must be 0 s or more, got {self.valid_for}")
        times = read_only_times(f"the times of {self.name!r}", self.times)
        shape = (len(times), len(self.channels))
        object.__setattr__(self, "times", times)
        object.__setattr__(self, "values", read_only_floats(f"{self.name!r}", self.values, shape))

    @property
    def observed(self) -> Booleans:
        """Where there is a reading, bool [n, channels]."""
        return ~np.isnan(self.values)

    def column(self, channel: str) -> Floats:
        """Return one channel, float64 [n]; NotFoundError: there is none of this name."""
        if channel not in self.channels:
            raise NotFoundError(f"{self.name!r} has no channel {channel!r}, only {list(self.channels)}")
        return self.values[:, self.channels.index(channel)]

    def until(self, time: np.datetime64) -> Modality:
        """Return the readings known before `time`: all of them if the modality is known ahead.

        Raises:
            InvalidValueError: nothing is known before `time`.
        """
        if self.known_ahead:
            return self
        n = int(np.searchsorted(self.times, time))
        age = None if self.age is None else self.age[:n]
        return replace(self, times=self.times[:n], values=self.values[:n], age=age)


@dataclass(frozen=True, slots=True, eq=False)
class Panel:
    """One target on a regular grid, and its modalities.

    `period` is the mean grid step in seconds, and `rule` what the grid counts (`series.frequency`). `times`
    are datetime64[s] [T], `target` float64 [T] with NaN where it is missing; `target_name` and `unit` say
    what it measures. With a `zone`, the times of panel and modalities are wall times of that clock
    (`series.zones`); a series of dates has none. `cycle` is the number of rows in a season that the member
    has named, or 0.
    """

    name: str
    period: int
    times: Times
    target: Floats
    target_name: str
    unit: str
    modalities: tuple[Modality, ...] = ()
    rule: Rule = Rule.SECONDS
    zone: Zone | None = None
    cycle: float = 0.0

    def __post_init__(self) -> None:
        require_names(f"the modalities of {self.name!r}", tuple(m.name for m in self.modalities), least=0)
        times = read_only_times(f"the times of {self.name!r}", self.times)
        require_grid(self.name, times, self.period, self.rule)
        object.__setattr__(self, "times", times)
        object.__setattr__(
            self, "target", read_only_floats(f"the target of {self.name!r}", self.target, times.shape)
        )

    def __len__(self) -> int:
        return len(self.times)

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of the grid."""
        return Frequency.of(self.period, self.rule)

    def grid(self, rows: ArrayLike) -> Times:
        """Return the times of these rows, which may lie before the first or after the last."""
        return self.frequency.grid(self.times, rows)

    def instants(self, times: Times) -> Times:
        """Return times of the grid in UTC; without a zone, as they are."""
        return times if self.zone is None else self.zone.instants(times)

    def rows_at(self, instants: ArrayLike) -> Integers:
        """Return the row in which each of the `instants` [n] falls, int64 [n]; it may lie off the panel."""
        times = np.asarray(instants, "datetime64[s]")
        return self.frequency.rows(self.times[0], times if self.zone is None else self.zone.walls(times))

    def modality(self, name: str) -> Modality:
        """Return the modality of that name; NotFoundError: the panel lacks it."""
        for modality in self.modalities:
            if modality.name == name:
                return modality
        raise NotFoundError(
            f"{self.name!r} has no modality {name!r}, only {[m.name for m in self.modalities]}"
        )

    def has(self, modality: str, channel: str) -> bool:
        """Return whether the panel has that channel of that modality, even without any reading."""
        return any(m.name == modality and channel in m.channels for m in self.modalities)

    def newest(self, rows: int) -> Panel:
        """Return the last `rows` rows of the panel, or all if there are fewer."""
        return replace(self, times=self.times[-rows:], target=self.target[-rows:])

    def head(self, stop: int) -> Panel:
        """Return the panel as it was known just before grid row `stop`.

        Raises:
            InvalidValueError: `stop` is not in [1, T], or a channel had no reading yet.
        """
        if not 1 <= stop <= len(self):
            raise InvalidValueError(f"{self.name!r} has rows 1..{len(self)}, not {stop}")
        end = self.grid([stop])[0]
        return replace(
            self,
            times=self.times[:stop],
            target=self.target[:stop],
            modalities=tuple(m.until(end) for m in self.modalities),
        )


def align(panel: Panel) -> Panel:
    """Return the panel with every modality on its grid: at each time the last reading that is still valid.

    Missing values stay NaN, nothing is interpolated.
    """
    return replace(panel, modalities=tuple(_on_grid(m, panel.times) for m in panel.modalities))


def _on_grid(modality: Modality, grid: Times) -> Modality:
    n, channels = modality.values.shape
    readings = np.where(np.isnan(modality.values), -1, np.arange(n)[:, None])
    latest = np.vstack([np.full((1, channels), -1), np.maximum.accumulate(readings, axis=0)])
    row = latest[np.searchsorted(modality.times, grid, side="right")]
    valid, age = row >= 0, (grid[:, None] - modality.times[row]).astype(np.int64)
    if modality.valid_for is not None:
        valid &= age <= modality.valid_for
    if modality.age is not None and modality.age.shape == modality.values.shape:  # it was aligned before
        age += modality.age[row, np.arange(channels)]
    values = np.where(valid, modality.values[row, np.arange(channels)], np.nan)
    return replace(modality, times=grid, values=values, valid_for=0, age=np.where(valid, age, -1))


def require_names(what: str, names: tuple[str, ...], least: int = 1) -> None:
    """Raise InvalidValueError unless `names` are at least `least` different, non-empty strings."""
    if len(names) < least or len(set(names)) != len(names) or not all(names):
        raise InvalidValueError(f"{what} must be {least} or more different names, got {list(names)}")


def require_grid(name: str, times: Times, period: int, rule: Rule = Rule.SECONDS) -> None:
    """Raise InvalidValueError unless `times` step by exactly `period` seconds, or as the `rule` has it."""
    if period < 1:
        raise InvalidValueError(f"the period of {name!r} must be at least 1 second, got {period}")
    frequency = Frequency.of(period, rule)
    wrong = np.diff(frequency.ticks(times)) != frequency.count
    if wrong.any():
        at = int(np.argmax(wrong))
        step = f"{period} s" if rule is Rule.SECONDS else frequency
        raise InvalidValueError(
            f"the grid of {name!r} steps from {times[at]} to {times[at + 1]}, not by {step}; "
            "put NaN in the target where a time is missing"
        )
