"""Measures yearly seasonality on real data, with the defaults of `ledgerfed.simulate`.

    python benchmarks/forecast/yearly_seasons.py rki.csv

The file has the weekly consultations for acute respiratory illness of the German states, a column for each
(Robert Koch-Institut, ARE-Konsultationsinzidenz, CC BY 4.0). The railway data ships with the package.

Every figure is a geometric mean over the series of a ratio of root mean squared errors.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from typing import Any

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.gain import Losses, gain_over_time

YEARS = (1, 2, 3)
LEVEL = 80


def railway() -> pd.DataFrame:
    """Return the riders of all stations, a column for each."""
    panels = load_transit()
    return pd.DataFrame({p.name: p.target for p in panels}, pd.DatetimeIndex(panels[0].times, name="ds"))


def long(wide: pd.DataFrame, name: str = "y") -> pd.DataFrame:
    """Return a table with a column for each series as one with a row for each value."""
    return wide.reset_index().melt("ds", var_name="unique_id", value_name=name).dropna()


def ratio(rows: pd.DataFrame, baseline: str) -> float:
    """Return the error of the federation's forecasts over that of a baseline."""
    squares = rows[["ledgerfed", baseline]].sub(rows["y"], axis=0).pow(2).groupby(rows["unique_id"]).mean()
    return float(np.exp(np.log(squares["ledgerfed"] / squares[baseline]).mean() / 2))


def with_interval(rows: pd.DataFrame, baseline: str, h: int) -> str:
    """Return the `ratio` with its 95 % confidence interval."""
    losses = [
        Losses.of_errors(
            own["ds"].to_numpy(), {m: (own[m] - own["y"]).to_numpy() for m in ("ledgerfed", baseline)}
        )
        for _, own in rows.groupby("unique_id")
    ]
    gain = gain_over_time(losses, "ledgerfed", baseline, h)
    low, high = gain.ratios() or (np.nan, np.nan)
    return f"{gain.ratio:.2f} ({low:.2f} to {high:.2f})"


def covered(rows: pd.DataFrame) -> float:
    """Return the share of values within the prediction interval."""
    return float(rows["y"].between(rows[f"ledgerfed-lo-{LEVEL}"], rows[f"ledgerfed-hi-{LEVEL}"]).mean())


def against_earlier_years(wide: pd.DataFrame, h: int, year: int, privacy: str, **windows: Any) -> str:
    """Return a line on the errors beside the mean of the same weekday in the three previous years."""
    rows = lf.simulate(long(wide), h, privacy=privacy).cross_validation(level=[LEVEL], **windows)
    rows = rows.merge(long(sum(wide.shift(year * back) for back in YEARS) / len(YEARS), "earlier"))
    ahead = rows["ds"] - rows["cutoff"]
    return (
        f"horizons 1 to {h} {with_interval(rows, 'earlier', h)}, horizon {h} "
        f"{ratio(rows[ahead == ahead.max()], 'earlier'):.2f}, coverage {covered(rows):.2f}"
    )


def with_six_months(
    wide: pd.DataFrame, h: int, half_year: int, privacy: str, stride: int, origins: int
) -> str:
    """Return a line on the errors of members with six months of rows, over their errors alone.

    At each origin another quarter of the series is cut to six months; the others keep their years.
    """
    found = []
    for number in range(origins):
        known = wide.iloc[: len(wide) - h - stride * number].copy()
        short = list(wide.columns[number % 4 :: 4])
        known.loc[known.index[:-half_year], short] = np.nan
        federation = lf.simulate(long(known), h, privacy=privacy)
        for one in federation.forecasts(df=long(known[short]), level=[LEVEL]).found:
            lower, upper = one.bands[LEVEL]
            columns = {"unique_id": one.series, "ds": one.times, "ledgerfed": one.mean, "alone": one.alone}
            band = {f"ledgerfed-lo-{LEVEL}": lower, f"ledgerfed-hi-{LEVEL}": upper}
            found.append(pd.DataFrame(columns | band))
    rows = pd.concat(found).merge(long(wide))
    return f"horizons 1 to {h} {with_interval(rows, 'alone', h)}, coverage {covered(rows):.2f}"


def say(line: str) -> None:
    """Write a line at once."""
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main() -> None:
    """Print the four figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("rki", help="the table of consultations")
    parser.add_argument("--privacy", choices=["secure-sum", "open"], default="secure-sum")
    asked = parser.parse_args()
    privacy = asked.privacy
    illness = pd.read_csv(asked.rki, parse_dates=["ds"], index_col="ds")
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    weeks = len(illness) - 52 * len(YEARS) - 6
    say("over the mean of the three previous years")
    say(f"  illness: {against_earlier_years(illness, 7, 52, privacy, n_windows=weeks, step_size=1)}")
    seven_years = railway().iloc[-2557:]
    say(f"  railway: {against_earlier_years(seven_years, 30, 364, privacy, n_windows=25, step_size=29)}")
    say("with six months of rows, over the local forecast")
    say(f"  illness: {with_six_months(illness, 7, 26, privacy, stride=2, origins=26)}")
    say(f"  railway: {with_six_months(railway().iloc[-1826:], 30, 182, privacy, stride=30, origins=12)}")


if __name__ == "__main__":
    main()
