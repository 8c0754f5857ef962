"""Train the built-in Transformer among four train stations, and forecast a week of riders.

It needs the extra `torch`: pip install ".[torch]"
The data ships with the package: daily riders of Chicago's "L", in thousands.
"""

import pandas as pd

import ledgerfed as lf

DAYS = 730

df = pd.concat(
    pd.DataFrame({"unique_id": station.name, "ds": station.times, "y": station.target}).tail(DAYS)
    for station in lf.load_transit()[:4]
)

fed = lf.simulate(df, h=7, client="transformer")  # 20 rounds

forecasts = fed.forecast(level=[80])
print("Addison's forecast, with its 80 % prediction interval:")
print(forecasts[forecasts["unique_id"] == "Addison"].to_string(index=False, float_format="%.2f"))

models = fed.models()
print("\nThe weight that the Transformer earns in each station's forecast, beside its local models:")
print(models.pivot(index="model", columns="unique_id", values="weight").fillna(0).round(2))
