"""Holds the federated forecast to the local one for members with a few weeks of rows, weekends apart.

The counts are generated: every ten minutes, with rush hours on working days only. Members have 15 to 20 days,
so their own models have just got a week, and a fit that leaves out a third of the rows covers under two. A
federation trains once, and its members forecast from every row of the following week.

A figure is a ratio of RMSE over horizons 1 to 6: the geometric mean over members and federations. Its 95 %
interval is Student's t over the federations. The limit is on that mean, and single members may lose more.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.signal import lfilter

import ledgerfed as lf
from benchmarks.forecast.panels import MODES, interval
from benchmarks.forecast.yearly_seasons import long
from benchmarks.limits import Check, head, say
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.model.forecaster import trained

DAY, HORIZON, MEMBERS = 144, 6, 8
WEEK = 7 * DAY
HISTORIES = range(15, 21)
"""The days of each federation. All begin on a Tuesday, so they end on a Tuesday to a Sunday."""
DAYS = ("weekend", "working days")
MOST_ERROR = 1.03


def counts(days: int, rng: np.random.Generator, members: int = MEMBERS) -> pd.DataFrame:
    """Return generated counts from a Tuesday on, a column for each member."""
    times = pd.date_range("2021-03-02", periods=days * DAY, freq="10min", name="ds")
    hour, is_working_day = np.asarray(times.hour + times.minute / 60), np.asarray(times.day_of_week < 5)
    daytime = np.sin(np.pi * (hour - 6) / 18).clip(0.1)
    columns = {}
    for member in range(members):
        rush = np.zeros(len(times))
        for peak in (8, 18):
            rush += rng.uniform(0.5, 6) * np.exp(-(((hour - rng.normal(peak, 0.2)) / 0.8) ** 2))
        usual = rng.uniform(40, 150) * (hour >= 6) * (daytime + is_working_day * rush)
        level = lfilter([1], [1, -0.95], rng.normal(0, 0.03, len(times)))
        columns[f"site-{member}"] = rng.poisson(usual * np.exp(level + rng.normal(0, 0.08, len(times))))
    return pd.DataFrame(columns, times)


def measured(rows: pd.DataFrame, privacy: str) -> Floats:
    """Return the logarithms of the RMSE in the last week, [members, DAYS, federated and local]."""
    played = lf.simulate(long(rows[:-WEEK]), HORIZON, privacy=privacy).played
    tested = np.arange(len(rows)) >= len(rows) - WEEK + HORIZON
    is_weekend = np.asarray(rows.index.day_of_week >= 5)
    errors = []
    for panel in read_series(long(rows), 0).panels:
        member = trained(panel, played.basis, WEEK, played.shared)
        squares = np.array([(made.paths - member.values) ** 2 for made in member.forecasts(HORIZON)])
        errors.append([squares[..., tested & days].mean(axis=(1, 2)) for days in (is_weekend, ~is_weekend)])
    return np.asarray(np.log(errors) / 2)


def checks(_: Path) -> Iterator[Check]:
    """Write the table, and yield its checks; no file is read."""
    head("15 to 20 days known", "updates", "federated / local", "worst member")
    tables = [counts(days + 7, np.random.default_rng(days)) for days in HISTORIES]
    for mode, privacy in MODES.items():
        errors = np.array([measured(rows, privacy) for rows in tables])
        for place, name in enumerate(DAYS):
            lost = errors[:, :, place, 0] - errors[:, :, place, 1]
            ratio = interval(lost.mean(axis=1))
            say(name, mode, "{:.3f} ({:.2f} to {:.2f})".format(*ratio), f"{np.exp(lost.max()):.2f}")
            yield Check(f"15 to 20 days, {name}, {mode} / local", ratio[0], MOST_ERROR)
