"""Holds members with one to three years of rows to their local forecast: joining must not harm them.

The railway stations ship with the package. `Birthdays.csv` has the daily births of each US state, from the R
package mosaicData (github.com/vincentarelbundock/Rdatasets, GPL-2 or later); `panels.py` names the weekly
files. Development used the first eight stations before 2011, every fourth state before 1977, and the even
ones of the first sixteen columns of the weekly panels; this part uses none of those series.

A federation of eight trains once, and its members forecast from every row of the period that follows. A
figure is a ratio of RMSE: the geometric mean over members, horizons and periods, which do not overlap. Its
95 % interval is Student's t over the periods. *Worst* is the largest mean of the members in one period.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd

from benchmarks.forecast import panels
from benchmarks.forecast.panels import MODES, Case, interval, measured
from benchmarks.limits import Check, head, say

MOST_LOSS = 1.02
MEMBERS = 8
_DAYS = (1, 7, 14, 30)
CASES = {
    "railway, days": (Case("railway", MEMBERS, 0, 0, 120, _DAYS, 6, 290), (400, 600, 800, 1095)),
    "births, days": (Case("births", MEMBERS, 0, 0, 120, _DAYS, 4, 455), (400, 600, 800, 1095)),
    "railway, months": (Case("months", MEMBERS, 0, 0, 12, (1, 3, 6), 6, 13), (14, 24, 36)),
    "consultations, weeks": (Case("rki", MEMBERS, 0, 0, 13, (1, 2, 4), 5, 13), (60, 104)),
    "influenza, weeks": (Case("flu", MEMBERS, 0, 0, 13, (1, 2, 4), 5, 13), (60, 104)),
}
"""Each panel, with the lengths of its histories in rows."""


def table(directory: Path, name: str) -> pd.DataFrame:
    """Return a column for each member, of series on which nothing was chosen."""
    if name == "births":
        births = pd.read_csv(directory / "Birthdays.csv", parse_dates=["date"])
        wide = births.pivot_table(index="date", columns="state", values="births", aggfunc="sum")
        return wide.tz_localize(None).rename_axis(index="ds", columns=None).iloc[:, 1::4]
    wide = panels.table(directory, name)
    return wide.iloc[:, MEMBERS:] if name in ("railway", "months") else wide.iloc[:, 1::2]


def losses(case: Case, wide: pd.DataFrame) -> np.ndarray:
    """Return the members' mean logarithm of federated over local RMSE, [periods, MODES]."""
    found = []
    for number in range(case.trials):
        rows = wide.iloc[: len(wide) - number * case.apart, :MEMBERS].tail(case.rows + case.tested)
        (errors,) = measured(case, rows.astype(float))
        found.append(np.nanmean(errors[:, 2 : 2 + len(MODES)] - errors[:, :1], axis=0))
    return np.array(found)


def checks(directory: Path) -> Iterator[Check]:
    """Write a row for each panel and length, and yield its checks."""
    head("panel", "rows", *(f"{mode} / local" for mode in MODES), "worst")
    for name, (case, lengths) in CASES.items():
        wide = table(directory, case.table)
        for rows in lengths:
            found = losses(replace(case, rows=rows), wide)
            ratios = [*map(interval, found.T)]
            cells = ("{:.3f} ({:.2f} to {:.2f})".format(*ratio) for ratio in ratios)
            say(name, rows, *cells, f"{np.exp(found.max()):.2f}")
            for mode, (estimate, _, _) in zip(MODES, ratios, strict=True):
                yield Check(f"{name}, {rows} rows, {mode} / local", estimate, MOST_LOSS)
