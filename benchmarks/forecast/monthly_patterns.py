"""Measures what the day of the month gains where a series has such a pattern, and costs where it has none.

    python -m benchmarks.forecast.monthly_patterns DIRECTORY [--part report] [--sets SET ...]

The directory has two files. `atm.csv` has the daily withdrawals at five cash machines of an Indian bank:
Raw_Aggregated_Data.csv of github.com/Tamang101/bank_project. `transactions.csv` has the daily transactions in
the 54 shops of Corporación Favorita, Ecuador, from the Kaggle competition "Store Sales", as in
github.com/reginacrabbe/Store-sales-time-series-forecasting-LP3. The rows before 2015 are for development. The
other sets are generated, with another seed for each part.

A figure is the RMSE of a month's forecasts over that without the rule, as a geometric mean over series. Its
95 % interval is Student's t over the federations. *Peaks* are the tenth of the generated rows to which the
pattern adds most.
"""

from __future__ import annotations

import argparse
import os
import warnings
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd
from scipy.signal import lfilter

import ledgerfed as lf
from benchmarks.forecast.accuracy_data import PARTS, evenly
from benchmarks.forecast.panels import interval
from benchmarks.forecast.yearly_seasons import long
from benchmarks.limits import head, say
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.model import selection, views
from ledgerfed.tasks.forecast.model.handover import Handover
from ledgerfed.tasks.forecast.model.own_month import BY_DAY_OF_MONTH
from ledgerfed.tasks.forecast.model.parallel import one_thread
from ledgerfed.tasks.forecast.model.result import Forecast

LEVEL, MONTH, ORIGINS, SHOPS, PEAKS = 80, 31, 8, 6, 0.9
HISTORIES = {"3 months": 92, "6 months": 183, "2 years": 730}
SPLIT = "2015-01-01"
Shape = Callable[[pd.DatetimeIndex], Floats]


@dataclass(frozen=True, slots=True, eq=False)
class Case:
    """A federation's rows, a column for each member, of which the last `h` are forecast.

    `shapes` has the generated pattern of each member.
    """

    rows: pd.DataFrame
    h: int
    shapes: pd.DataFrame | None = None


def paydays(days: pd.DatetimeIndex) -> Floats:
    """Return 1 on the 1st and the 15th, or on the Friday before if that is a weekend."""
    due = pd.date_range(days[0], days[-1] + pd.Timedelta(days=MONTH))
    paid = np.busday_offset(due[due.day.isin([1, 15])].to_numpy("datetime64[D]"), 0, "backward")
    return days.isin(paid).astype(float)


SHAPES: dict[str, Shape] = {
    "rise": lambda days: np.asarray(days.day / days.days_in_month) ** 3,
    "paydays": paydays,
    "last day": lambda days: 2.0 * days.is_month_end,
    "last business day": lambda days: 2.0 * (days == days + pd.offsets.BMonthEnd(0)),
}


def generated_series(times: pd.DatetimeIndex, shape: Floats, rng: np.random.Generator) -> Floats:
    """Return a series with a trend, seasons and noise, and the `shape` as an amount or a factor.

    Its strength varies by 15 % from month to month.
    """
    days = np.asarray((times - times[0]) / pd.Timedelta(days=1))
    year = 1 + 0.15 * np.sin(2 * np.pi * (days / 365.25 + rng.random()))
    week = np.where(times.day_of_week < 5, 1.0, rng.uniform(0.5, 1.3))
    hours = 1 - 0.8 * np.cos(2 * np.pi * np.asarray(times.hour) / 24) if times.hour.any() else 1.0
    usual = 100 * np.exp(rng.uniform(-0.1, 0.3) * days / 365) * year * week * hours
    months = np.asarray(times.year * 12 + times.month)
    effect = 0.6 * shape * rng.normal(1, 0.15, np.ptp(months) + 1)[months - months[0]]
    noise = np.exp(lfilter([1], [1, -0.4], rng.normal(0, 0.05, len(times))))
    return np.asarray((usual * (1 + effect) if rng.random() < 0.5 else usual + 100 * effect) * noise)


def generated(freq: str, has_pattern: bool, directory: Path, part: int, days: int) -> Iterator[Case]:
    """Yield federations in which four members have a shape each; they are measured, or two without one."""
    rng = np.random.default_rng([part, days])
    for _ in range(ORIGINS):
        first = pd.Timestamp("2018-01-01") + pd.Timedelta(days=int(rng.integers(1000)))
        times = pd.date_range(first, first + pd.Timedelta(days=days + MONTH), freq=freq, inclusive="left")
        shapes = pd.DataFrame({name: shape(times.floor("D")) for name, shape in SHAPES.items()}, times)
        shapes = shapes.assign(plain=0.0, other=0.0).rename_axis("ds")
        rows = shapes.apply(lambda shape: generated_series(shape.index, shape.to_numpy(), rng))
        h = int(np.sum(times >= first + pd.Timedelta(days=days)))
        yield Case(rows, h, shapes[[name for name in shapes if (name in SHAPES) == has_pattern]])


