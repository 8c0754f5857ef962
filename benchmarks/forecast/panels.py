"""Holds the default forecasts on real panels to the local forecast and to the seasonal naive one.

The directory has `flu.csv`, `rki.csv` and `flights.csv.zip` (`accuracy_data.py` names their sources),
`beijing.csv` (`benchmarks/privacy/secure_forecasts.py`), and `road.csv`: speeds at the first 24 detectors of
data/los_speed.csv in github.com/lehaifeng/T-GCN, which states no licence. All but the flights have a column
`ds` and one for each member. The railway stations ship with the package.

The last third of the members are young. A federation trains once, and its members forecast from every later
row. A figure is a ratio of RMSE: the geometric mean over members, horizons and periods. Its 95 % interval is
Student's t over the periods, which do not overlap. *Partners* is the share of the gain that is lost if the
global model knows no other member. The limits are on the mean; *worst* is the largest ratio to the local
forecast, for one member in one period. Both are of hidden updates, the default.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.stats import t as student

import ledgerfed as lf
from benchmarks.forecast.yearly_seasons import long, railway
from benchmarks.limits import Check, head, say
from ledgerfed.data.regression import Basis
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, OwnModels
from ledgerfed.tasks.forecast.model.last_season import earlier_seasons

MODES = {"hidden": "secure-sum", "open": "open"}
"""The value of `privacy` by its name in the tables, the default first."""
GROUPS = ("established", "young")
LIMITS = {"hidden / local": 1.03, "open / local": 1.03, "hidden / naive": 1.0, "open / naive": 1.0}


@dataclass(frozen=True, slots=True)
class Case:
    """So many `members` with `rows` rows, or `young` ones, before each of the newest `trials` tested spans.

    A span has `tested` rows in so many `periods`, and the next begins `apart` rows later.
    """

    table: str
    members: int
    rows: int
    young: int
    tested: int
    horizons: tuple[int, ...]
    trials: int = 1
    apart: int = 0
    periods: int = 1


CASES = {
    "road speeds, 5 minutes": Case("road", 24, 1440, 288, 576, (1, 3, 6, 12), periods=4),
    "departures, 15 minutes": Case("flights", 6, 2016, 192, 672, (1, 3, 6, 12), 4, 6720),
    "air, hours": Case("beijing", 12, 1000, 96, 336, (1, 3, 6, 24), 4, 800),
    "railway, days": Case("railway", 12, 400, 42, 56, (1, 3, 7), 5, 500),
    "railway, months": Case("months", 12, 72, 18, 24, (1, 3, 6), 4, 24),
    "influenza, weeks": Case("flu", 18, 120, 26, 26, (1, 2, 4), 4, 26),
    "consultations, weeks": Case("rki", 16, 110, 26, 22, (1, 2, 4), 4, 22),
}


def table(directory: Path, name: str) -> pd.DataFrame:
    """Return a column for each member."""
    if name in ("railway", "months"):
        return railway() if name == "railway" else railway().resample("MS").sum()[:-1]
    if name != "flights":
        return pd.read_csv(directory / f"{name}.csv", index_col="ds", parse_dates=True)
    flights = pd.read_csv(directory / "flights.csv.zip").dropna(subset="dep_delay")
    minutes = pd.to_timedelta(flights["hour"] * 60 + flights["minute"] + flights["dep_delay"], unit="min")
    left = (pd.to_datetime(flights[["year", "month", "day"]]) + minutes).dt.floor("15min")
    counts = pd.crosstab(left.rename("ds"), flights["carrier"]).asfreq("15min", fill_value=0)
    return counts[counts.sum().sort_values(ascending=False).index].rename_axis(columns=None)


def trials(case: Case, wide: pd.DataFrame) -> Iterator[pd.DataFrame]:
    """Yield the rows of each trial, without the young members' older ones."""
    for number in range(case.trials):
        rows = wide.iloc[: len(wide) - number * case.apart, : case.members].tail(case.rows + case.tested)
        rows = rows.astype(float)
        rows.iloc[: -case.young - case.tested, -(case.members // 3) :] = np.nan
        yield rows


def without_partners(basis: Basis) -> GlobalModel:
    """Return a global model that knows only that the newest value stays, so a member learns all the rest."""
    precision = 30 * np.eye(basis.width, dtype=int)[np.triu_indices(basis.width)]
    stays = FixedVector((1, *[0] * (basis.width - 1)), 0)
    return GlobalModel(basis.basis_id, 1, stays, FixedVector(tuple(precision.tolist()), 0))


def measured(case: Case, rows: pd.DataFrame) -> Floats:
    """Return the logarithms of the RMSE, [periods, members, models].

    The models are the local one, the naive one, those of the MODES, and the one `without_partners`.
    """
    steps, found = max(case.horizons), []
    played = [lf.simulate(long(rows[: -case.tested]), steps, privacy=mode).played for mode in MODES.values()]
    basis = played[0].basis
    models = [one.shared for one in played] + [without_partners(basis) if basis.units else played[0].shared]
    panels = {panel.name: panel for panel in read_series(long(rows), 0).panels}
    for panel in (panels[name] for name in rows):
        own = OwnModels(panel, basis, case.tested, "auto")
        made = [Forecaster(own, basis, model).forecasts(steps) for model in models]
        naive = earlier_seasons(panel.target, panel.frequency.season, steps)
        paths = [one[:, -case.tested :] for one in (made[0][1].paths, naive, *(one.paths for one, _ in made))]
        squares = (np.array(paths) - rows[panel.name].to_numpy()[-case.tested :]) ** 2
        unseen = np.arange(case.tested) >= np.arange(steps)[:, None]
        squares = np.where(unseen & ~np.isnan(squares).any(axis=0), squares, np.nan)
        parts = np.array_split(squares[:, np.array(case.horizons) - 1], case.periods, axis=2)
        found.append([np.log(np.nanmean(part, axis=2)).mean(axis=1) / 2 for part in parts])
    return np.array(found).swapaxes(0, 1)


def interval(logarithms: Floats) -> tuple[float, float, float]:
    """Return the geometric mean of ratios, and the ends of its 95 % interval."""
    half = student.ppf(0.975, len(logarithms) - 1) * logarithms.std(ddof=1) / np.sqrt(len(logarithms))
    middle, low, high = np.exp(logarithms.mean() + np.array([0, -half, half])).tolist()
    return middle, low, high


def judged(name: str, case: Case, errors: Floats) -> Iterator[Check]:
    """Write the table's row for each group, and yield its checks, from `measured` errors."""
    for group, members in zip(GROUPS, np.split(errors, [-(case.members // 3)], axis=1), strict=True):
        alone, naive, hidden, shown, lonely = members.mean(axis=1).T
        ratios = [interval(one) for one in (hidden - alone, shown - alone, hidden - naive, shown - naive)]
        has_share = (lonely != hidden).any() and ratios[0][2] < 1
        partners = f"{(hidden - lonely).mean() / (hidden - alone).mean():.0%}" if has_share else ""
        worst = f"{np.exp((members[..., 2] - members[..., 0]).max()):.2f}"
        say(name, group, *("{:.3f} ({:.2f} to {:.2f})".format(*ratio) for ratio in ratios), partners, worst)
        for (heading, limit), (estimate, _, _) in zip(LIMITS.items(), ratios, strict=True):
            yield Check(f"{name}, {group}, {heading}", estimate, limit)


def checks(directory: Path) -> Iterator[Check]:
    """Write the table of all panels, and yield its checks."""
    head("panel", "members", *LIMITS, "partners", "worst")
    for name, case in CASES.items():
        found = [measured(case, rows) for rows in trials(case, table(directory, case.table))]
        yield from judged(name, case, np.concatenate(found))
