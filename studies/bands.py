"""How often does the truth lie inside the bands that members get with their forecasts?

    python -m studies.bands            # what is reported: later years of some stations, wards, dryers
    python -m studies.bands --earlier  # what the bands were chosen on: earlier years of other stations

Again and again members train together on what they know, forecast one and seven rows ahead, and meet the
truth. `±` is a standard error that counts the forecasts of one day, one patient or one batch as one
observation. `score` is the interval score: a band's width, and 2 / (1 - level) times what a value lies
outside, in standard deviations of the series. Smaller is better.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.datasets.episodes import episodes
from ledgerfed.datasets.health import load_health_wards
from ledgerfed.datasets.industry import load_industry
from ledgerfed.datasets.transit import load_transit
from ledgerfed.exchange import Basis
from ledgerfed.exchange.features import shared_columns
from ledgerfed.forecasting.predict import forecast
from ledgerfed.forecasting.zero_shot import installed
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.simulation.rounds import play
from ledgerfed.training.local import until

STEPS: Final = 7
HORIZONS: Final = (1, STEPS)
LEVELS: Final = (80, 95)
EVERY: Final = 9
"""Days from one forecast of a station to the next, so that every weekday has its turn."""
VISITS: Final = 38
"""Forecasts within one stay of a patient or one batch: from every hour of a stay that three hours precede, as
the model needs them, and seven follow."""
FIRST: Final = 3


@dataclass(frozen=True, slots=True)
class Moment:
    """What a member knows, the seven values that come next, and what other moments share their luck with."""

    known: Panel
    truth: Floats
    luck: object


def moment(panel: Panel, now: int, rows: int, luck: object) -> Moment:
    """Return the moment after the last value before row `now`, of which the newest `rows` are known."""
    now = 1 + int(np.flatnonzero(~np.isnan(panel.target[:now]))[-1])
    known = replace(panel, modalities=()).head(now).newest(rows)
    return Moment(known, panel.target[now : now + STEPS], luck)


def days(rows: int, earlier: bool) -> Iterator[list[Moment]]:
    """Yield what five stations know every nine days for years."""
    panels = load_transit()[0 if earlier else 1 :: 4]
    for now in range(500, 2800, EVERY) if earlier else range(3220, len(panels[0]) - STEPS, EVERY):
        yield [moment(panel, now, rows, now) for panel in panels]


def stays(panels: Sequence[Panel]) -> Iterator[list[Moment]]:
    """Yield what is known at evenly spread moments within each stay or batch but the first three."""
    runs = [episodes(panel) for panel in panels]
    for number in range(3, min(len(run) for run in runs)):
        stays = [run[number] for run in runs]
        rows = np.linspace(
            [s.start + FIRST for s in stays], [s.stop - STEPS - 1 for s in stays], VISITS, dtype=int
        )
        for row in rows.tolist():
            yield [moment(p, now, now, (p.name, number)) for p, now in zip(panels, row, strict=True)]


def measure(moments: Sequence[Moment], basis: Basis) -> list[Floats]:
    """Return by member whether a band held the truth, and its score.

    Each is float64 [horizons, levels, 2], NaN where the truth is missing.
    """
    played = play([until(m.known, STEPS) for m in moments], basis, STEPS, {}, 1, lambda _: None)
    return [compare(now, basis, played.model) for now in moments]


def compare(now: Moment, basis: Basis, model: GlobalModel) -> Floats:
    """Return what `measure` returns of one member."""
    made = forecast(now.known, basis, model, STEPS, LEVELS, pretrained=installed())
    unit = float(np.nanstd(now.known.target))
    found = np.empty((len(HORIZONS), len(LEVELS), 2))
    for i, step in enumerate(horizon - 1 for horizon in HORIZONS):
        truth = now.truth[step]
        for j, level in enumerate(LEVELS):
            lower, upper = (end[step] for end in made.bands[level])
            outside = max(lower - truth, truth - upper, 0)
            score = (upper - lower + 2 / (1 - level / 100) * outside) / unit
            found[i, j] = np.nan if np.isnan(truth) else (lower <= truth <= upper, score)
    return found


def summary(found: Floats, luck: Sequence[object]) -> str:
    """Return the share of values inside, its standard error, and the mean score."""
    there = ~np.isnan(found[:, 0])
    inside, score = found[there, 0], found[there, 1].mean()
    share = inside.mean()
    names = {name: number for number, name in enumerate(dict.fromkeys(luck))}
    groups = np.array([names[name] for name in luck])[there]
    error = np.sqrt((np.bincount(groups, inside - share) ** 2).sum()) / len(inside)
    return f"{share:6.1%} ±{error:5.1%} {score:5.2f}"


def report(name: str, basis: Basis, moments: Iterable[list[Moment]]) -> None:
    """Print a line for each horizon."""
    luck, found = [], []
    for now in moments:
        found += measure(now, basis)
        luck += [m.luck for m in now]
    table = np.array(found)
    for i, horizon in enumerate(HORIZONS):
        cells = [summary(table[:, i, j], luck) for j in range(len(LEVELS))]
        sys.stdout.write(f"{name:18}{horizon:5}   {'   '.join(cells)}\n")
        sys.stdout.flush()


def main() -> None:
    """Print the table."""
    earlier = "--earlier" in sys.argv
    sys.stdout.write(f"{'known':18}ahead   {'   '.join(f'{level:3} % band    score' for level in LEVELS)}\n")
    for rows in (75, 110, 200, 420):
        report(f"{rows} days", columns(load_transit()[0], rows), days(rows, earlier))
    if not earlier:
        wards, dryers = load_health_wards(20), load_industry()
        report("wards", columns(wards[0], 48), stays(wards))
        report("dryers", columns(dryers[0], 130), stays(dryers))


def columns(panel: Panel, rows: int) -> Basis:
    """Return the columns of members with so many rows in one piece."""
    return shared_columns(panel.target_name, panel.unit, panel.period, rows)


if __name__ == "__main__":
    main()
