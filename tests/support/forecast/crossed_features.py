"""Generated federations whose frequency, covariates, zones, histories, gaps and privacy are all drawn.

The target follows a driver that is white noise, and that is far from its mean for the first row to come. So
no forecast that lacks the driver can have less than `SURPRISE` for its error in that row.
"""

from dataclasses import dataclass

import numpy as np
import pandas as pd

import ledgerfed as lf

ROWS = {
    "min": (200, 1600),
    "5min": (200, 900),
    "15min": (150, 1500),
    "30min": (120, 800),
    "h": (100, 900),
    "6h": (100, 300),
    "D": (90, 700),
    "B": (90, 400),
    "W-MON": (70, 220),
    "MS": (60, 120),
}
"""The fewest and the most rows of an established member, by frequency."""
ZONES = (None, "UTC", "Europe/Rome", "America/Chicago", "Australia/Sydney", "Asia/Kolkata")
ENDS = ("2026-03-29", "2026-03-08", "2025-10-26", "2025-11-02", "2026-04-05", "2026-06-17")
"""Most are days on which some of those clocks change."""
DRIVERS = ("modality", "finer modality", "modality of all", "column", "known ahead")
EFFECT, NOISE, LAST_DRIVER = 5.0, 1.0, 2.0
SURPRISE = EFFECT * LAST_DRIVER
HORIZON = 3


@dataclass(frozen=True)
class Draw:
    """`expected` is the mean of the first row to come, for each established member that has the driver."""

    freq: str
    zone: str | None
    driver: str
    privacy: str
    table: pd.DataFrame
    weather: pd.DataFrame | None
    expected: dict

    @property
    def members(self):
        return [*self.table.unique_id.unique()]

    def __repr__(self):
        rows = self.table.groupby("unique_id").y.count().to_dict()
        return f"{self.freq}, {self.zone}, {self.driver}, {self.privacy}, {rows}, {[*self.expected]}"


def draw(seed, **fixed):
    """Return a federation; `fixed` are choices that are not drawn."""
    random = np.random.default_rng([seed, 1])

    def choose(name, among):
        return fixed.get(name, among[random.integers(len(among))])

    freq, zone, driver = choose("freq", [*ROWS]), choose("zone", ZONES), choose("driver", DRIVERS)
    privacy, members = choose("privacy", ("secure-sum", "open")), choose("members", (3, 4, 5))
    rows = choose("rows", range(*ROWS[freq]))
    end = pd.Timestamp(choose("end", ENDS)) + pd.Timedelta(days=choose("later", (0, 1, 2, 9)))
    # Elapsed time spaces rows of up to an hour, and the local clock all longer ones.
    is_short = freq in ("min", "5min", "15min", "30min", "h")
    times = pd.date_range(end=end, periods=rows + HORIZON, freq=freq, tz=zone if is_short else None)
    times = times if is_short else times.tz_localize(zone)
    cycle = times.hour + times.minute / 60 if is_short or freq == "6h" else times.dayofyear * 24 / 365.25
    season = choose("swing", (0, 2, 6)) * np.sin(2 * np.pi * np.asarray(cycle) / 24)

    has_gaps, runs_ahead = choose("gaps", (False, True)), choose("ahead", (False, True))
    is_young = [False] * (members - 1) + [choose("young", (False, True))]
    lacking = (
        choose("lacking", (0, 1, members - 2)) if driver not in ("modality of all", "known ahead") else 0
    )
    lag = 0 if driver == "known ahead" else 1
    common, tables, readings, expected = random.normal(size=len(times)), [], [], {}
    for number in range(members):
        name, has_driver = f"m{number}", not 1 <= number <= lacking
        cause = common if driver == "modality of all" else random.normal(size=len(times))
        cause[rows - lag] = LAST_DRIVER
        mean = 60 + 20 * number + season + EFFECT * np.roll(cause, lag)
        table = pd.DataFrame({"unique_id": name, "ds": times, "y": random.normal(mean, NOISE).round(2)})
        table.loc[rows:, "y"] = np.nan
        if driver == "known ahead":
            table["planned"] = cause.round(3)
        else:
            table = table[:rows].assign(**({"sensor": cause[:rows].round(3)} if driver == "column" else {}))
        if driver == "column" and not has_driver:
            table["sensor"] = np.nan
        if has_gaps:
            first = random.integers(rows // 2)
            table = table.drop([*range(first, first + rows // 20)])
            table.loc[random.choice(table.index[: -10 - HORIZON], rows // 30), "y"] = np.nan
        if is_young[number]:
            table = table.loc[rows - random.integers(20, 50) :]
        elif has_driver:
            expected[name] = mean[rows]
        tables.append(table)

        own = pd.DataFrame({"unique_id": name, "ds": times, "temp": (12 + 4 * cause).round(2)})
        own = own if runs_ahead else own[:rows]  # a file of the weather may have its forecast too
        if driver == "finer modality":
            own = pd.concat([own, own.assign(ds=own.ds + pd.Timedelta(seconds=30))]).sort_values("ds")
        if has_driver:
            readings.append(own)

    weather = None
    if "modality" in driver:
        weather = (
            readings[0].drop(columns="unique_id") if driver == "modality of all" else pd.concat(readings)
        )
    return Draw(freq, zone, driver, privacy, pd.concat(tables, ignore_index=True), weather, expected)


def require_right(drawn, forecasts):
    """Assert that each member has finite `forecasts`, and that those with the driver have used it."""
    counts = forecasts.groupby("unique_id").size()
    assert [*counts.index] == drawn.members, drawn
    assert drawn.freq == "B" or (counts == HORIZON).all(), drawn  # a weekend counts, and has no rows
    assert np.isfinite(forecasts.drop(columns=["unique_id", "ds"]).to_numpy(float)).all(), drawn
    first = forecasts.groupby("unique_id").ledgerfed.first()
    errors = {name: abs(first[name] - mean) for name, mean in drawn.expected.items()}
    assert max(errors.values()) < 0.75 * SURPRISE, (drawn, errors)
    assert np.mean([*errors.values()]) < 0.5 * SURPRISE, (drawn, errors)


def simulated(drawn):
    modalities = {} if drawn.weather is None else {"weather": drawn.weather}
    return lf.simulate(drawn.table, HORIZON, modalities=modalities, privacy=drawn.privacy).forecast(
        level=[80]
    )
