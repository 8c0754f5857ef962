"""Members with generated daily series, some hostile, and the rounds that they play."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from time import process_time
from typing import Final

import numpy as np

from experiments.honest_panels import WEEKDAYS, noise, panels
from ledgerfed.cli.evaluation.attacks.byzantine import Hostile, dry_rounds
from ledgerfed.cli.evaluation.attacks.scores import Favouring
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import DAY
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, prepare_and_fit
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip

KNOWN, TESTED = 60, 28
"""Days that a member trains on, and the days after them that it forecasts, each from the day before."""
COMPARED: Final = 8
"""Members whose errors are compared: the first ones, which are the same in a federation of any size."""
EVERY: Final = 10
"""One member in so many is hostile, on the committee, too."""


@dataclass(frozen=True, slots=True, eq=False)
class Members:
    """The members of a federation by registry index. `seconds` is what one needed to prepare its rows and to
    fit its own model, of processor time."""

    config: FederationConfig
    panels: Sequence[Panel]
    series: Sequence[PreparedSeries]
    models: Sequence[LocalModel]
    seconds: float

    @property
    def hostile(self) -> Mapping[int, Hostile]:
        """Who falsifies its model or copies others, and praises the ring where it scores."""
        ring = range(EVERY - 1, len(self.panels), EVERY)
        return {i: Hostile(SignFlip() if i % 20 < EVERY else FreeRider(i), Favouring()) for i in ring}


def sales(rng: np.random.Generator) -> Floats:
    """Return daily values: a week that all members share in part, and noise that remembers the day before."""
    days = np.arange(KNOWN + TESTED)
    week = WEEKDAYS * (1 + 0.2 * rng.standard_normal()) + 0.2 * rng.standard_normal(7)
    return np.asarray(rng.lognormal(4, 1) * (10 + week[days % 7] + noise(rng, len(days), 0.5)))


def found(count: int) -> Members:
    """Return a federation of so many members; the first ones are the same whatever the number."""
    every = panels(DAY, sales, np.random.default_rng(44), count)
    basis, began = shared_columns("y", "", DAY, KNOWN), process_time()
    ready = [prepare_and_fit(panel, basis, TESTED + 1) for panel in every]
    seconds = (process_time() - began) / count
    config = configuration("study", basis, count)
    return Members(config, every, [prepared for prepared, _ in ready], [model for _, model in ready], seconds)


def play(members: Members, rounds: int) -> tuple[Outcome, ...]:
    """Return the outcomes of so many rounds.

    Raises:
        RoundAbortedError: a round was given up.
    """
    return dry_rounds(members.config, members.series, members.models, members.hostile, rounds)


def hostile_share(members: Members, outcome: Outcome) -> tuple[int, float]:
    """Return how many hostile updates were admitted, and their share of all weight."""
    ring = [verdict for verdict in outcome.verdicts if verdict.index in members.hostile]
    total = sum(verdict.weight for verdict in outcome.verdicts)
    return sum(verdict.admitted for verdict in ring), sum(verdict.weight for verdict in ring) / total


def honest_refused(members: Members, outcome: Outcome) -> int:
    """Return how many honest updates were refused."""
    return sum(not v.admitted for v in outcome.verdicts if v.index not in members.hostile)


def error(members: Members, model: GlobalModel) -> float:
    """Return the errors of the compared members with the shared model, those with their own models as 1."""
    shares = []
    for panel, prepared in list(zip(members.panels, members.series, strict=True))[:COMPARED]:
        tomorrow = trained(panel, prepared.whole.basis, TESTED + 1, model).forecasts(1)
        missed = [np.nanmean(np.abs(panel.target - one.paths[0])[KNOWN : KNOWN + TESTED]) for one in tomorrow]
        shares.append(missed[0] / missed[1])
    return float(np.mean(shares))
