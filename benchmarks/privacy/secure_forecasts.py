"""Measures what secure sums cost forecasts, with the defaults of `ledgerfed.simulate`: 7 holders.

    python -m benchmarks.privacy.secure_forecasts DIRECTORY [NAME ...] [--parts cost young third]

The directory has `flu.csv`, weekly influenza admissions (github.com/cdcepi/FluSight-forecast-hub, MIT),
`rki.csv`, weekly consultations for respiratory illness (Robert Koch-Institut, CC BY 4.0), and `beijing.csv`,
the last 4,000 hours of PM2.5 at 12 stations (Chen 2017, doi:10.24432/C5RK5G, CC BY 4.0), each with a column
`ds` and one for every series. The railway stations ship with the package.

Every figure is a geometric mean of ratios of root mean squared errors. The parts:
- cost: the error over that in the open federation. Members forecast from every tested row, all horizons up to
  h. A tenth of the members poison, at the full radius of the gradient; the worst of the attacks counts;
- young: the error of members with six months of rows over their local one, in both modes. The difference has
  a limit, and the exit status is 1 if one is missed;
- third: the same for new railway stations, while one or six of 20 stations flip their signs.

Radii, floor and batch sizes were chosen on the railway before 2009, the first 2,000 of those hours, and the
consultations; the constants that keep a member's variation, on other states' influenza and on births.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.stats import gmean

import ledgerfed as lf
from benchmarks.limits import Check, exit_status, head, say
from ledgerfed.consensus.information.sums import plan_of
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.node.training.bounded_update import Whitening, integers
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.tasks.forecast.defaults import BATCHES
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.model.cold_start import shared_paths
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, OwnModels
from ledgerfed.tasks.forecast.model.parallel import one_thread
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker
from ledgerfed.tasks.forecast.model.views import shared_view
from ledgerfed.tasks.forecast.simulation.attacks import SignFlip
from ledgerfed.tasks.forecast.simulation.backtest import backtest
from ledgerfed.tasks.forecast.simulation.played import Played
from ledgerfed.tasks.forecast.simulation.request import ROUNDS
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

MEMBERS = 20
PARTS = ("cost", "young", "third")
HEADINGS = (
    *("local forecast", "forecast", "worst member", "forecast, poisoned"),
    *("global model", "global model, poisoned"),
)


@dataclass(frozen=True, slots=True)
class Case:
    """Periods of so many `rows` and then `tested` ones, which end at the `ends` of a table.

    With `young`, the last quarter of the members have only so many rows, and only they are measured.
    """

    table: str
    frequency: Frequency
    rows: int
    tested: int
    h: int
    ends: tuple[str, ...]
    young: int = 0


CASES = {
    "railway, 120 days": Case(
        "railway", Frequency(DAY), 120, 28, 7, ("2011-06-15", "2013-10-15", "2016-03-15")
    ),
    "railway, 400 days": Case("railway", Frequency(DAY), 400, 60, 7, ("2012-04-30", "2015-11-15")),
    "railway, 1,500 days": Case("railway", Frequency(DAY), 1500, 120, 7, ("2016-08-14",)),
    "railway, 72 months": Case("months", Frequency(1, Rule.MONTHS), 72, 18, 6, ("2016-07-01",)),
    "influenza, 70 weeks": Case("flu", Frequency(WEEK), 70, 20, 4, ("2024-02-29", "2025-02-28")),
    "influenza, 140 weeks": Case("flu", Frequency(WEEK), 140, 26, 4, ("2025-04-30",)),
    "railway, members with six months": Case(
        "railway", Frequency(DAY), 1100, 60, 30, ("2013-01-15", "2014-07-15", "2015-10-15"), 182
    ),
    "influenza, members with six months": Case("flu", Frequency(WEEK), 140, 26, 4, ("2025-04-30",), 26),
    "air, 1,800 hours": Case("beijing", Frequency(HOUR), 1800, 168, 24, ("2017-03-01",)),
}


@dataclass(frozen=True, slots=True)
class YoungCase:
    """Forecasts of `h` rows from a table's last `origins`, which lie `stride` rows apart.

    At each origin another quarter of the `members` has only `young` rows, and the others have `rows` at most.
    Hiding may add `limit` to the young members' error over their local one.
    """

    table: str
    members: int
    rows: int
    young: int
    h: int
    stride: int
    origins: int
    limit: float


YOUNG_CASES = {
    "railway, five years": YoungCase("railway", 20, 1826, 182, h=30, stride=30, origins=12, limit=0.03),
    "railway, 790 days": YoungCase("railway", 12, 790, 182, h=30, stride=45, origins=8, limit=0.03),
    "respiratory illness": YoungCase("rki", 16, 260, 26, h=4, stride=4, origins=13, limit=0.04),
    "influenza": YoungCase("flu", 20, 260, 26, h=4, stride=4, origins=13, limit=0.15),
}
KNOWN_MISSES = {"railway, 790 days: hidden less open": 0.035}
FLIPPED_ENDS = (4400, 4700, 4950, 5400)
"""The railway's rows before which the stations of the part `third` have three years, or six months."""


