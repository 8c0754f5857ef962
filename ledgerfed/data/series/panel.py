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
    """The covariates from one source: readings of several channels, on a clock of their own.

    Attributes
    ----------
    name : str
        The source's name, such as "weather".
    channels : tuple of str
        The names of the quantities that are read.
    times : ndarray
        When each of the n readings was made, datetime64[s] [n], strictly increasing.
    values : ndarray
        The readings, float64 [n, channels]; NaN where one is missing.
    known_ahead : bool, default False
        Whether values are known before their time, as those of a calendar are. Only then may a forecast use
        them at lag 0.
    valid_for : int, optional
        For how many seconds a reading is valid at most; by default until the next one.
    units : tuple of str, optional
        The unit of each channel.
    age : ndarray, optional
        Set once the modality is aligned to a panel's grid: the seconds since each reading was made,
        int64 [n, channels]; -1 where there is none.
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
        """Return the readings of one channel.

        Parameters
        ----------
        channel : str
            The channel's name.

        Returns
        -------
        ndarray
            Its values, float64 [n].

        Raises
        ------
        NotFoundError
            There is no channel of this name.
        """
        if channel not in self.channels:
            raise NotFoundError(f"{self.name!r} has no channel {channel!r}, only {list(self.channels)}")
        return self.values[:, self.channels.index(channel)]

    def until(self, time: np.datetime64) -> Modality:
        """Return the readings that are known before a time.

        Parameters
        ----------
        time : numpy.datetime64
            The first time whose reading is not known yet.

        Returns
        -------
        Modality
            The earlier readings, or all if the modality is known ahead.

        Raises
        ------
        InvalidValueError
            Nothing is known before `time`.
        """
        if self.known_ahead:
            return self
        n = int(np.searchsorted(self.times, time))
        age = None if self.age is None else self.age[:n]
        return replace(self, times=self.times[:n], values=self.values[:n], age=age)


@dataclass(frozen=True, slots=True, eq=False)
class Panel:
    """One series: a target on a regular time grid of T rows, with its covariates.

    Attributes
    ----------
    name : str
        The series' name.
    period : int
        The mean distance of two rows, in seconds.
    times : ndarray
        The time of each row, datetime64[s] [T]. No row is skipped.
    target : ndarray
        The values to forecast, float64 [T]; NaN where one is missing.
    target_name : str
        What the target measures.
    unit : str
        The target's unit.
    modalities : tuple of Modality, optional
        The covariates, grouped by their source.
    rule : Rule, default Rule.SECONDS
        What the grid counts: seconds, business days, months or plain steps.
    zone : Zone, optional
        The local clock whose wall times the panel and its modalities have. A series of dates has none.
    cycle : float, default 0
        The number of rows in a season that the member has named, or 0.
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
        """Return the times of rows, which may lie before the first or after the last.

        Parameters
        ----------
        rows : array_like of int
            Positions on the grid; 0 is the panel's first row.

        Returns
        -------
        ndarray
            Their times, datetime64[s].
        """
        return self.frequency.grid(self.times, rows)

    def instants(self, times: Times) -> Times:
        """Convert times of the grid to UTC.

        Parameters
        ----------
        times : ndarray
            Wall times on the panel's clock, datetime64[s].

        Returns
        -------
        ndarray
            The same times in UTC; unchanged if the panel has no zone.
        """
        return times if self.zone is None else self.zone.instants(times)

    def rows_at(self, instants: ArrayLike) -> Integers:
        """Return the row in which each instant falls.

        Parameters
        ----------
        instants : array_like of datetime64
            Times [n], in UTC if the panel has a zone.

        Returns
        -------
        ndarray
            The rows, int64 [n]; they may lie off the panel.
        """
        times = np.asarray(instants, "datetime64[s]")
        return self.frequency.rows(self.times[0], times if self.zone is None else self.zone.walls(times))

    def modality(self, name: str) -> Modality:
        """Return one of the panel's modalities.

        Parameters
        ----------
        name : str
            The modality's name.

        Returns
        -------
        Modality
            The modality of that name.

        Raises
        ------
        NotFoundError
            The panel lacks it.
        """
        for modality in self.modalities:
            if modality.name == name:
                return modality
        raise NotFoundError(
            f"{self.name!r} has no modality {name!r}, only {[m.name for m in self.modalities]}"
        )

    def has(self, modality: str, channel: str) -> bool:
        """Return whether the panel has a covariate.

        Parameters
        ----------
        modality : str
            The name of its modality.
        channel : str
            The name of its channel.

        Returns
        -------
        bool
            True if the channel is there, even without any reading.
        """
        return any(m.name == modality and channel in m.channels for m in self.modalities)

    def newest(self, rows: int) -> Panel:
        """Return the end of the panel.

        Parameters
        ----------
        rows : int
            How many of the last rows to keep, 1 or more.

        Returns
        -------
        Panel
            Those rows, or all if there are fewer. The modalities stay whole.
        """
        return replace(self, times=self.times[-rows:], target=self.target[-rows:])

    def head(self, stop: int) -> Panel:
        """Return the panel as it was known just before a row.

        Parameters
        ----------
        stop : int
            The first row that is not known yet, from 1 to T.

        Returns
        -------
        Panel
            The rows before it, with the readings that were known by then.

        Raises
        ------
        InvalidValueError
            `stop` is not in [1, T], or a modality had no reading yet.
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
