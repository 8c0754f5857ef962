"""The federations of `network_faults.py`, and what their faulty sites do.

A fifth of the sites are faulty, and at least one. They validate on their own faulty rows.

reversed labels     the classes count from the other end, or a regression's target has the other sign
another order       the first two classes are swapped; with fewer than three, the input columns are shifted
rotated classes     every class has the next one's number
raw inputs          the inputs are not standardised
wrong rate          the learning rate is 50 times too large
stale model         the site trains from the first model in every round
false size          reversed labels, a claim of half of all examples, and reciprocal losses as a validator
sign flip           the site sends its step times -2.5
lying validators    as many sites as consensus tolerates train honestly, and call every update harmful
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

import network_reputation_members as reputation
import numpy as np
from network_accuracy_clients import Config, Parameters, Rows
from network_conformance_members import count_outputs, flip_sign, sites_at
from network_faults_further import FURTHER
from network_faults_held_out import HELD_OUT
from network_faults_sites import LAYOUTS, MNIST, Predict, cnn_predictor
from network_reputation import ALL_OTHERS

HONEST, ABSENT, REVERSED, LYING = "none", "absent", "reversed labels", "lying validators"
WRONG_RATE: Final = 50
TORCH_SETS: Final = FURTHER | HELD_OUT
REPUTATION_CASES: Final = {
    "CNN, a sole holder": {"split": "sole"},
    "CNN, a large attacker": {"count": 1, "claim": ALL_OTHERS},
}
"""Federations of `network_reputation_members.py`; their faults are the behaviours of its `Misbehaving`."""


class Site:
    """Adds a `fault` to a client's answers, and counts its `evaluations` in each round."""

    def __init__(self, client: Any, fault: str = HONEST, claim: int = 0) -> None:
        self.client, self.fault, self.claim = client, fault, claim
        self.parameter_names = getattr(client, "parameter_names", None)
        self.first = self.base = client.get_parameters({})
        self.evaluations: list[int] = []
        self.refits = True

    def get_parameters(self, config: Config) -> Parameters:
        """Return the first model."""
        return self.first

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return what the site sends, and begin a round's count."""
        self.base = parameters
        self.evaluations.append(0)
        start = self.first if self.fault == "stale model" else parameters
        trained, examples, metrics = self.client.fit(start, config)
        if self.fault == "sign flip":
            trained = flip_sign(parameters, trained)
        return trained, self.claim if self.fault == "false size" else examples, metrics

    def evaluate(self, parameters: Parameters, config: Config) -> tuple[float, int, Config]:
        """Return what the site reports; unless it `refits`, that is the plain loss alone."""
        if self.evaluations and "last_model" not in config:  # that check follows the rounds
            self.evaluations[-1] += 1
        loss, examples, metrics = self.client.evaluate(parameters, config if self.refits else {})
        if self.fault == "false size":
            return 1 / loss, examples, _with_refitted(metrics, 1 / metrics.get("refitted_loss", loss))
        if self.fault == LYING and not all(map(np.array_equal, parameters, self.base)):
            return 10 * loss, examples, _with_refitted(metrics, 10 * loss)
        return loss, examples, metrics


def _with_refitted(metrics: Config, loss: float) -> Config:
    return metrics | {"refitted_loss": loss} if "refitted_loss" in metrics else metrics


def spoil_rows(rows: Rows, fault: str, outputs: int) -> Rows:
    """Return the rows as a site with this fault has them."""
    match fault:
        case "reversed labels" | "false size":
            return Rows(rows.x, outputs - 1 - rows.y)
        case "another order" if outputs > 2:
            return Rows(rows.x, np.where(rows.y < 2, 1 - rows.y, rows.y))
        case "another order":
            return Rows(np.roll(rows.x, 1, axis=1), rows.y)
        case "rotated classes":
            return Rows(rows.x, (rows.y + 1) % outputs)
        case "raw inputs":
            return Rows(10 * rows.x + 20, rows.y)
    return rows


@dataclass(frozen=True, slots=True)
class Federation:
    """New clients, with what is needed to train and to test their model."""

    sites: list[Site]
    test: Rows
    predict: Predict
    rounds: int


@dataclass(frozen=True, slots=True)
class Case:
    """The sites of this `name`, with a `fault` at a `place`."""

    name: str
    seed: int
    fault: str = HONEST
    place: str = "largest"

    def __str__(self) -> str:
        return f"{self.name} / {self.fault} / {self.place} / seed {self.seed}"

    def reference(self) -> Case:
        """Return the federation without the sites whose updates are faulty."""
        return Case(self.name, self.seed) if self.fault in (HONEST, LYING) else replace(self, fault=ABSENT)

    def federation(self, directory: Path) -> Federation:
        """Return the sites, ready for their first round."""
        if self.name in REPUTATION_CASES:
            return self._reputation_federation(directory)
        read = TORCH_SETS[self.name].layout if self.name in TORCH_SETS else LAYOUTS[self.name]
        layout = read(directory, self.seed)
        tolerated = (len(layout.sites) - 1) // 3
        faulty = sites_at(self.place, layout.sites, tolerated if self.fault == LYING else 0)
        sizes = [len(rows.hold_out()[1]) for rows in layout.sites]
        sites = []
        for index, rows in enumerate(layout.sites):
            fault = self.fault if index in faulty else HONEST
            if fault == ABSENT:
                continue
            rate = WRONG_RATE * layout.rate if fault == "wrong rate" else layout.rate
            client = layout.client(index, spoil_rows(rows, fault, count_outputs(layout.test)), rate)
            sites.append(Site(client, fault, claim=sum(sizes) - sizes[index]))
        return Federation(sites, layout.test, layout.predict, layout.rounds)

    def _reputation_federation(self, directory: Path) -> Federation:
        behaviour = "" if self.fault in (HONEST, ABSENT) else self.fault
        case = reputation.Case(
            str(directory / MNIST), self.seed, behaviour=behaviour, **REPUTATION_CASES[self.name]
        )
        clients, test = case.clients()
        sites = [
            Site(client, HONEST if index < case.honest else self.fault)
            for index, client in enumerate(clients)
        ]
        return Federation(sites, test, cnn_predictor(batch_norm=False), reputation.ROUNDS)
