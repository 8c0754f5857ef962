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

fed = lf.simulate(df, h=7, byzantine={"Belmont": "sign flip"})  # each unique_id is a member

forecasts = fed.forecast(level=[80])
print("Addison's forecast, with its 80 % prediction interval:")
print(forecasts[forecasts["unique_id"] == "Addison"].to_string(index=False, float_format="%.2f"))

print("\nErrors of the seasonal naive baseline, the local (alone) and the federated (together) forecast:")
print(fed.compare().round(2).to_string(index=False))
print("The gain is in per cent. Where its interval includes 0, the data shows no difference.")

verdicts = fed.verdicts()
print("\nThe committee's verdicts on each member's updates:")
print(pd.crosstab(verdicts["member"], verdicts["verdict"]))
