"""Are honest members with ordinary data admitted by the rules that follow from a founder's few decisions?

    python -m studies.honest_admission

Eight members play three rounds, in four federations for each kind of data; then again with two of them
hostile. The data are generated, and no threshold was set on them. A line says how many updates were refused
and why, in the rounds that were certified, and how many rounds were given up.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.errors import RoundAbortedError
from ledgerfed.evaluation.attacks.hostile import Attack, play_rounds
from ledgerfed.exchange.features import shared_columns
from ledgerfed.membership.defaults import configuration
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.series.frequency import DAY, WEEK
from ledgerfed.simulation.attacks import FreeRider, SignFlip
from ledgerfed.training.local import prepare_and_fit

HOUR: Final = 3600
MEMBERS, ROUNDS, FEDERATIONS = 8, 3, 4
START: Final = np.datetime64("2024-01-01", "s")
WEEKDAYS: Final = np.array([0.2, 0.4, 0.5, 0.6, 1.0, -1.1, -1.6])
Generator = np.random.Generator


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
    return rng.poisson(mean * rng.gamma(8, 1 / 8, n)).astype(np.float64)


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


KINDS: Final[Mapping[str, tuple[int, Callable[[Generator], Floats]]]] = {
    "hourly load": (HOUR, hourly),
    "15-minute load": (HOUR // 4, quarter_hourly),
    "daily counts": (DAY, counts),
    "uneven lengths": (DAY, partial(uneven, noises=(5,))),
    "uneven, noise 1 to 4": (DAY, partial(uneven, noises=(2.5, 5, 10))),
    "uneven, noise 1 to 20": (DAY, partial(uneven, noises=(1, 5, 20))),
    "closed Sundays": (DAY, closed_on_sundays),
    "daily prices": (DAY, prices),
    "weekly sales": (WEEK, weekly),
    "monthly growth": (30 * DAY, monthly),
}


def panels(step: int, draw: Callable[[Generator], Floats], rng: Generator, members: int) -> list[Panel]:
    """Return a panel for each member; they end at the same time."""
    series = [draw(rng) for _ in range(members)]
    most = max(len(values) for values in series)
    found = []
    for i, values in enumerate(series):
        times = START + np.arange(most - len(values), most + 1) * np.timedelta64(step, "s")
        found.append(Panel(f"m{i}", step, times, np.append(values, np.nan), "y", ""))
    return found


def play(found: Sequence[Panel], step: int, attacks: Mapping[int, Attack]) -> Counter[tuple[str, str]]:
    """Return how often whose updates were told what, and how many rounds were given up."""
    rows = int(np.median([len(panel) - 1 for panel in found]))
    basis = shared_columns("y", "", step, rows)
    ready = [prepare_and_fit(panel, basis, 1) for panel in found]
    config = configuration("study", basis, len(found))
    told: Counter[tuple[str, str]] = Counter()
    for outcome in play_rounds(config, [b for b, _ in ready], [m for _, m in ready], attacks, ROUNDS):
        if isinstance(outcome, RoundAbortedError):
            told["round", "given up"] += 1
            continue
        for verdict in outcome.verdicts:
            who = "hostile" if verdict.index in attacks else "honest"
            told[who, verdict.reason.value] += 1
    return told


def in_words(told: Counter[tuple[str, str]], rounds: int) -> str:
    """Return who was refused how often and why."""
    parts = []
    for who in ("honest", "hostile"):
        every = sum(count for (whose, _), count in told.items() if whose == who)
        reasons = {why: n for (whose, why), n in told.items() if whose == who and why != "admitted"}
        why = ", ".join(f"{reason} {count}" for reason, count in sorted(reasons.items()))
        parts += [f"{who} refused {sum(reasons.values())} of {every}{f' ({why})' * bool(why)}"] * bool(every)
    return "; ".join([*parts, f"rounds given up {told['round', 'given up']} of {rounds}"])


def main() -> None:
    """Print what became of each kind of data, without and with two hostile members of eight."""
    for name, (step, draw) in KINDS.items():
        for label, hostile in (("all honest", False), ("two hostile", True)):
            told: Counter[tuple[str, str]] = Counter()
            for seed in range(FEDERATIONS):
                found = panels(step, draw, np.random.default_rng([seed, 12]), MEMBERS)
                told += play(found, step, {0: SignFlip(), 1: FreeRider(seed)} if hostile else {})
            sys.stdout.write(f"{name}, {label}: {in_words(told, FEDERATIONS * ROUNDS)}\n")
            sys.stdout.flush()
    crowd = panels(DAY, counts, np.random.default_rng(40), 40)
    sys.stdout.write(f"daily counts, 40 members: {in_words(play(crowd, DAY, {}), ROUNDS)}\n")


if __name__ == "__main__":
    main()
