"""Kinds of panel on which honest members must be admitted: generated, shipped, and read from CSV files."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np
import pandas as pd

from ledgerfed.data.datasets.health import load_health_wards
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.tasks.forecast.model.training.local import until

START: Final = np.datetime64("2024-01-01", "s")
WEEKDAYS: Final = np.array([0.2, 0.4, 0.5, 0.6, 1.0, -1.1, -1.6])
MONTH, QUARTER, YEAR = (Frequency(months, Rule.MONTHS) for months in (1, 3, 12))
Generator = np.random.Generator
Draw = Callable[[Generator, int], list[Panel]]
"""Returns a panel for each of so many members, with one row to come."""


def noise(rng: Generator, n: int, memory: float) -> Floats:
    """Return a stationary autoregression of order one with variance 1, float64 [n]."""
    shocks = rng.standard_normal(n) * np.sqrt(1 - memory**2)
    found = np.empty(n)
    last = rng.standard_normal()
    for i, shock in enumerate(shocks):
        found[i] = last = memory * last + shock
    return found


def load(rng: Generator, step: int, days: int) -> Floats:
    """Electricity: two peaks a day, quieter weekends, slow weather and quick noise, in proportion."""
    n = days * DAY // step
    hours = np.arange(n) * step / HOUR
    day, weekend = 2 * np.pi * hours / 24, (hours // 24) % 7 >= 5
    shape = -np.cos(day - rng.normal(0, 0.3)) - rng.uniform(0.2, 0.6) * np.cos(2 * day - rng.normal(0, 0.3))
    weather = noise(rng, n, np.exp(-step / (3 * DAY)))
    quick = noise(rng, n, np.exp(-step / (2 * HOUR)))
    level = 3 + 0.5 * shape - rng.uniform(0.1, 0.6) * weekend + 0.2 * weather + rng.uniform(0.05, 0.2) * quick
    return np.asarray(rng.lognormal(4, 1) * level)


def hourly(rng: Generator) -> Floats:
    """Three months of electricity."""
    return load(rng, HOUR, 90)


def quarter_hourly(rng: Generator) -> Floats:
    """Four weeks of it."""
    return load(rng, HOUR // 4, 28)


def weekly(rng: Generator) -> Floats:
    """Sales of three years: a season, a trend, promotions."""
    n = 156
    season = np.cos(2 * np.pi * np.arange(n) / 52 - rng.normal(0, 0.5))
    promoted = rng.random(n) < 0.08
    return np.asarray(
        rng.lognormal(5, 1)
        * np.exp(
            0.2 * season + rng.normal(0, 0.1) * np.arange(n) / 52 + 0.1 * noise(rng, n, 0.5) + 0.3 * promoted
        )
    )


def counts(rng: Generator) -> Floats:
    """Admissions a day: few, more spread than Poisson's, fewer on weekends."""
    n = 400
    weekend = np.arange(n) % 7 >= 5
    mean = rng.uniform(1.5, 25) * np.exp(0.2 * noise(rng, n, 0.9) - rng.uniform(0, 0.6) * weekend)
    return np.asarray(rng.poisson(mean * rng.gamma(8, 1 / 8, n)).astype(np.float64))


def uneven(rng: Generator, noises: Sequence[float]) -> Floats:
    """Daily values over four months to four years; a week and a year lie under noise of some strength."""
    n = int(rng.choice([120, 200, 400, 800, 1460]))
    week = (WEEKDAYS * rng.uniform(0.5, 1.5) + 0.2 * rng.standard_normal(7))[np.arange(n) % 7]
    year = np.cos(2 * np.pi * np.arange(n) / 365 + 1)
    return np.asarray(50 + 5 * week + 5 * year + rng.choice(noises) * noise(rng, n, rng.uniform(0.1, 0.9)))


def closed_on_sundays(rng: Generator) -> Floats:
    """A shop's takings a day: none on Sundays, most on Saturdays."""
    n = 500
    week = np.array([1, 0.9, 1, 1.1, 1.4, 1.8, 0])[np.arange(n) % 7]
    return np.asarray(rng.lognormal(3, 0.5) * week * np.exp(0.15 * noise(rng, n, 0.7)))


def prices(rng: Generator) -> Floats:
    """A random walk, day by day."""
    return np.asarray(100 * np.exp(np.cumsum(rng.normal(0, 0.01, 600))))


def monthly(rng: Generator) -> Floats:
    """Passengers of fifteen years: growth and a season that grows with it."""
    n = 180
    season = 0.2 * np.cos(2 * np.pi * np.arange(n) / 12 - rng.normal(0, 0.3))
    return np.asarray(rng.lognormal(5, 1) * np.exp(season + 0.005 * np.arange(n) + 0.05 * noise(rng, n, 0.6)))


def walk(rng: Generator, n: int) -> Floats:
    """A random walk."""
    return np.asarray(100 + np.cumsum(rng.standard_normal(n)))


def persistent(rng: Generator) -> Floats:
    """Five weeks of hours with an autocorrelation of 0.99."""
    return 20 + noise(rng, 840, 0.99)


def intermittent(rng: Generator, n: int) -> Floats:
    """Demand in 5 to 50 % of the periods, of very unequal size."""
    sizes = np.ceil(rng.lognormal(1, rng.uniform(0.3, 1.2), n))
    return np.asarray((rng.random(n) < rng.uniform(0.05, 0.5)) * sizes)


