"""Measures the CPU time of `cross_validation` on generated series, relative to statsforecast's.

    python benchmarks/forecast/cross_validation_cost.py [--kinds KIND ...] [--series 4] [--windows 2]

Both forecast the same windows of the same table, in this process and on one thread. statsforecast runs
AutoETS, AutoTheta and MSTL with its defaults, which fit every window anew and make no intervals. ledgerfed's
time includes `simulate`, and it uses no pretrained model. Both first run on a small table, so that no import
is timed. AutoETS gets no season of more than 24 rows, which would make it slow and the target easy. The RMSE
is printed so that a saving which costs accuracy shows.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
import warnings
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
import pandas as pd
from statsforecast import StatsForecast
from threadpoolctl import threadpool_limits

import ledgerfed as lf
from benchmarks.forecast.accuracy import ENVIRONMENT, positive
from benchmarks.forecast.accuracy_data import GENERAL
from benchmarks.forecast.accuracy_report import TOGETHER, table
from benchmarks.forecast.accuracy_rivals import model


@dataclass(frozen=True, slots=True)
class Kind:
    """Series of so many `rows` at a pandas frequency, with `seasons` in rows, forecast `h` rows ahead."""

    freq: str
    rows: int
    h: int
    seasons: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Cost:
    """What a model's cross-validation took, and the mean over the series of its RMSE."""

    cpu_seconds: float
    rmse: float


KINDS: Mapping[str, Kind] = {
    "monthly": Kind("MS", 120, 12, (12,)),
    "daily": Kind("D", 365, 14, (7,)),
    "hourly": Kind("h", 6 * 168, 24, (24, 168)),
    "hourly-week": Kind("h", 7 * 168, 168, (24, 168)),
    "five-minute": Kind("5min", 7 * 288, 36, (288,)),
}


def generated(kind: Kind, series: int) -> pd.DataFrame:
    """Return series with a wave for each season, a wandering level and noise."""
    rng, steps = np.random.default_rng(0), np.arange(kind.rows)
    waves = sum(
        rng.uniform(5, 15, (series, 1)) * np.sin(2 * np.pi * (steps / season + rng.random((series, 1))))
        for season in kind.seasons
    )
    level = 100 + rng.normal(0, 0.3, (series, kind.rows)).cumsum(axis=1)
    return pd.DataFrame(
        {
            "unique_id": np.repeat([f"s{number}" for number in range(series)], kind.rows),
            "ds": np.tile(pd.date_range(end="2024-06-01", periods=kind.rows, freq=kind.freq), series),
            "y": (level + waves + rng.normal(0, 2, level.shape)).ravel(),
        }
    )


def cross_validation(name: str, df: pd.DataFrame, kind: Kind, windows: int) -> pd.DataFrame:
    if name == TOGETHER:
        return lf.simulate(df, kind.h).cross_validation(n_windows=windows, step_size=kind.h)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # of candidates that the automatic models try and discard
        rival = StatsForecast([model(name, kind.seasons)], freq=kind.freq)
        return rival.cross_validation(df=df, h=kind.h, n_windows=windows, step_size=kind.h)


def cost(name: str, df: pd.DataFrame, kind: Kind, windows: int) -> Cost:
    """Return what a model takes; RuntimeError: it forecast other rows than those of the windows."""
    started = time.process_time()
    found = cross_validation(name, df, kind, windows)
    seconds = time.process_time() - started
    asked = df.groupby("unique_id").tail(windows * kind.h)
    if sorted(found["y"]) != sorted(asked["y"]):
        raise RuntimeError(f"{name} did not forecast the last {windows * kind.h} rows of each series")
    squares = (found[name] - found["y"]) ** 2
    return Cost(seconds, float(np.sqrt(squares.groupby(found["unique_id"]).mean()).mean()))


def row(label: str, costs: Mapping[str, Cost]) -> list[str]:
    """Return the seconds of each model, ledgerfed's relative to all rivals' together, and its RMSE."""
    own, rivals = costs[TOGETHER], [costs[name] for name in GENERAL]
    return [
        label,
        *(f"{one.cpu_seconds:.1f} s" for one in (own, *rivals)),
        f"**{own.cpu_seconds / sum(one.cpu_seconds for one in rivals):.2f}**",
        f"{own.rmse / min(one.rmse for one in rivals):.2f}",
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=[*KINDS])
    parser.add_argument("--series", type=positive, default=4, help="fewer than 4 make no federation")
    parser.add_argument("--windows", type=positive, default=2)
    asked = parser.parse_args()
    os.environ.update(ENVIRONMENT)
    names, small, rows = (TOGETHER, *GENERAL), Kind("MS", 60, 3, (12,)), []
    for name in names:
        cost(name, generated(small, 4), small, 1)
    with threadpool_limits(1):
        for label in asked.kinds:
            sys.stderr.write(f"{label}\n")
            kind = KINDS[label]
            costs = {name: cost(name, generated(kind, asked.series), kind, asked.windows) for name in names}
            rows.append(row(f"{label}, {kind.rows:,} rows, horizon {kind.h}", costs))
    heading = [f"{asked.series} series, {asked.windows} windows", *names, "CPU to all three", "RMSE to best"]
    sys.stdout.write(f"{table(heading, rows)}\n")


if __name__ == "__main__":
    main()