@dataclass(frozen=True, slots=True)
class Shaped(SignFlip):
    """Pushes the first coefficient up or down, and claims as much negative information for it as it may."""

    sign: int = 1

    def hidden(self, start: SumStart, honest: tuple[int, ...]) -> tuple[int, ...]:
        """Return both blocks at their full radius; all poisoners send the same."""
        del honest
        whitening = Whitening(plan_of(start.before).bounds)
        axis = whitening.whitener[:, 0] / np.linalg.norm(whitening.whitener[:, 0])
        return integers(*whitening.whitened_blocks(1e3 * self.sign * axis, -1e3 * np.outer(axis, axis)))


ATTACKS = (SignFlip(), Shaped(sign=1), Shaped(sign=-1))


def table(directory: Path, name: str) -> pd.DataFrame:
    """Return a column for each member, the first MEMBERS of them."""
    if name not in ("railway", "months"):
        return pd.read_csv(directory / f"{name}.csv", index_col="ds", parse_dates=True).iloc[:, :MEMBERS]
    panels = load_transit()
    days = pd.DataFrame({p.name: p.target for p in panels}, pd.DatetimeIndex(panels[0].times))
    return days if name == "railway" else days.resample("MS").sum()


def periods(case: Case, wide: pd.DataFrame) -> Iterator[list[Panel]]:
    """Yield the members' series in each period."""
    period, rule = case.frequency.period, case.frequency.rule
    for end in case.ends:
        rows = wide[wide.index <= end].tail(case.rows + case.tested)
        times = rows.index.to_numpy().astype("datetime64[s]")
        panels = [Panel(name, period, times, rows[name].to_numpy(float), "y", "", rule=rule) for name in rows]
        old = len(panels) - len(panels) // 4 * bool(case.young)
        yield [*panels[:old], *(panel.newest(case.young + case.tested) for panel in panels[old:])]


def global_error(panel: Panel, basis: Basis, case: Case, model: GlobalModel) -> float:
    """Return the error of the global model as it is, which a member with few rows gets."""
    view, narrow = shared_view(panel, basis, case.tested, model)
    missed = (panel.target - view.expected(shared_paths(view, narrow, case.h)))[:, -case.tested :]
    return float(np.sqrt(np.nanmean(missed[np.arange(case.tested) >= np.arange(case.h)[:, None]] ** 2)))


