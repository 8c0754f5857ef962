"""Holds forecasts after a level shift to last week's value, and calm weeks to having no rule for shifts.

`pedestrians.csv` has the daily counts (`ds`, `y`) of one pedestrian sensor in Melbourne, from
examples/example_pedestrians_covid.csv of github.com/facebook/prophet (MIT). The other shifts are generated,
and put into a year of four stations of the shipped railway data. The development part has the years before
2009. The rule was revised once after the lockdown's figures had been seen.

A figure is the mean absolute error at horizons 1 to 7 over that of last week's value; each forecast's errors
count in units of its mean true value. The 95 % intervals are from a bootstrap of federations.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.forecast.panels import MODES
from benchmarks.forecast.yearly_seasons import long, railway
from benchmarks.limits import Check, head, say
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.model import forecaster

WEEK, YEAR, LEVEL, MEMBERS = 7, 365, 80, 4
FACTORS = (0.15, 0.4, 0.7, 1.3, 1.85)
LENGTHS = (1, 5, 10, 20)
NO_SHIFT, CALM = "no shift", 40
YEARS = {"development": slice("2001", "2008"), "report": slice("2009", "2016")}
RELEASED = {
    "the lockdown": 0.840,
    "the lockdown's first two weeks": 0.929,
    "a fall": 1.011,
    "a fall, with a flatter week": 1.035,
    "a rise": 1.057,
    "a rise, with a flatter week": 0.932,
    NO_SHIFT: 0.841,
    "a fall's first two weeks": 0.819,
    "a rise's first two weeks": 1.055,
}
"""The figures of the release 13704274 on the report part; none may become MOST_WORSE times as large."""
MOST_WORSE = 1.03
MOST_LOST = 1.01
"""The largest RMSE of a calm series over that without last season's value."""
LEAST_COVERED = 0.7
"""The least share of true values within the 80 % interval."""


@dataclass(frozen=True, slots=True, eq=False)
class Case:
    """A federation's rows, a column for each member; the last week is forecast."""

    kind: str
    rows: pd.DataFrame


def lockdown(directory: Path) -> Iterator[Case]:
    """Yield the pedestrians from each Sunday between 29 March and 31 May 2020, and from five days before."""
    counts = pd.read_csv(directory / "pedestrians.csv", parse_dates=["ds"], index_col="ds")
    counts = counts.rename(columns={"y": "sensor"})
    origins = {
        "the lockdown": pd.date_range("2020-03-29", "2020-05-31", freq="7D"),
        "the lockdown's first two weeks": pd.date_range("2020-03-16", "2020-03-28", freq="3D"),
    }
    for kind, days in origins.items():
        yield from (Case(kind, counts[: origin + pd.Timedelta(days=WEEK)]) for origin in days)


def generated(part: str) -> Iterator[Case]:
    """Yield shifts that ended 2 to 6 weeks ago, weeks without any, and shifts that began 3 to 14 days ago."""
    stations, rng = railway().loc[YEARS[part]], np.random.default_rng([*YEARS].index(part))

    def drawn() -> pd.DataFrame:
        first = rng.integers(len(stations) - YEAR - WEEK)
        return stations.iloc[first : first + YEAR + WEEK, rng.choice(stations.shape[1], MEMBERS, False)]

    def shifted(rows: pd.DataFrame, factor: float, began: int, length: int, is_flatter: bool) -> pd.DataFrame:
        done = np.clip((np.arange(len(rows)) - (YEAR - began) + 1) / length, 0, 1)[:, None]
        weekly = (rows.groupby(rows.index.day_of_week).transform("mean") / rows.mean()).to_numpy()
        return rows * (1 - done + done * (factor / np.sqrt(weekly) if is_flatter else factor))

    shapes = [*product(FACTORS, LENGTHS, (False, True))]
    for factor, length, is_flatter in shapes:
        rows, since = drawn(), rng.integers(2 * WEEK, 6 * WEEK + 1)
        kind = f"a {'rise' if factor > 1 else 'fall'}{', with a flatter week' * is_flatter}"
        yield Case(kind, shifted(rows, factor, since + length, length, is_flatter))
    for _ in range(CALM):
        yield Case(NO_SHIFT, drawn())
    for factor, length, is_flatter in shapes:
        rows, began = drawn(), rng.integers(3, 2 * WEEK + 1)
        kind = f"a {'rise' if factor > 1 else 'fall'}'s first two weeks"
        yield Case(kind, shifted(rows, factor, began, length, is_flatter))


def without_the_rule() -> AbstractContextManager[object]:
    """Return a context in which last season's value takes no part in forecasts."""
    return mock.patch.object(forecaster, "with_last_season", lambda together, alone, *_: (together, alone))


def measured(case: Case, privacy: str) -> Floats:
    """Return the errors of the forecast and of last week's value, the coverage, and a calm week's log ratio.

    That is the logarithm of the RMSE over that `without_the_rule`. All are means over members.
    """
    federation, found = lf.simulate(long(case.rows[:-WEEK]), WEEK, privacy=privacy), []
    made = plain = federation.forecasts(level=[LEVEL]).found
    if case.kind == NO_SHIFT:
        with without_the_rule():
            plain = federation.forecasts().found
    for one, other in zip(made, plain, strict=True):
        values, (lower, upper) = case.rows[one.series], one.bands[LEVEL]
        y, naive = (values.shift(days)[one.times].to_numpy() for days in (0, WEEK))
        errors = [np.abs(mean - y).mean() / y.mean() for mean in (one.mean, naive)]
        lost = np.log(np.linalg.norm(one.mean - y) / np.linalg.norm(other.mean - y))
        found.append([*errors, np.mean((lower <= y) & (y <= upper)), lost])
    return np.asarray(np.mean(found, axis=0))


def judged(kind: str, mode: str, figures: Floats) -> Iterator[Check]:
    """Write the row of a table for the `measured` figures [cases, 4], and yield its checks."""
    ours, naive, covered, lost = figures.mean(axis=0)
    drawn = figures[np.random.default_rng(0).integers(len(figures), size=(1000, len(figures)))].mean(axis=1)
    low, high = np.percentile(drawn[:, 0] / drawn[:, 1], [2.5, 97.5])
    to_plain = f"{np.exp(lost):.3f}" if kind == NO_SHIFT else ""
    say(kind, mode, len(figures), f"{ours / naive:.3f} ({low:.2f} to {high:.2f})", f"{covered:.0%}", to_plain)
    yield Check(
        f"{kind}, {mode}, over last week's value", ours / naive, round(MOST_WORSE * RELEASED[kind], 3)
    )
    yield Check(f"{kind}, {mode}, coverage", covered, LEAST_COVERED, is_least=True)
    if kind == NO_SHIFT:
        yield Check(f"{kind}, {mode}, over having no rule", np.exp(lost), MOST_LOST)


def checks(directory: Path, part: str = "report") -> Iterator[Check]:
    """Write the table of all shifts, and yield its checks."""
    cases = [*lockdown(directory)] * (part == "report") + [*generated(part)]
    head(
        "weeks after",
        "updates",
        "cases",
        "error over last week's value",
        "80 % interval covers",
        "RMSE over no rule",
    )
    for mode, privacy in MODES.items():
        for kind in dict.fromkeys(case.kind for case in cases):
            figures = [measured(case, privacy) for case in cases if case.kind == kind]
            yield from judged(kind, mode, np.array(figures))
