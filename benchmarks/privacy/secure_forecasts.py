"""Measures what secure sums cost forecasts, with the defaults of `ledgerfed.simulate`: 7 holders.

    python benchmarks/privacy/secure_forecasts.py DIRECTORY [NAME ...]

The directory has `flu.csv`, weekly influenza admissions (github.com/cdcepi/FluSight-forecast-hub, MIT), and
`beijing.csv`, the last 4,000 hours of PM2.5 at 12 stations (Chen 2017, doi:10.24432/C5RK5G, CC BY 4.0), each
with a column `ds` and one for every series. The railway stations ship with the package.

Every figure is the geometric mean, over members and periods, of a root mean squared error over that in the
open federation. Members forecast from every tested row, all horizons up to h. Radii, floor and batch sizes
were chosen on other rows: the railway before 2009, the first 2,000 of those hours, and German weekly
consultations.

A tenth of the members poison, at the full radius of the gradient; the worst of the attacks counts.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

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
from ledgerfed.protocol.privacy import SECURE_SUM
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


def line(name: str, found: Sequence[tuple[Floats, int]]) -> str:
    """Return a case's row of the table."""
    errors = np.log(np.concatenate([errors for errors, _ in found], axis=2))
    together, shared = (errors[1:, kind] - errors[0, kind] for kind in (1, 2))
    figures = [(errors[0, 0] - errors[0, 1]).mean(), together[0].mean(), together[0].max()]
    figures += [together[1:].mean(axis=1).max(), shared[0].mean(), shared[1:].mean(axis=1).max()]
    return f"| {name} | {found[0][1]} | {' | '.join(f'{np.exp(figure):.3f}' for figure in figures)} |\n"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("names", nargs="*", help="only the cases whose names contain one of these")
    given = parser.parse_args()
    sys.stdout.write(f"| data | sums | {' | '.join(HEADINGS)} |\n{'|---' * (2 + len(HEADINGS))}|\n")
    for name, case in CASES.items():
        if any(part in name for part in given.names or [""]):
            with one_thread():
                found = [measured(case, one) for one in periods(case, table(given.directory, case.table))]
            sys.stdout.write(line(name, found))
            sys.stdout.flush()


if __name__ == "__main__":
    main()
