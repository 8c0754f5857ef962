"""Writes tables to try the commands on, from the data that ship with the package.

patients.csv has a row for each patient of a liver trial, with the values at enrolment. `days` is the time to
death, to a transplant or to censoring, and `event` is 1 for the first two. The clinics are made up.
dryers.csv has the temperature in a dryer's first eight batches, which stand for plants and are cut to the
shortest; agitator.csv and pressures.csv have further sensors. The source gives no times or units.
riders.csv has the daily riders of seven railway stations in three years, in thousands.
"""

from importlib.resources import files

import numpy as np
import pandas as pd

import ledgerfed as lf

# The order of the dryer's sensors, as ledgerfed/data/datasets/data/dryer.md gives it.
SENSORS = {"pressure_difference": 1, "pressure": 2, "power": 3, "torque": 4, "speed": 5, "temperature": 9}

outcomes, modalities = lf.load_liver(event_log=True)
labs = modalities["labs"].query("ds == 0").pivot(index="unique_id", columns="variable", values="value")
signs = modalities["signs"].query("ds == 0").drop(columns="ds")

patients = modalities["patients"].join(labs, on="unique_id").merge(signs).merge(outcomes)
patients = patients.rename(columns={"unique_id": "id", "treatment": "arm", "ds": "days", "y": "event"})
patients.to_csv("patients.csv", index=False)

with files("ledgerfed").joinpath("data/datasets/data/dryer.npz").open("rb") as file, np.load(file) as arrays:
    lengths, readings = arrays["lengths"][:8], arrays["tags"] / 100_000
dryer = pd.DataFrame({name: readings[row, : lengths.sum()] for name, row in SENSORS.items()})
dryer["plant"] = np.repeat([f"plant-{number}" for number in range(1, 9)], lengths)
dryer["step"] = dryer.groupby("plant").cumcount()
dryer = dryer[dryer["step"] < lengths.min()]
dryer[["plant", "step", "temperature"]].to_csv("dryers.csv", index=False)
dryer[["plant", "step", "power", "torque", "speed"]].to_csv("agitator.csv", index=False)
dryer[["plant", "step", "pressure", "pressure_difference"]].to_csv("pressures.csv", index=False)

riders = pd.concat(
    pd.DataFrame({"station": station.name, "date": station.times, "riders": station.target}).tail(3 * 365)
    for station in lf.load_transit()[:7]
)
riders.to_csv("riders.csv", index=False)

print("wrote patients.csv, dryers.csv, agitator.csv, pressures.csv and riders.csv")
