"""The federations that are attacked: twelve members on each of the shipped data sets.

Rules:
- a scenario is only a table, a horizon and a number of rows to test on. Its series are read, their basis is
  chosen and their models are selected as `simulate` does it, and its gates are those of a new federation;
- nothing is trained on the tested rows, which are the newest of each series;
- the members are dealt into three rings, so that over the three seeds each member is Byzantine once.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

import numpy as np

from ledgerfed.cli.evaluation.attacks.catalogue import Setting
from ledgerfed.data.datasets.health import load_health_wards
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.errors import NotFoundError
from ledgerfed.node.simulation.loop import NAME
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.model.selection import fit_chosen
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, prepare, windows
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis

YEAR: Final = 365
MEMBERS: Final = 12
SEEDS: Final = 3
"""Each seed makes another third of the members Byzantine."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """A table of series, forecast `h` rows ahead on its newest `tested` rows."""

    name: str
    panels: Callable[[], Sequence[Panel]]
    h: int
    tested: int

    @property
    def ahead(self) -> int:
        """How many rows are not trained on: the tested ones, and the empty ones that a table ends in."""
        return self.tested + self.h


@dataclass(frozen=True, slots=True, eq=False)
class Members:
    """The federation of a scenario before its first round; each member has one series, by registry index."""

    scenario: Scenario
    basis: Basis
    config: FederationConfig
    panels: tuple[Panel, ...]
    series: tuple[PreparedSeries, ...]
    locals_: tuple[LocalModel, ...]

    def __len__(self) -> int:
        return len(self.panels)

    def only(self, indices: Sequence[int]) -> Members:
        """Return the federation that these members would found by themselves, on the same basis."""
        return replace(
            self,
            config=configuration(NAME, self.basis, len(indices)),
            panels=tuple(self.panels[index] for index in indices),
            series=tuple(self.series[index] for index in indices),
            locals_=tuple(self.locals_[index] for index in indices),
        )

    def setting(self, seed: int) -> Setting:
        """Return who is Byzantine under a seed below SEEDS."""
        order = np.random.default_rng(0).permutation(len(self)).tolist()
        ring = tuple(sorted(order[seed::SEEDS]))
        return Setting(seed, ring, tuple(index for index in range(len(self)) if index not in ring))


def find_scenarios(name: str) -> tuple[Scenario, ...]:
    """Return the scenario of that name, or all; raises NotFoundError for another."""
    found = tuple(scenario for scenario in SCENARIOS if name in ("all", scenario.name))
    if not found:
        raise NotFoundError(f"no attacks on {name!r}; one of all, {', '.join(s.name for s in SCENARIOS)}")
    return found


@cache
def members_of(scenario: Scenario) -> Members:
    """Return the members with their fitted models; cached, as every attack needs them."""
    import pandas as pd

    rows = [pd.DataFrame({"unique_id": p.name, "ds": p.times, "y": p.target}) for p in scenario.panels()]
    table = read_series(pd.concat(rows, ignore_index=True), scenario.h, keep_unusual=True)
    basis = chosen_basis(table, scenario.ahead, (), logarithm=suits_logarithm(table.panels))
    series = tuple(prepare(panel, windows(panel, basis, scenario.ahead), basis) for panel in table.panels)
    locals_ = tuple(fit_chosen(prepared, None, scenario.h) for prepared in series)
    return Members(scenario, basis, configuration(NAME, basis, len(series)), table.panels, series, locals_)


def stations(days_before: int = 0) -> list[Panel]:
    """Return 120 days and a year of each railway station, ending so many days before the data do."""
    return [panel.head(len(panel) - days_before).newest(120 + YEAR) for panel in load_transit()[:MEMBERS]]


def _wards() -> Sequence[Panel]:
    return load_health_wards()[:MEMBERS]


SCENARIOS: Final = (
    Scenario("transit", stations, h=7, tested=YEAR),
    Scenario("health", _wards, h=6, tested=168),
    Scenario("industry", load_industry, h=10, tested=280),
)
"""The tested rows are a year of riders, a ward's last two patients, and about two batches of a dryer."""
