"""Measures how often the 80 % intervals of totals hold the true total, and what totals cost.

    python -m benchmarks.forecast.totals DIRECTORY [--parts coverage time]

The directory has `pedestrian.rda` and `flights.csv.zip` (`accuracy_data.py` names their sources), and
`Birthdays.csv`: daily births in the states of the USA from 1969 to 1988, from the R package mosaicData, GPL.
The method was chosen on other data: the railway stations, Beijing's air, influenza and sales of pasta.

At each of ORIGINS evenly spaced origins, two members train on the history before it, and forecast two whole
periods. A series takes part if it has its newest value and four fifths of its history. A total is tested if
all its true values are known. The 95 % confidence interval takes the origins as independent.
The exit status is 1 if a figure is beyond its limit.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.forecast.accuracy_data import departures, evenly, pedestrians
from benchmarks.forecast.yearly_seasons import long
from benchmarks.limits import Check, exit_status, head, say

ORIGINS = 80
LEAST, MOST = 0.75, 0.85
MOST_TIME = 1.25
"""The time of totals over that of the forecasts which they add up."""
SIZES = (5, 50)
REPEATS = 5


@dataclass(frozen=True, slots=True)
class Case:
    """A table with a column for each series, and a `period` of so many `rows`; `history` is in rows."""

    read: Callable[[Path], pd.DataFrame]
    period: str
    rows: int
    history: int


def births(folder: Path, states: int) -> pd.DataFrame:
    """Return the births of so many states, from the largest to the smallest at even ranks."""
    rows = pd.read_csv(folder / "Birthdays.csv")
    days = pd.to_datetime(rows["date"].str[:10])
    table = rows.groupby([days, "state"])["births"].sum().unstack().asfreq("D")
    return table[evenly(table.sum().sort_values(ascending=False).index, states)]


CASES = {
    "pedestrians, hours to days": Case(pedestrians, "D", 24, 8 * 168),
    "departures, hours to days": Case(departures, "D", 24, 8 * 168),
    "births, days to weeks": Case(partial(births, states=6), "W", 7, 730),
}


def hits(totals: pd.DataFrame, truth: pd.DataFrame) -> tuple[int, int, int]:
    """Return how many totals are inside their interval, how many were tested, and how many have none."""
    true = np.array([truth.loc[date, name] for name, date in totals.iloc[:, :2].to_numpy()])
    lower, upper = totals["ledgerfed-lo-80"].to_numpy(), totals["ledgerfed-hi-80"].to_numpy()
    is_tested = ~np.isnan(true + lower)
    return int(((lower <= true) & (true <= upper)).sum()), int(is_tested.sum()), int(np.isnan(lower).sum())


def at_origin(case: Case, table: pd.DataFrame, origin: int) -> list[tuple[int, int, int]]:
    """Return the `hits` of the series' totals, and those of the members' totals."""
    past = table.iloc[origin - case.history : origin]
    past = past.loc[:, past.iloc[-1].notna() & (past.notna().mean() >= 0.8)]
    coming = table.iloc[origin : origin + 2 * case.rows][past.columns]
    truth = coming.resample(case.period).sum(min_count=case.rows)
    federation = lf.simulate(long(past), len(coming), n_members=min(2, past.shape[1]))
    of_members = truth.T.groupby(federation.member_of).agg(lambda totals: totals.sum(skipna=False)).T
    return [
        hits(federation.forecast(level=[80], total=case.period), truth),
        hits(federation.forecast(level=[80], total=[case.period, "series"]), of_members),
    ]


def coverage(directory: Path) -> Iterator[Check]:
    """Write the table of coverage, and yield its checks."""
    head("panel", "total of", "tested", "without interval", "coverage, %")
    for name, case in CASES.items():
        table = case.read(directory).astype(float).rename_axis(index="ds", columns=None)
        lengths = table.resample(case.period).size()
        starts = lengths.cumsum().to_numpy()
        starts = starts[(starts >= case.history) & (starts <= len(table) - 2 * case.rows)]
        counts = np.array([at_origin(case, table, origin) for origin in evenly(starts, ORIGINS)])
        for whose, (inside, tested, lacking) in zip(
            ("a series", "a member"), counts.transpose(1, 2, 0), strict=True
        ):
            share = inside.sum() / tested.sum()
            half = 1.96 * np.linalg.norm(inside - share * tested) / tested.sum()
            shown = f"{100 * share:.1f} ({100 * (share - half):.1f} to {100 * (share + half):.1f})"
            say(name, whose, tested.sum(), lacking.sum(), shown)
            yield Check(f"{name}, {whose}, coverage", share, LEAST, is_least=True)
            yield Check(f"{name}, {whose}, coverage", share, MOST)


def timing(directory: Path) -> Iterator[Check]:
    """Write the least CPU time of each total over that of the plain forecast, and yield its checks."""
    totals = {"plain": None, "W": "W", "series": "series", "both": ["W", "series"]}
    head("series", "plain, over the smallest", *[*totals][1:])
    plain_seconds = []
    for size in SIZES:
        table = births(directory, size).tail(365).astype(float).rename_axis(index="ds", columns=None)
        federation = lf.simulate(long(table), 14, n_members=1)
        seconds = dict.fromkeys(totals, np.inf)
        for _ in range(REPEATS):
            for name, total in totals.items():
                start = time.process_time()
                federation.forecast(level=[80], total=total)
                seconds[name] = min(seconds[name], time.process_time() - start)
        plain_seconds.append(seconds.pop("plain"))
        ratios = {name: spent / plain_seconds[-1] for name, spent in seconds.items()}
        say(size, *(f"{ratio:.2f}" for ratio in (plain_seconds[-1] / plain_seconds[0], *ratios.values())))
        yield from (Check(f"{size} series, {name}, time", one, MOST_TIME) for name, one in ratios.items())


PARTS = {"coverage": coverage, "time": timing}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=[*PARTS])
    asked = parser.parse_args()
    os.environ["LEDGERFED_PRETRAINED"] = ""
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    return exit_status([check for part in asked.parts for check in PARTS[part](asked.directory)], {})


if __name__ == "__main__":
    sys.exit(main())
