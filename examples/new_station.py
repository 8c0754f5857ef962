"""Measures what a new railway station gains from six established ones, in forecasts of 30 days.

Each of seven stations is the new one in turn: it keeps its last six months, and the others three years.
The gain is how much smaller its RMSE on the held-out days is than with its own models alone.
"""

import numpy as np
import pandas as pd

import ledgerfed as lf

SIX_MONTHS, THREE_YEARS = 26 * 7, 3 * 365  # days

stations = {
    station.name: pd.DataFrame({"unique_id": station.name, "ds": station.times, "y": station.target})
    for station in lf.load_transit()[:7]
}

rows = []
for new in stations:
    history = dict.fromkeys(stations, THREE_YEARS) | {new: SIX_MONTHS}
    riders = pd.concat(days.tail(history[name]) for name, days in stations.items())
    errors = lf.simulate(riders, h=30).compare()
    rows.append(errors[errors["unique_id"] == new])

table = pd.concat(rows).rename(columns={"unique_id": "station"})
ratio = np.exp(np.log(1 - table["gain"] / 100).mean())  # the geometric mean of federated over local RMSE
winners = (table["gain"] > 0).sum()
print(f"{winners} of {len(table)} new stations gain; the mean gain is {100 * (1 - ratio):.1f} %.")
print(table[["station", "gain", "gain-lo-95", "gain-hi-95"]].round(1).to_string(index=False))