def seasonal(rng: Generator, n: int, season: int) -> Floats:
    """A season of the member's own on a trend, with 1 to 15 % of noise."""
    shape = rng.normal(0, rng.uniform(0, 0.4), season)[np.arange(n) % season]
    trend = rng.normal(0.2, 0.4) * np.arange(n) / n
    return np.asarray(
        100 * np.exp(shape + trend + rng.uniform(0.01, 0.15) * noise(rng, n, rng.uniform(0, 0.9)))
    )


def similar(rng: Generator, n: int) -> Floats:
    """One weekly pattern and one autoregression for all members."""
    return np.asarray(50 + 10 * WEEKDAYS[np.arange(n) % 7] + noise(rng, n, 0.5))


def shifted(rng: Generator) -> Floats:
    """Daily values whose level moves once, by 3 to 20 times the noise, somewhere in the newer half."""
    n = 300
    shift = rng.choice([-1, 1]) * rng.uniform(3, 20) * (np.arange(n) >= rng.integers(n // 2, n))
    return np.asarray(50 + WEEKDAYS[np.arange(n) % 7] + noise(rng, n, 0.4) + shift)


def unrelated(rng: Generator) -> Floats:
    """A year of days from one of six processes."""
    n, shocks = 365, rng.standard_normal(366)
    regime = np.cumsum(rng.random(n) < 0.03) % 2
    processes = (
        20 + shocks[1:] + rng.uniform(-0.8, 0.8) * shocks[:-1],
        walk(rng, n) + 2 * shocks[1:],
        20 + 5 * regime + shocks[1:],
        intermittent(rng, n),
        seasonal(rng, n, 7),
        similar(rng, n),
    )
    return np.asarray(processes[rng.integers(len(processes))])


def panels(
    step: int | Frequency, draw: Callable[[Generator], Floats], rng: Generator, members: int
) -> list[Panel]:
    """Return a panel for each member; they end at the same time."""
    series, frequency = [draw(rng) for _ in range(members)], Frequency.of(step)
    most = max(len(values) for values in series)
    found = []
    for i, values in enumerate(series):
        times = frequency.grid(np.array([START]), np.arange(most - len(values), most + 1))
        target = np.append(values, np.nan)
        found.append(Panel(f"m{i}", frequency.period, times, target, "y", "", rule=frequency.rule))
    return found


def _some(found: Sequence[Panel], rng: Generator, members: int) -> list[Panel]:
    return [
        until(replace(found[i], modalities=()), 1) for i in rng.permutation(len(found))[:members].tolist()
    ]


def stations(rng: Generator, members: int) -> list[Panel]:
    """Return two months to four years of some stations' riders, up to a day that is drawn."""
    found = load_transit()
    stop, days = int(rng.integers(1500, len(found[0]))), int(rng.choice([60, 150, 400, 1460]))
    return _some([panel.head(stop).newest(days) for panel in found], rng, members)


def from_csv(path: Path) -> Draw:
    """Return how members are drawn from a file with a column of times and one column for each member.

    Each draw ends at a row in the newer half of the file.
    """
    table = pd.read_csv(path, index_col=0, parse_dates=True)
    times = table.index.to_numpy("datetime64[s]")
    step = int(np.median(np.diff(times).astype(np.int64)))
    frequency = Frequency(round(step / MONTH.period), Rule.MONTHS) if step >= 28 * DAY else Frequency(step)
    found = [
        Panel(str(name), frequency.period, times, values.to_numpy(np.float64), "y", "", rule=frequency.rule)
        for name, values in table.items()
    ]

    def draw(rng: Generator, members: int) -> list[Panel]:
        stop = int(rng.integers(len(times) // 2, len(times)))
        return _some([panel.head(stop) for panel in found], rng, members)

    return draw


_GENERATED: Final[Mapping[str, tuple[int | Frequency, Callable[[Generator], Floats]]]] = {
    "hourly load": (HOUR, hourly),
    "15-minute load": (HOUR // 4, quarter_hourly),
    "daily counts": (DAY, counts),
    "uneven lengths": (DAY, partial(uneven, noises=(5,))),
    "uneven, noise 1 to 20": (DAY, partial(uneven, noises=(1, 5, 20))),
    "closed Sundays": (DAY, closed_on_sundays),
    "daily prices": (DAY, prices),
    "weekly sales": (WEEK, weekly),
    "monthly growth": (MONTH, monthly),
    "5-minute random walks": (HOUR // 12, partial(walk, n=900)),
    "hourly, autocorrelation 0.99": (HOUR, persistent),
    "intermittent days": (DAY, partial(intermittent, n=200)),
    "intermittent months": (MONTH, partial(intermittent, n=48)),
    "short seasonal months": (MONTH, partial(seasonal, n=40, season=12)),
    "short seasonal quarters": (QUARTER, partial(seasonal, n=28, season=4)),
    "unrelated months": (MONTH, partial(seasonal, n=180, season=12)),
    "unrelated days": (DAY, unrelated),
    "similar long series": (DAY, partial(similar, n=3000)),
    "yearly random walks, 150 rows": (YEAR, partial(walk, n=150)),
    "yearly random walks, 22 rows": (YEAR, partial(walk, n=22)),
    "level shifts": (DAY, shifted),
}
KINDS: Final[Mapping[str, Draw]] = {
    **{name: partial(panels, *generated) for name, generated in _GENERATED.items()},
    "transit": stations,
    "health": lambda rng, members: _some(load_health_wards(), rng, members),
    "dryer power": lambda rng, members: _some(load_industry("AgitatorPower"), rng, members),
    "dryer temperature": lambda rng, members: _some(load_industry("DryerTemp"), rng, members),
}
"""The last four are real data that ledgerfed ships; all others are generated."""
