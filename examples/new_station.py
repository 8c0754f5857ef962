"""Measures what a new railway station gains from established ones, in forecasts of 30 days.

In each of the data's last twelve months, another five of the 20 stations are new: they keep six months of
rows, and the others four years or more. So every station and every season is tried.
"""

import sys

import numpy as np
import pandas as pd

import ledgerfed as lf

MONTH, SIX_MONTHS, FIVE_YEARS = 30, 182, 1826  # days

stations = lf.load_transit()
riders = pd.DataFrame({station.name: station.target for station in stations}, stations[0].times)
riders = riders.tail(FIVE_YEARS).rename_axis("ds")


def long(table):
    """Return a row for each station and day."""
    return table.reset_index().melt("ds", var_name="unique_id", value_name="y").dropna()


errors = []
for month in range(12):
    print(f"month {month + 1} of 12", end="\r", file=sys.stderr)
    known = riders.iloc[: -MONTH * (month + 1)].copy()
    new = riders.columns[month % 4 :: 4]
    known.loc[known.index[:-SIX_MONTHS], new] = np.nan
    for forecast in lf.simulate(long(known), h=MONTH).forecasts(df=long(known[new])).found:
        came = riders.loc[forecast.times, forecast.series].to_numpy()
        missed = {"local": forecast.alone - came, "federated": forecast.mean - came}
        errors.append(pd.DataFrame(missed).assign(station=forecast.series))

rmse = pd.concat(errors).set_index("station").pow(2).groupby("station").mean().pow(0.5)
ratios = rmse["federated"] / rmse["local"]
gain = 100 * (1 - np.exp(np.log(ratios).mean()))  # by the geometric mean
print(
    f"{(ratios < 1).sum()} of {len(ratios)} new stations gain; the RMSE is {gain:.0f} % smaller than alone."
)
print(rmse.assign(gain=100 * (1 - ratios)).round({"local": 3, "federated": 3, "gain": 1}).to_string())
