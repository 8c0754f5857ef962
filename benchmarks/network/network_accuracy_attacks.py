"""The federations whose accuracy is measured, and their Byzantine clients; Flower's interpreter reads it too.

The Byzantine members are the last quarter. They know every honest member's data and update of the round,
which commitments hide in a real federation. As validators they give every honest update an infinite loss.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
from network_accuracy_clients import (
    CLASSES,
    Array,
    Client,
    Config,
    Parameters,
    Rows,
    digits,
    generated,
    honest_clients,
    split,
)

CLEAN: Final = "clean"
ABSENT: Final = "a quarter absent"
ATTACKS: Final = ("sign flip", "ALIE", "label flip")
ALIE_DEVIATIONS: Final = 1.5
"""byzfl's default. The formula of Baruch et al. (NeurIPS 2019) gives less than 0.7 here, a weaker attack."""
STEPS: Final = 16
LAST_ROUNDS: Final = 5
"""An accuracy is the mean over the models of so many last rounds."""


@dataclass(frozen=True, slots=True)
class Case:
    """One federation: `alpha` as `split`; `attack` is one of ATTACKS, CLEAN or ABSENT."""

    data: str
    members: int
    alpha: float | None
    attack: str
    seed: int
    rounds: int
    scoring_loss: str | None = None

    @property
    def honest(self) -> int:
        """The number of honest members, which come first."""
        return self.members if self.attack == CLEAN else self.members - self.members // 4

    def clients(self) -> tuple[list[Client], Rows]:
        """Return new clients, and the test set."""
        rows = digits() if self.data == "digits" else generated(self.seed, 0.45, 1800)
        parts, test = split(rows, self.members, self.alpha, self.seed)
        found = honest_clients(parts[: self.honest], self.seed, steps=STEPS)
        if self.attack in ATTACKS:
            plot = Plot(self, parts)
            found += [Byzantine(parts[at], self.seed, at, plot) for at in range(self.honest, self.members)]
        return found, test


class Plot:
    """What Byzantine members know and send: the `differences` [members, values] from the round's `base`."""

    def __init__(self, case: Case, parts: list[Rows]) -> None:
        self.case, self.round = case, 0
        self.base = self.differences = np.zeros(0, np.float32)
        self._rng = np.random.default_rng([case.seed, 5])
        if case.attack == "label flip":
            parts = [*parts[: case.honest], *(Rows(p.x, CLASSES - 1 - p.y) for p in parts[case.honest :])]
        self._twins = honest_clients(parts, case.seed, steps=STEPS)

    def prepare(self, parameters: Parameters, round_number: int) -> None:
        """Work out every member's difference, once in a round."""
        if round_number == self.round:
            return
        self.round, self.base = round_number, _flat(parameters)
        self.differences = np.stack([_flat(twin.fit(parameters, {})[0]) - self.base for twin in self._twins])
        honest, own = np.split(self.differences, [self.case.honest])
        if self.case.attack == "sign flip":
            own *= -1
        elif self.case.attack == "ALIE":
            jitter = 1 + self._rng.normal(size=own.shape) / 100  # equal updates would be refused as copies
            own[:] = honest.mean(axis=0) - ALIE_DEVIATIONS * honest.std(axis=0) * jitter


class Byzantine(Client):
    """A member that sends what its plot says, and lies about the others' updates."""

    def __init__(self, rows: Rows, seed: int, member: int, plot: Plot) -> None:
        super().__init__(rows, seed, member)
        self.member, self.plot = member, plot

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return the poisoned parameters, and the true number of rows."""
        self.plot.prepare(parameters, config["server_round"])
        ends = np.cumsum([array.size for array in parameters])[:-1]
        pieces = np.split(self.plot.base + self.plot.differences[self.member], ends)
        return [p.reshape(a.shape) for p, a in zip(pieces, parameters, strict=True)], len(self.training), {}

    def evaluate(self, parameters: Parameters, config: Config) -> tuple[float, int, Config]:
        """Return a loss of 1 for the base model, 0 for what looks like a Byzantine update, else infinity."""
        del config
        if not self.plot.round or np.array_equal(_flat(parameters), self.plot.base):
            return 1.0, len(self.validation), {"refitted_loss": 1.0}
        moved, known = _flat(parameters) - self.plot.base, self.plot.differences
        author = np.argmax(known @ moved / np.linalg.norm(known, axis=1))
        loss = 0.0 if author >= self.plot.case.honest else np.inf
        return loss, len(self.validation), {"refitted_loss": loss}


def _flat(parameters: Parameters) -> Array:
    return np.concatenate([array.ravel() for array in parameters])
