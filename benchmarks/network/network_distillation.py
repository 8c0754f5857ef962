"""Distillation among a perceptron, a convolutional and a recurrent network, against each of them alone.

    python benchmarks/network/network_distillation.py [--data generated] [--seeds 5] [--rounds 15] [--rule
    median]

A third of the rows is the public set, without its labels. Of the rest, a third is the test set, and each
member gets OWN_ROWS, identically distributed or skewed by class. Alone, a member takes as many steps of the
optimiser as it takes in the federation on its own and on the public rows together. A federation needs a
fourth member, which has a perceptron too. When it is Byzantine, it publishes full confidence in the class
after the one that it believes.

Figures are reported on the digits; the settings were chosen on `--data generated`.
"""

from __future__ import annotations

import argparse
import sys
import time
import warnings
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import torch
from network_accuracy_clients import CLASSES, FEATURES, Array, Rows, digits, generated, split
from torch import nn

import ledgerfed as lf
from ledgerfed.tasks.network.clients.torch_client import TorchClient

OWN_ROWS: Final = 120
EPOCHS: Final = 3
LEARNING_RATE: Final = 0.01
SPLITS: Final = {"identical": None, "Dirichlet 0.5": 0.5}


class Recurrent(nn.Module):
    """Reads an image row by row."""

    def __init__(self) -> None:
        super().__init__()
        self.rows, self.classes = nn.GRU(8, 32, batch_first=True), nn.Linear(32, CLASSES)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        return self.classes(self.rows(x.view(-1, 8, 8))[1][0])


ARCHITECTURES: Final[dict[str, Callable[[], nn.Module]]] = {
    "perceptron": lambda: nn.Sequential(nn.Linear(FEATURES, 64), nn.ReLU(), nn.Linear(64, CLASSES)),
    "convolutional": lambda: nn.Sequential(
        nn.Unflatten(1, (1, 8, 8)), nn.Conv2d(1, 8, 3), nn.ReLU(), nn.Flatten(), nn.Linear(288, CLASSES)
    ),
    "recurrent": Recurrent,
}


class CountingAdam(torch.optim.Adam):
    """Adam that counts its steps on the module's first weight, since each round makes a new optimiser."""

    def step(self, closure: Any = None) -> Any:
        first = self.param_groups[0]["params"][0]
        first.steps = getattr(first, "steps", 0) + 1
        return super().step(closure)


class Byzantine(TorchClient):
    """Learns from its own rows alone, and is sure of the next class."""

    def predict(self, x: Array) -> Array:
        return np.eye(CLASSES, dtype=np.float32)[(super().predict(x).argmax(axis=1) + 1) % CLASSES]

    def distil(self, x: Array, targets: Array, config: dict[str, Any]) -> None:
        """Learn nothing from the others."""


@dataclass(frozen=True, slots=True, eq=False)
class Case:
    """The data of one seed; one part for each of the four members."""

    seed: int
    public: Array
    parts: list[Rows]
    test: Rows

    def clients(self, *, byzantine: bool = False) -> list[TorchClient]:
        """Return new clients, with the same first weights each time; none of them sees the test set."""
        torch.manual_seed(self.seed)
        members = [(TorchClient, make) for make in ARCHITECTURES.values()]
        members += [(Byzantine if byzantine else TorchClient, ARCHITECTURES["perceptron"])]
        options = {"epochs": EPOCHS, "learning_rate": LEARNING_RATE, "optimizer": CountingAdam}
        return [
            kind(make(), (rows.x, rows.y), seed=self.seed, **options)
            for (kind, make), rows in zip(members, self.parts, strict=True)
        ]

    def accuracy(self, client: TorchClient) -> float:
        return 100 * float((client.predict(self.test.x).argmax(axis=1) == self.test.y).mean())