def cash_machines(directory: Path) -> pd.DataFrame:
    """Return the amounts withdrawn, a column for each machine."""
    rows = pd.read_csv(directory / "atm.csv")
    rows["ds"] = pd.to_datetime(rows["Transaction Date"].str.replace("/", "-"), format="%d-%m-%Y")
    return rows.pivot_table("Total amount Withdrawn", "ds", "ATM Name").asfreq("D")


def shops(directory: Path) -> pd.DataFrame:
    """Return the transactions, a column for each shop."""
    rows = pd.read_csv(directory / "transactions.csv", parse_dates=["date"])
    wide = rows.pivot_table("transactions", "date", "store_nbr").asfreq("D")
    return wide.rename_axis("ds").add_prefix("shop ")


def rolling(read: Callable[[Path], pd.DataFrame], directory: Path, part: int, days: int) -> Iterator[Case]:
    """Yield federations at even origins of a part; the columns that have values then take turns."""
    wide = read(directory).rename_axis(columns=None)
    first = int(wide.index.searchsorted(SPLIT))
    start, stop = (min(days, first // 2), first) if part == 0 else (first, len(wide))
    for number, origin in enumerate(evenly(range(start, stop - MONTH), ORIGINS)):
        rows = wide.iloc[max(0, origin - days) : origin + MONTH]
        rows = rows.loc[:, rows.iloc[-MONTH - 1].notna() & (rows.notna().mean() > 0.8)]
        names = np.roll(rows.columns, -SHOPS * number)[:SHOPS]
        if len(names):
            yield Case(rows[names], MONTH)


SETS = {
    "cash": partial(rolling, cash_machines),
    "shops": partial(rolling, shops),
    "days": partial(generated, "D", True),
    "business-days": partial(generated, "B", True),
    "days-without": partial(generated, "D", False),
}


def forecasts(case: Case) -> dict[str, Forecast]:
    """Return each member's forecast; no selection of an earlier run is taken over."""
    with mock.patch.object(selection, "_FOR_UPDATES", Handover(64 << 20)):
        made = lf.simulate(long(case.rows[: -case.h]), case.h, privacy="open").forecasts(level=[LEVEL])
    return {forecast.series: forecast for forecast in made.found}


def measured(case: Case) -> pd.DataFrame:
    """Return a row of figures for each measured member."""
    made = forecasts(case)
    with mock.patch.object(views, "monthly_pattern", return_value=None):
        plain = forecasts(case)
    figures = []
    for name in case.rows if case.shapes is None else case.shapes:
        forecast = made[name]
        truth = case.rows[name].reindex(forecast.times)
        ours, other = (np.sqrt(((run[name].mean - truth) ** 2).mean()) for run in (made, plain))
        is_inside = truth.between(*forecast.bands[LEVEL])[truth.notna()]
        shape = truth * 0 if case.shapes is None else case.shapes[name].reindex(forecast.times)
        figures.append(
            {
                "ratio": np.log(ours / other),
                "used": BY_DAY_OF_MONTH in forecast.notes,
                "covered": is_inside.mean(),
                "peaks": is_inside[shape > shape.quantile(PEAKS)].mean(),
            }
        )
    return pd.DataFrame(figures)


def main() -> None:
    """Print a row for each set and length of history."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--part", choices=PARTS, default=PARTS[0])
    parser.add_argument("--sets", nargs="+", choices=SETS, default=[*SETS])
    asked = parser.parse_args()
    os.environ["LEDGERFED_PRETRAINED"] = ""
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    head("set", "history", "cases", "pattern used", "RMSE over no rule", "80 % interval covers", "of peaks")
    with one_thread():
        for name in asked.sets:
            for history, days in HISTORIES.items():
                cases = [*map(measured, SETS[name](asked.directory, PARTS.index(asked.part), days))]
                ratio = interval(np.array([case["ratio"].mean() for case in cases]))
                means = pd.concat(cases).mean()
                peaks = "" if np.isnan(means["peaks"]) else f"{means['peaks']:.0%}"
                shown = f"{means['used']:.0%}", "{:.3f} ({:.2f} to {:.2f})".format(*ratio)
                say(name, history, sum(map(len, cases)), *shown, f"{means['covered']:.0%}", peaks)


if __name__ == "__main__":
    main()
