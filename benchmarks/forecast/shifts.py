"""Holds forecasts after a level shift to last week's value, with the defaults of `ledgerfed.simulate`.

    python benchmarks/forecast/shifts.py pedestrians.csv [--part development]

The file has the daily counts (`ds`, `y`) of one pedestrian sensor in Melbourne, from
examples/example_pedestrians_covid.csv of github.com/facebook/prophet (MIT). The other shifts are generated,
and put into a year of four stations of the shipped railway data. The development part has the years before
2009, and the lockdown is in neither part's choice of constants.

A figure is the mean absolute error at horizons 1 to 7 over that of last week's value; each forecast's errors
count in units of its mean true value. The 95 % intervals are from a bootstrap of federations.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.forecast.yearly_seasons import long, railway
from ledgerfed.data.series.arrays import Floats

WEEK, YEAR, LEVEL, MEMBERS = 7, 365, 80, 4
FACTORS = (0.15, 0.4, 0.7, 1.3, 1.85)
LENGTHS = (1, 5, 10, 20)
CALM = 40
YEARS = {"development": slice("2001", "2008"), "report": slice("2009", "2016")}


@dataclass(frozen=True, slots=True, eq=False)
class Case:
    """A federation's rows, a column for each member; the last week is forecast."""

    kind: str
    rows: pd.DataFrame


def lockdown(file: str) -> Iterator[Case]:
    """Yield the pedestrians from each Sunday between 29 March and 31 May 2020."""
    counts = pd.read_csv(file, parse_dates=["ds"], index_col="ds").rename(columns={"y": "sensor"})
    for origin in pd.date_range("2020-03-29", "2020-05-31", freq="7D"):
        yield Case("the lockdown", counts[: origin + pd.Timedelta(days=WEEK)])


def generated(part: str) -> Iterator[Case]:
    """Yield shifts that ended two to six weeks before the forecast, and then weeks without any."""
    stations, rng = railway().loc[YEARS[part]], np.random.default_rng([*YEARS].index(part))

    def drawn() -> pd.DataFrame:
        first = rng.integers(len(stations) - YEAR - WEEK)
        return stations.iloc[first : first + YEAR + WEEK, rng.choice(stations.shape[1], MEMBERS, False)]

    for factor, length, is_flatter in product(FACTORS, LENGTHS, (False, True)):
        rows, since = drawn(), rng.integers(2 * WEEK, 6 * WEEK + 1)
        done = np.clip((np.arange(len(rows)) - (YEAR - since - length) + 1) / length, 0, 1)[:, None]
        weekly = (rows.groupby(rows.index.day_of_week).transform("mean") / rows.mean()).to_numpy()
        after = factor / np.sqrt(weekly) if is_flatter else factor
        kind = f"{'rise' if factor > 1 else 'fall'}{', flatter week' * is_flatter}"
        yield Case(kind, rows * (1 - done + done * after))
    for _ in range(CALM):
        yield Case("calm", drawn())


def measured(case: Case) -> Floats:
    """Return the errors of the forecast and of last week's value, and the coverage; means over members."""
    found = []
    for one in lf.simulate(long(case.rows[:-WEEK]), WEEK).forecasts(level=[LEVEL]).found:
        values, (lower, upper) = case.rows[one.series], one.bands[LEVEL]
        y, naive = (values.shift(days)[one.times].to_numpy() for days in (0, WEEK))
        errors = [np.abs(made - y).mean() / y.mean() for made in (one.mean, naive)]
        found.append([*errors, np.mean((lower <= y) & (y <= upper))])
    return np.asarray(np.mean(found, axis=0))


def line(kind: str, figures: Floats) -> str:
    """Return the row of a table for the `measured` figures [cases, 3]."""
    ours, naive, covered = figures.mean(axis=0)
    drawn = figures[np.random.default_rng(0).integers(len(figures), size=(1000, len(figures)))].mean(axis=1)
    low, high = np.percentile(drawn[:, 0] / drawn[:, 1], [2.5, 97.5])
    ratio = f"{ours / naive:.2f} ({low:.2f} to {high:.2f})"
    return f"| {kind} | {len(figures)} | {ours:.4f} | {ratio} | {covered:.0%} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pedestrians")
    parser.add_argument("--part", choices=YEARS, default="report")
    asked = parser.parse_args()
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    cases = [*lockdown(asked.pedestrians)] * (asked.part == "report") + [*generated(asked.part)]
    sys.stdout.write("| weeks after | cases | error | over last week's value | 80 % interval covers |\n")
    for kind in dict.fromkeys(case.kind for case in cases):
        figures = np.array([measured(case) for case in cases if case.kind == kind])
        sys.stdout.write(f"{line(kind, figures)}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