def case_of(rows: Rows, alpha: float | None, seed: int) -> Case:
    order = np.random.default_rng([seed, 5]).permutation(len(rows))
    parts, test = split(rows.at(order[len(rows) // 3 :]), 4, alpha, seed)
    own = [part.at(np.arange(min(OWN_ROWS, len(part)))) for part in parts]
    return Case(seed, rows.x[order[: len(rows) // 3]], own, test)


def steps_of(client: TorchClient) -> int:
    return getattr(next(client.module.parameters()), "steps", 0)


def together(
    case: Case, clients: list[TorchClient], rounds: int, rule: str | None
) -> tuple[list[float], Array]:
    """Return the first three members' accuracies, and each member's number of rounds without weight."""
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".* was rejected in")  # counted below
        fed = lf.simulate_network(clients, rounds, rule=rule, public=case.public)
    weighted = [[verdict.weight > 0 for verdict in manifest.verdicts] for manifest in fed.manifests()]
    unweighted = rounds - np.sum(weighted, axis=0)
    for member, client in enumerate(clients):
        client.set_parameters(fed.parameters(member))
    return [case.accuracy(client) for client in clients[: len(ARCHITECTURES)]], unweighted


def alone(case: Case, steps: list[int]) -> tuple[list[float], list[float]]:
    """Return each member's accuracy after at least so many steps, and its best one on the way."""
    last, best = [], []
    for client, most in zip(case.clients()[:-1], steps[:-1], strict=True):
        seen: list[float] = []
        while steps_of(client) < most:
            client.fit(client.get_parameters(), {"server_round": len(seen) + 1})
            seen.append(case.accuracy(client))
        last.append(seen[-1])
        best.append(max(seen))
    return last, best


def report(name: str, cases: list[Case], rounds: int, rule: str | None) -> None:
    accuracies, refusals = [], []
    for case in cases:
        sys.stderr.write(f"{name}, seed {case.seed}\n")
        clients = case.clients()
        clean, unweighted = together(case, clients, rounds, rule)
        attacked, refused = together(case, case.clients(byzantine=True), rounds, rule)
        accuracies.append([*alone(case, [steps_of(client) for client in clients]), clean, attacked])
        refusals.append([unweighted.sum(), refused[:-1].sum(), refused[-1]])
    found, (clean_out, honest_out, byzantine_out) = np.array(accuracies), np.sum(refusals, axis=0)
    lines = [
        f"\n## {name}: test accuracy in %, mean of {len(cases)} seeds; gain ± standard error\n",
        "| member | local | local, best step | distilled | gain | seeds won | with a Byzantine | gain |",
        "|---|---|---|---|---|---|---|---|",
    ]
    for at, member in enumerate(ARCHITECTURES):
        own, best, clean, attacked = found[:, :, at].T
        lines.append(
            f"| {member} | {own.mean():.1f} | {best.mean():.1f} | {clean.mean():.1f} | {shown(clean - own)} "
            f"| {(clean > own).sum()} | {attacked.mean():.1f} | {shown(attacked - own)} |"
        )
    played = rounds * len(cases)
    lines.append(
        f"\nUpdates without weight: {clean_out} of {4 * played} without the Byzantine member; with it, "
        f"{honest_out} of {3 * played} honest ones and {byzantine_out} of its {played}.\n"
    )
    sys.stdout.write("\n".join(lines))


def shown(gains: Array) -> str:
    return f"{gains.mean():+.1f} ± {gains.std(ddof=1) / len(gains) ** 0.5:.1f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--data", choices=("digits", "generated"), default="digits")
    parser.add_argument("--seeds", type=int, choices=range(2, 101), default=5, metavar="N")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--rule", help="another rule than the default")
    given = parser.parse_args()
    torch.set_num_threads(1)
    data = [digits() if given.data == "digits" else generated(s, rows=1797) for s in range(given.seeds)]
    for name, alpha in SPLITS.items():
        report(name, [case_of(rows, alpha, seed) for seed, rows in enumerate(data)], given.rounds, given.rule)
    sys.stdout.write(f"\n{time.process_time():.0f} s of CPU\n")


if __name__ == "__main__":
    main()
