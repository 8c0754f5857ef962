"""What does it change to take a target in logarithms, and does `suits_logarithm` know where?

    python -m studies.logarithms

Members forecast one to seven rows ahead, again and again, once in the target's own unit and once in
logarithms: root mean squared error in standard deviations of the series, the share of values inside the bands
at 80 and 95 %, and how often the rule takes logarithms. Its thresholds were set on earlier years of the
stations, on patients, dryers and other draws of the shops. The shops are made up: takings that are
several times as high in summer.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

import numpy as np

from ledgerfed.datasets.health import load_health_wards
from ledgerfed.datasets.industry import load_industry
from ledgerfed.exchange import Basis
from ledgerfed.forecasting.predict import forecast
from ledgerfed.membership.log_transform import suits_logarithm
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.simulation.rounds import play
from ledgerfed.training.local import until
from studies.bands import LEVELS, STEPS, Moment, columns, days, moment, stays

DAY: Final = 86_400
SENSES: Final = (0.7, 0.8, 1.0, 1.1, 1.9)
"""How strongly each shop feels the season."""
WEEK: Final = np.array([0.8, 0.85, 0.9, 0.95, 1.15, 1.5, 1.45])


def shops(seed: int, rows: int) -> Iterator[list[Moment]]:
    """Yield what five shops know every 13 days for a year."""
    rng, length = np.random.default_rng(seed), rows + 365 + STEPS
    day, weather = np.arange(length), np.zeros(length)
    for now in range(1, length):
        weather[now] = 0.7 * weather[now - 1] + 2.2 * rng.standard_normal()
    warmth = weather - 11 * np.cos(2 * np.pi * day / 365.25)
    times = np.datetime64("2024-01-01", "s") + day * np.timedelta64(DAY, "s")
    panels = [
        Panel(f"shop {sense}", DAY, times, takings, "takings", "")
        for sense in SENSES
        for takings in [
            800 * np.exp(0.055 * sense * warmth + 0.12 * rng.standard_normal(length)) * WEEK[day % 7]
        ]
    ]
    for now in range(rows, length - STEPS, 13):
        yield [moment(panel, now, rows, now) for panel in panels]


def measure(moments: Sequence[Moment], basis: Basis) -> list[Floats]:
    """Return by member the squared errors and whether each band held the truth, float64 [3, STEPS] each."""
    model = play([until(m.known, STEPS) for m in moments], basis, STEPS, {}, 1, lambda _: None).model
    found = []
    for now in moments:
        made = forecast(now.known, basis, model, STEPS, LEVELS)
        squares = ((now.truth - made.mean) / np.nanstd(now.known.target)) ** 2
        inside = [(lower <= now.truth) & (now.truth <= upper) for lower, upper in made.bands.values()]
        found.append(np.where(np.isnan(now.truth), np.nan, np.array([squares, *inside], dtype=float)))
    return found


def report(name: str, basis: Basis, moments: Iterator[list[Moment]], every: int = 1) -> None:
    """Print a line: both units beside each other, and how often the rule takes logarithms."""
    asked = list(islice(moments, 0, None, every))
    cells = []
    for taken in (False, True):
        unit = replace(basis, logarithm=taken)
        squares, *inside = np.nanmean([row for now in asked for row in measure(now, unit)], axis=(0, 2))
        cells.append(f"{np.sqrt(squares):6.3f} {inside[0]:6.1%} {inside[1]:6.1%}")
    yes = np.mean([suits_logarithm([m.known for m in now]) for now in asked])
    sys.stdout.write(f"{name:18}{'   '.join(cells)}   {yes:5.0%}\n")
    sys.stdout.flush()


def main() -> None:
    """Print the table."""
    sys.stdout.write(f"{'known':18}{'own unit':20}   {'logarithms':20}   taken\n")
    for rows in (120, 240, 420):
        known = list(shops(1, rows))
        report(f"shops, {rows} days", columns(known[0][0].known, rows), iter(known))
    for rows in (110, 420):
        known = list(days(rows, earlier=False))
        report(f"stations, {rows}", columns(known[0][0].known, rows), iter(known), 6)
    wards, dryers = load_health_wards(20), load_industry()
    report("wards", columns(wards[0], 48), stays(wards), 3)
    report("dryers", columns(dryers[0], 130), stays(dryers), 3)


if __name__ == "__main__":
    main()
