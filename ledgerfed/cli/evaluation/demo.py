"""The demonstration: eight stations of a railway, wards of hospitals or dryers, two of them hostile.

One sends a sign-flipped, scaled update; one does not train, but resends the base model with a little noise
and later other nodes' updates. Which nodes they are, and every key, follow from the seed.

In each scenario some nodes lack a modality that others have, and the nodes fit different families. Their
windows are consecutive: the holdout, on which a node scores others, then training, then the test that nobody
fits on.

Pinned scales are public: round numbers near the spread of a channel around its level in the training windows,
as a clinician, or the range of an instrument, would give them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import cycle
from typing import Final

import numpy as np

from ledgerfed.cli.evaluation.one_step import ONE_STEP_MODELS, one_step_errors
from ledgerfed.data.datasets.episodes import episodes
from ledgerfed.data.datasets.health import load_health_wards
from ledgerfed.data.datasets.industry import NOMINAL_PERIOD, UNSTATED, load_industry
from ledgerfed.data.datasets.transit import TRANSIT_BASIS, load_transit
from ledgerfed.data.regression.basis import HELD, MICRO, STANDARD, Basis, ChannelTerm
from ledgerfed.data.series import Panel, Split, Window, split
from ledgerfed.data.series.frequency import HOUR
from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.predict import forecast_all
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.local import LocalModel
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker, honest_update
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip
from ledgerfed.tasks.forecast.simulation.backtest import MODELS, backtest
from ledgerfed.tasks.forecast.simulation.nodes import Member

NODES: Final = 8
FAMILIES: Final = ("ar", "arx", "arma", "local_level")
"""What the nodes fit, in turn."""
DEMO_STATIONS: Final = (
    "Addison",
    "Ashland",
    "Belmont",
    "Clark_Lake",
    "Harlem",
    "Jefferson_Park",
    "Monroe",
    "Western",
)


# fmt: off
_INSTRUMENT: Final[Mapping[str, Mapping[str, tuple[float, float]]]] = {
    "agitator": {"AgitatorPower": (100, 30), "AgitatorTorque": (20, 15), "AgitatorSpeed": (25, 15)},
    "pressures": {"DifferentialPressure": (0, 3), "DryerPressure": (250, 350)},
    "temperatures": {"JacketTemperature": (60, 30), "DryerTemp": (45, 20)},
    "level": {"CollectorTankLevel": (50, 25)},
}
"""Centre and spread of a tag, in the tag's unit."""
# fmt: on

HEART_RATE: Final = Basis("HR", "bpm", HOUR, (1, 2, 3), hold=24, scale=8 * MICRO, centre=85 * MICRO)
"""The last three hours of the heart rate itself, about a public centre: the mean of a few hours is a poor
estimate of a patient's level, and a model that returns to it returns too fast (Nickell 1981)."""


WARD: Final = replace(
    HEART_RATE,
    channels=tuple(
        ChannelTerm(modality, (channel,), 1, HELD, scale=round(scale * MICRO))
        for modality, channel, scale in (
            ("vitals", "SysABP", 14),
            ("vitals", "RespRate", 3),
            ("vitals", "Temp", 0.5),
            ("labs", "HCT", 2.5),
            ("labs", "pH", 0.05),
            ("neuro", "GCS", 1.5),
            ("ventilation", "FiO2", 0.15),
        )
    ),
)
"""The heart rate with the channels that most wards measure every few hours: 11 columns."""


def dryer_basis(target: str, padded: bool = False) -> Basis:
    """Return three samples of the target and two of each of the seven other measured tags.

    The two set points are left out: they move rarely, and one of them answers to the target. A `padded`
    basis lets nodes take part that lack some of the tags.
    """
    transform = HELD if padded else STANDARD
    units = {tag: unit for tags in _INSTRUMENT.values() for tag, unit in tags.items()}
    terms = tuple(
        ChannelTerm(modality, (tag,), lag, transform, round(scale * MICRO), round(centre * MICRO))
        for modality, tags in _INSTRUMENT.items()
        for tag, (centre, scale) in tags.items()
        for lag in (1, 2)
        if tag != target
    )
    centre, scale = units[target]
    return Basis(
        target,
        UNSTATED,
        NOMINAL_PERIOD,
        (1, 2, 3),
        terms,
        scale=round(scale * MICRO),
        centre=round(centre * MICRO),
    )


@dataclass(frozen=True, slots=True)
class DemoScenario:
    """One scenario: `lacking` are the modalities that a node does without, by its index.

    `tested` says what the test window is.
    `limits` replace default thresholds by name; no scenario of the demonstration has any.
    `naive_lag` is how many rows back the naive forecast of the one-step errors looks.
    """

    name: str
    basis: Basis
    load: Callable[[], tuple[Panel, ...]]
    windows: Callable[[Panel], Split]
    tested: str
    lacking: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    limits: Mapping[str, int] = field(default_factory=dict)
    naive_lag: int = 1

    def panels(self) -> tuple[Panel, ...]:
        """Return the panels of the nodes, without what they lack."""
        return tuple(without(panel, self.lacking.get(index, ())) for index, panel in enumerate(self.load()))


