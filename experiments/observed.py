"""Errors, coverage and refusals of simulations with observed covariates: `python -m experiments.observed`."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator, Sequence

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.data.datasets.transit import load_transit

SEEDS, ROWS, WINDOWS, HORIZON = (101, 102, 103), 300, 20, 7
_HEADER = "case", "RMSE, h = 1", "without", "RMSE, h = 7", "without", "80 %, h = 1", "80 %, h = 7", "rejected"


def generated(seed: int, persistence: float, useless: int = 0) -> pd.DataFrame:
    """Return four daily series with y = 100 + 10 * yesterday's sensor + noise(1), and useless columns."""
    rng, parts = np.random.default_rng(seed), []
    for member in "abcd":
        sensor = rng.normal(size=ROWS + 1)
        for row in range(1, ROWS + 1):
            sensor[row] = persistence * sensor[row - 1] + np.sqrt(1 - persistence**2) * sensor[row]
        y, days = 100 + 10 * sensor[:-1] + rng.normal(size=ROWS), pd.date_range("2025-01-01", periods=ROWS)
        noise = {f"noise{k}": rng.normal(size=ROWS) for k in range(useless)}
        parts.append(pd.DataFrame({"unique_id": member, "ds": days, "y": y, "sensor": sensor[1:], **noise}))
    return pd.concat(parts, ignore_index=True)


def stations(first: int) -> pd.DataFrame:
    """Return two years of four stations' riders, with all columns of the observed weather."""
    parts = []
    for panel in load_transit()[first : first + 4]:
        weather = panel.modality("weather")
        columns = dict(zip(weather.channels, weather.values.T, strict=True))
        parts.append(pd.DataFrame({"unique_id": panel.name, "ds": panel.times, "y": panel.target, **columns}))
    return pd.concat([part[-730:] for part in parts], ignore_index=True)


def tested(df: pd.DataFrame) -> pd.DataFrame:
    """Return cross-validated forecasts with their horizon, and the number of refusals of the federation."""
    fed = lf.simulate(df, h=HORIZON)
    found = fed.cross_validation(n_windows=WINDOWS, step_size=3, level=[80])
    return found.assign(h=(found["ds"] - found["cutoff"]).dt.days, refused=len(fed.refused))


def cells(found: Sequence[pd.DataFrame], without: Sequence[pd.DataFrame], members: str = "") -> Iterator[str]:
    """Yield the cells of a line of the table, over all members or those whose letters are given."""
    both = [pd.concat(one) for one in (found, without)]
    both = [one[one["unique_id"].isin(list(members))] if members else one for one in both]
    for h in (1, HORIZON):
        for rows in (one[one["h"] == h] for one in both):
            yield f"{np.sqrt(np.mean((rows['y'] - rows['ledgerfed']) ** 2)):.3g}"
    for rows in (both[0][both[0]["h"] == h] for h in (1, HORIZON)):
        yield f"{rows['y'].between(rows['ledgerfed-lo-80'], rows['ledgerfed-hi-80']).mean():.2f}"
    yield str(sum(one["refused"].iloc[0] for one in found))


def main() -> None:
    """Print the table."""
    warnings.simplefilter("ignore", UserWarning)

    def line(*texts: str) -> None:
        sys.stdout.write(f"| {' | '.join(texts)} |\n")

    line(*_HEADER)
    line(*["---"] * len(_HEADER))
    plain = ["unique_id", "ds", "y"]
    for name, persistence in (("white sensor", 0.0), ("persistent sensor", 0.95)):
        frames = [generated(seed, persistence, useless=20) for seed in SEEDS]
        without = [tested(df[plain]) for df in frames]
        found = [tested(df.assign(sensor=df["sensor"].mask(df["unique_id"] == "d"))) for df in frames]
        line(f"{name}: three who have it", *cells(found, without, "abc"))
        line(f"{name}: one who lacks it", *cells(found, without, "d"))
    frames = [stations(first) for first in (0, 4, 8)]
    line("transit, weather", *cells([tested(df) for df in frames], [tested(df[plain]) for df in frames]))


if __name__ == "__main__":
    main()
