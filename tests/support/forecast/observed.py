"""Generated series whose target follows an observed sensor."""

import numpy as np
import pandas as pd


def sensed(rows=200, members="abcd", *, rho=0.0, effect=10.0, lag=1, useless=0, freq="D", seed=0):
    """Return y = 100 + effect * the sensor `lag` rows before + noise(1); `rho` is its persistence."""
    rng, parts = np.random.default_rng(seed), []
    for member in members:
        sensor = rng.normal(size=rows + lag)
        for row in range(1, len(sensor)):
            sensor[row] = rho * sensor[row - 1] + np.sqrt(1 - rho**2) * sensor[row]
        columns = {
            "unique_id": member,
            "ds": pd.date_range("2025-01-01", periods=rows, freq=freq),
            "y": 100 + effect * sensor[:-lag] + rng.normal(size=rows),
            "sensor": sensor[lag:],
        }
        parts.append(pd.DataFrame(columns | {f"noise{k}": rng.normal(size=rows) for k in range(useless)}))
    return pd.concat(parts, ignore_index=True)


def lacking(df, where):
    """Return the frame without the sensor's readings in these rows."""
    return df.assign(sensor=df["sensor"].mask(where))


def errors(fed, model="together"):
    """Return each member's root mean squared error."""
    return fed.compare().set_index("unique_id")[model]
