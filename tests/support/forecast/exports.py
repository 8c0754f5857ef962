"""Generated tables in the shapes that historians, meters, loggers and timetables export."""

import numpy as np
import pandas as pd

HOURS = pd.date_range("2026-03-02", periods=24 * 14, freq="h")
WAVE = np.sin((HOURS.hour.to_numpy() - 6) / 24 * 2 * np.pi)


def flow(seed=0):
    return (60 + 15 * WAVE + np.random.default_rng(seed).normal(0, 1.5, len(HOURS))).round(2)


def some_rows(share=0.06, seed=1):
    return np.random.default_rng(seed).random(len(HOURS)) < share


def historian(heading="DataQuality", good="Good", bad="Bad"):
    """Return a tag whose bad rows are 0."""
    is_bad = some_rows()
    return pd.DataFrame(
        {"Tagname": "FT101", "TimeStamp": HOURS, "Value": np.where(is_bad, 0, flow())}
        | {heading: np.where(is_bad, bad, good)}
    )


def gas():
    """Return 12 m³ a day, and the same as 135.6 kWh, with the start and the end of each hour."""
    ends = HOURS + pd.Timedelta("1h")
    times = {
        "Date": HOURS.strftime("%d/%m/%Y"),
        "From": HOURS.strftime("%H:%M"),
        "Until": ends.strftime("%H:%M"),
    }
    volume = 0.5 + 0.2 * WAVE + np.random.default_rng(2).normal(0, 0.01, len(HOURS))
    parts = [
        pd.DataFrame(times | {"Volume": (volume * factor).round(3), "Unit": unit})
        for unit, factor in (("m³", 1), ("kWh", 11.3))
    ]
    return pd.concat(parts).sort_index(kind="stable")