def measured(case: Case, panels: Sequence[Panel]) -> tuple[Floats, int]:
    """Return the errors [models, 3, members], and the number of sums.

    The models are the open one, the secure one and the poisoned ones; the errors are those alone, together,
    and of the global model.
    """
    logarithm = suits_logarithm([panel.head(len(panel) - case.tested) for panel in panels])
    basis = shared_columns("y", "", case.frequency, case.rows, logarithm=logarithm, yearly=True)

    def by_sums(attacks: dict[int, UpdateMaker]) -> Played:
        training = TrainingPlan(rounds=BATCHES, privacy=SECURE_SUM, attacks=attacks)
        return play(panels, basis, case.tested, training)

    played = [play(panels, basis, case.tested, TrainingPlan(rounds=ROUNDS, horizon=case.h)), by_sums({})]
    played += [by_sums(dict.fromkeys(range(round(len(panels) / 10)), attack)) for attack in ATTACKS]
    panels = panels[-(len(panels) // 4) :] if case.young else panels
    own, errors = [OwnModels(panel, basis, case.tested, "auto") for panel in panels], []
    for model in (one.model for one in played):
        tested = backtest([Forecaster(member, basis, model) for member in own], case.h, case.tested).values()
        shared = [global_error(panel, basis, case, model) for panel in panels]
        errors.append([[one["alone"] for one in tested], [one["together"] for one in tested], shared])
    return np.array(errors), len(played[1].decided)


def figures_of(found: Sequence[tuple[Floats, int]]) -> list[str]:
    """Return a case's figures under the HEADINGS."""
    errors = np.log(np.concatenate([errors for errors, _ in found], axis=2))
    together, shared = (errors[1:, kind] - errors[0, kind] for kind in (1, 2))
    figures = [(errors[0, 0] - errors[0, 1]).mean(), together[0].mean(), together[0].max()]
    figures += [together[1:].mean(axis=1).max(), shared[0].mean(), shared[1:].mean(axis=1).max()]
    return [f"{np.exp(figure):.3f}" for figure in figures]


def long(wide: pd.DataFrame) -> pd.DataFrame:
    """Return a table with a column for each series as one with a row for each value."""
    return wide.rename_axis("ds").reset_index().melt("ds", var_name="unique_id", value_name="y").dropna()


def young_errors(
    wide: pd.DataFrame, end: int, new: Sequence[str], case: YoungCase, privacy: str, flippers: int = 0
) -> tuple[pd.DataFrame, int]:
    """Return the `new` members' mean squared errors from the row `end` on, and how many were named."""
    known = wide.iloc[:end].tail(case.rows).copy()
    known.loc[known.index[: -case.young], new] = np.nan
    byzantine = dict.fromkeys(wide.columns[:flippers], "sign flip")
    fed = lf.simulate(long(known), h=case.h, privacy=privacy, byzantine=byzantine, on_progress=lambda _: None)
    errors = {}
    for forecast in fed.forecasts(df=long(known[new])).found:
        came = wide.loc[forecast.times, forecast.series].to_numpy()
        errors[forecast.series] = [np.nanmean((made - came) ** 2) for made in (forecast.mean, forecast.alone)]
    named = fed.verdicts().query("rejected")["member"].nunique()
    return pd.DataFrame(errors, ["federated", "local"]).T, named


def over_local(errors: Sequence[pd.DataFrame]) -> pd.Series:
    """Return each member's root mean squared error over its local one, over all origins."""
    sums = pd.concat(errors).groupby(level=0).sum()
    return (sums["federated"] / sums["local"]) ** 0.5


def print_cost(directory: Path, names: Sequence[str]) -> None:
    """Print the part `cost`, for the cases with these names."""
    head("data", "sums", *HEADINGS)
    for name in names:
        case = CASES[name]
        found = [measured(case, panels) for panels in periods(case, table(directory, case.table))]
        say(name, found[0][1], *figures_of(found))


def print_young(directory: Path, names: Sequence[str]) -> list[Check]:
    """Print the part `young`, for the cases with these names, and return its checks."""
    head("partners' rows", "open", "hidden", "limit of the difference", "members that gain, open", "hidden")
    checks = []
    for name in names:
        case = YOUNG_CASES[name]
        wide, ratios = table(directory, case.table).iloc[:, : case.members], []
        for privacy in (OPEN, SECURE_SUM):
            errors = []
            for origin in range(case.origins):
                end, new = len(wide) - case.h - case.stride * origin, list(wide.columns[origin % 4 :: 4])
                errors.append(young_errors(wide, end, new, case, privacy)[0])
            ratios.append(over_local(errors))
        in_open, hidden = map(gmean, ratios)
        gaining = (f"{(ratio < 1).sum()} of {len(ratio)}" for ratio in ratios)
        say(name, f"{in_open:.3f}", f"{hidden:.3f}", case.limit, *gaining)
        checks.append(Check(f"{name}: hidden less open", hidden - in_open, case.limit))
    return checks


def print_third(directory: Path) -> None:
    """Print the part `third`; the first stations flip, and the last five are new."""
    case = replace(YOUNG_CASES["railway, five years"], rows=1100)
    wide = table(directory, case.table)
    new = list(wide.columns[-5:])
    head("updates", "flippers", "named", "new stations", "in the worst period")
    for privacy, flippers in ((SECURE_SUM, 0), (SECURE_SUM, 1), (SECURE_SUM, 6), (OPEN, 0), (OPEN, 6)):
        found = [young_errors(wide, end, new, case, privacy, flippers) for end in FLIPPED_ENDS]
        ratios = [gmean(over_local([errors])) for errors, _ in found]
        named = np.mean([named for _, named in found])
        say(privacy, flippers, f"{named:g}", f"{gmean(ratios):.3f}", f"{max(ratios):.3f}")


def main() -> int:
    """Print the tables, and return 1 if a limit is missed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("names", nargs="*", help="only the cases whose names contain one of these")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    given = parser.parse_args()
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts

    def chosen(names: Iterable[str]) -> list[str]:
        return [name for name in names if any(part in name for part in given.names or [""])]

    checks = []
    with one_thread():
        if "cost" in given.parts:
            print_cost(given.directory, chosen(CASES))
        if "young" in given.parts:
            checks = print_young(given.directory, chosen(YOUNG_CASES))
        if "third" in given.parts:
            print_third(given.directory)
    return exit_status(checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
