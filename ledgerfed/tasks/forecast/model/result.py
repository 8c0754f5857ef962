"""Point forecasts with their prediction intervals, as values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

import numpy as np

from ledgerfed.data.series.arrays import Floats, Times
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.data.series.zones import Zone

Bands = Mapping[float, tuple[Floats, Floats]]
"""Prediction intervals: for each level in per cent the lower and the upper ends, float64 [h] each."""


@dataclass(frozen=True, slots=True, eq=False)
class ModelForecast:
    """What an added model gives to the ensemble: its `point` forecasts, float64 [h], and its `bands`.

    `bands` is None if the model makes no prediction intervals.
    """

    point: Floats
    bands: Bands | None = None


@dataclass(frozen=True, slots=True)
class Part:
    """A model tried for a forecast: a family's name, or another such as `global`, `chronos-2` or `own`.

    `weight` is its share of the forecast and `alone` that of the forecast without the federation, both as
    means over the horizons. `error` is its RMSE in rolling-origin validation, in the target's unit; None if
    it was not validated. `chosen` marks the family that makes the update.
    """

    name: str
    weight: float
    alone: float
    error: float | None = None
    parameters: Mapping[str, float] = field(default_factory=dict)
    chosen: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class PastErrors:
    """The `errors` of a forecast's h rows at n earlier origins, in the target's unit, float64 [n, h].

    `limits` are the smallest and the largest value that the series can have.
    """

    errors: Floats
    limits: tuple[float, float]


@dataclass(frozen=True, slots=True, eq=False)
class Forecast:
    """Forecasts of the next rows of one series: `times` [h], `mean` float64 [h] in the target's unit.

    `alone` is the forecast of the member's own models without the shared one, `naive` repeats the last
    season, float64 [h] each; `after` is the time of the newest value in the member's table. `bands` maps a
    level in per cent to the band's lower and upper ends, float64 [h] each; widths were measured up to
    `measured` rows ahead and are extrapolated from there on. `rests` explains what the forecast is made from
    if the series is too short for a model of its own, else it is empty. `closed` are the times between that
    are left out, since the series never has values there.

    If the series has a `zone`, all times are instants in UTC. `rule` is that of its frequency. `parts` are
    the models that were tried, the heaviest first, and `notes` say which of them failed. `past` is there
    only if it was asked for.
    """

    series: str
    after: np.datetime64
    times: Times
    mean: Floats
    alone: Floats
    naive: Floats
    bands: Bands
    measured: int
    rests: str = ""
    closed: Times = field(default_factory=lambda: np.array([], "datetime64[s]"))
    zone: Zone | None = None
    rule: Rule = Rule.SECONDS
    parts: tuple[Part, ...] = ()
    notes: tuple[str, ...] = ()
    past: PastErrors | None = None

    def dated(self, times: Times) -> list[datetime] | list[int]:
        """Return times of this forecast as a table holds them.

        They are `datetime`s, on the local clock and with its offset if there is a `zone`; counted rows are
        their numbers.
        """
        seconds = times.astype("datetime64[s]")
        if self.zone is not None:
            return self.zone.datetimes(seconds)
        dated: list[datetime] | list[int] = (
            seconds.astype(np.int64) if self.rule is Rule.STEPS else seconds
        ).tolist()
        return dated

    def label(self, time: np.datetime64) -> str:
        """Return a time of this forecast for messages: on the local clock, or the number of its row."""
        if self.zone is not None:
            return self.zone.datetimes(np.array([time], "datetime64[s]"))[0].isoformat()
        return Frequency(1, self.rule).label(time)


@dataclass(frozen=True, slots=True, eq=False)
class Forecasts:
    """The forecasts of a member's series; `notes` say which series have none or lacked data, and why."""

    found: tuple[Forecast, ...]
    notes: tuple[str, ...]

    def in_words(self) -> str:
        """Return the first forecast as text, or the number of series if there are several."""
        first = self.found[0]
        if len(self.found) == 1:
            return f"{first.mean[0]:.4g} for {first.label(first.times[0])}"
        return f"{len(self.found)} series, up to horizon {max(len(f.times) for f in self.found)}"


def in_words(time: np.datetime64) -> str:
    """Return a time in ISO 8601, without the time of day at midnight."""
    return str(time).removesuffix("T00:00:00")


def with_part(parts: tuple[Part, ...], new: Part) -> tuple[Part, ...]:
    """Return the parts of a forecast after a `new` one has taken its share; one without any is not listed."""
    if not new.weight and not new.alone:
        return parts
    kept = (
        replace(one, weight=one.weight * (1 - new.weight), alone=one.alone * (1 - new.alone)) for one in parts
    )
    return (*kept, new)
