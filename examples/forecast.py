"""Forecast a week of riders for seven train stations, one of which sends Byzantine updates.

The data ships with the package: daily riders of Chicago's "L", in thousands.
"""

import pandas as pd

import ledgerfed as lf

DAYS = 200

df = pd.concat(
    pd.DataFrame({"unique_id": station.name, "ds": station.times, "y": station.target}).tail(DAYS)
    for station in lf.load_transit()[:7]
)

# Each unique_id is a member. With `byzantine`, updates are open, since hidden ones cannot be rejected.
fed = lf.simulate(df, h=7, byzantine={"Belmont": "sign flip"})

forecasts = fed.forecast(level=[80])
print("Addison's forecast, with its 80 % prediction interval:")
print(forecasts[forecasts["unique_id"] == "Addison"].to_string(index=False, float_format="%.2f"))

errors = fed.compare(long=True)
print("\nThe RMSE of the seasonal naive baseline, the local and the federated forecast:")
print(errors.pivot(index="unique_id", columns="model", values="rmse").round(2))
print(*fed.summary(), sep="\n")

verdicts = fed.verdicts()
print("\nThe committee's verdicts on each member's updates:")
print(pd.crosstab(verdicts["member"], verdicts["verdict"]))