def without(panel: Panel, modalities: tuple[str, ...]) -> Panel:
    """Return the panel without these modalities."""
    return replace(panel, modalities=tuple(m for m in panel.modalities if m.name not in modalities))


def find_scenario(name: str) -> DemoScenario:
    """Return the scenario of that name; raises NotFoundError for another."""
    for scenario in SCENARIOS:
        if scenario.name == name:
            return scenario
    raise NotFoundError(f"no scenario {name!r}; one of {', '.join(s.name for s in SCENARIOS)}")


def by_episodes(holdout: int, test: int, panel: Panel) -> Split:
    """Return windows of whole episodes: the first `holdout`, the last `test`, and training between them."""
    runs = episodes(panel)
    return Split(
        Window(runs[0].start, runs[holdout - 1].stop),
        Window(runs[holdout].start, runs[-test - 1].stop),
        Window(runs[-test].start, runs[-1].stop),
    )


TRANSIT: Final = DemoScenario(
    "transit",
    replace(TRANSIT_BASIS, channels=tuple(replace(t, transform=HELD) for t in TRANSIT_BASIS.channels)),
    lambda: tuple(panel for panel in load_transit() if panel.name in DEMO_STATIONS),
    split,
    "the test year",
    {1: ("weather",), 6: ("weather",)},
    naive_lag=7,
)
HEALTH: Final = DemoScenario(
    "health",
    WARD,
    lambda: load_health_wards(20)[:NODES],
    partial(by_episodes, 4, 6),
    "the ward's last six patients",
    {1: ("labs",), 3: ("ventilation", "neuro"), 6: ("labs", "neuro")},
)
INDUSTRY: Final = DemoScenario(
    "industry",
    dryer_basis("AgitatorPower", padded=True),
    lambda: load_industry("AgitatorPower")[:NODES],
    partial(by_episodes, 1, 2),
    "the last two batches",
    {2: ("pressures",), 5: ("level", "pressures")},
)
SCENARIOS: Final = (TRANSIT, HEALTH, INDUSTRY)

NEWEST_ROWS: Final = 420
"""How many rows a node looks back for its own forecast: what was usual ten years ago says little."""
AHEAD: Final = 7
Errors = dict[Member, dict[str, float]]
"""How far off each node's forecasts were on its test window, 1 to AHEAD rows before: root mean squares.

They are over those of the naive forecast, by model: `alone` the node's own, `together` the federation's.
Those of ONE_STEP_MODELS are one row ahead (`one_step`)."""


def demo_config(nodes: int = NODES, scenario: DemoScenario = TRANSIT) -> FederationConfig:
    """Return the configuration of so many nodes on the columns of the scenario; all of them score."""
    return configuration(scenario.name, scenario.basis, nodes, scenario.limits, committee=nodes)


def demo_members(seed: int, scenario: DemoScenario = TRANSIT) -> tuple[Member, ...]:
    """Return the eight members; two of them, drawn by the seed, are hostile."""
    first, second = (int(i) for i in np.random.default_rng(seed).permutation(NODES)[:2])
    attacks: dict[int, tuple[UpdateMaker, str | None]] = {
        first: (SignFlip(), "sign flip"),
        second: (FreeRider(seed), "free rider"),
    }
    return tuple(
        Member(panel, family, demo_key(seed, index), *attacks.get(index, (honest_update, None)))
        for index, (panel, family) in enumerate(zip(scenario.panels(), cycle(FAMILIES), strict=False))
    )


def errors_of_nodes(
    members: Sequence[Member], model: GlobalModel, scenario: DemoScenario, own: Sequence[LocalModel] = ()
) -> Errors:
    """Return every node's errors on the test window, which nothing before this has looked at.

    `own` are the models that the nodes have fitted; without them, they are fitted again.
    """
    found = Errors()
    one_step = one_step_errors(members, model, scenario.basis, scenario.windows, scenario.naive_lag, own)
    for member in members:
        windows, panel = scenario.windows(member.panel), member.panel
        tested = len(panel) - windows.test.start
        rows = panel.newest(len(panel) - windows.holdout.start)
        fitted = trained(rows, scenario.basis, tested, model, member.family)
        (errors,) = backtest([fitted], AHEAD, tested).values()
        found[member] = {name: errors[name] / errors["naive"] for name in MODELS} | one_step[member]
    return found


def next_rows(
    panels: Sequence[Panel], model: GlobalModel, basis: Basis, family: str | Mapping[str, str] = AUTO
) -> tuple[Forecast, ...]:
    """Return the rows that come after the newest one of every node, with a band at the level 80.

    `family` is that of all local models, or of each by the name of its panel.
    InvalidValueError: a node has no forecast.
    """
    alone = ([panel.newest(NEWEST_ROWS)] for panel in panels)  # members' rows need not end at one time
    return tuple(forecast_all(own, basis, model, AHEAD, (80,), family=family).found[0] for own in alone)


def mean_errors(errors: Errors) -> dict[str, float]:
    """Return the geometric mean over honest nodes by model."""
    honest = [ratios for member, ratios in errors.items() if member.attack is None]
    names = (*MODELS, *ONE_STEP_MODELS)
    return {name: float(np.exp(np.mean([np.log(ratios[name]) for ratios in honest]))) for name in names}
