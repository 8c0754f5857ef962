"""Measures the accuracy of networks beside Flower's strategies: clean, under attack, and compressed.

    LEDGERFED_FLOWER_PYTHON=/path/to/python python benchmarks/network_accuracy.py

The same clients (`network_accuracy_clients.py`, `network_accuracy_attacks.py`) run under both. Flower runs in
its own interpreter; without that variable its rows are left out. It prints Markdown, and progress to stderr.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np
from network_accuracy_attacks import ABSENT, ATTACKS, CLEAN, LAST_ROUNDS, Case
from network_accuracy_clients import accuracy

from ledgerfed.errors import RoundAbortedError
from ledgerfed.membership.network_defaults import network_config
from ledgerfed.neural.clients import ClientLearner, found, to_arrays
from ledgerfed.neural.task import NetworkTask
from ledgerfed.neural.vectors import read_model
from ledgerfed.protocol.network_basis import Training
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.vector import encode_vector
from ledgerfed.simulation.dry_run import MemoryShards, TaskRun

TOP_K: Final = 0.035
"""About the largest share whose updates are still 50 times smaller than float32."""
COLUMNS: Final = (CLEAN, *ATTACKS, ABSENT)
FLOWER: Final = Path(__file__).with_name("network_accuracy_flower.py")


@dataclass(frozen=True, slots=True)
class Measured:
    """A run under ledgerfed: the shares of `honest` and `byzantine` updates that were refused, and by which
    factor the updates were `smaller` than float32."""

    accuracy: float
    honest: float
    byzantine: float
    smaller: float


def under_ledgerfed(case: Case, rule: str | None, top_k: float) -> Measured:
    """Return what a simulated federation of the case's clients reaches."""
    clients, test = case.clients()
    basis, shards = found(clients[0])
    config = network_config("accuracy", basis, len(clients), rule=rule, training=Training(round(top_k * ONE)))
    store, sizes = MemoryShards(shards), []

    class Run(TaskRun):
        def sent(self, history):
            made = super().sent(history)
            sizes.extend(
                len(encode_vector(u)) + sum(len(store.get(d)) for d in u.shards) for u in made.values()
            )
            return made

    run = Run(config, [NetworkTask(config, ClientLearner(c, basis), store) for c in clients], store)
    outcomes = [run.play() for _ in range(case.rounds)]
    if aborted := [o for o in outcomes if isinstance(o, RoundAbortedError)]:
        raise SystemExit(f"{case}: {aborted[0]}")
    refused = np.array([[not v.admitted for v in o.verdicts] for o in outcomes])
    last = [to_arrays(basis.tensors, read_model(basis, m, store.get)) for m in run.models[-LAST_ROUNDS:]]
    return Measured(
        float(np.mean([accuracy(parameters, test) for parameters in last])),
        float(refused[:, : case.honest].mean()),
        float(refused[:, case.honest :].mean()) if case.attack in ATTACKS else np.nan,
        4 * basis.size / float(np.mean(sizes)),
    )


def under_flower(python: str, cases: Sequence[Case]) -> Iterator[Mapping[str, float]]:
    """Yield the accuracy of each of Flower's strategies, case by case."""
    with subprocess.Popen(
        [python, FLOWER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as child:
        for case in cases:
            child.stdin.write(json.dumps(asdict(case)) + "\n")
            child.stdin.flush()
            if not (answer := child.stdout.readline()):
                raise SystemExit(f"{python} ended without an answer; name an interpreter that has flwr")
            yield json.loads(answer)


def report(cases: Sequence[Case], rules: Sequence[str | None], python: str | None) -> Iterator[str]:
    """Yield the lines of one split's table: means over the seeds, with the standard error of accuracies."""
    accuracies: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    ours: dict[str, dict[str, list[Measured]]] = defaultdict(lambda: defaultdict(list))
    for case, answer in zip(cases, under_flower(python, cases), strict=True) if python else ():
        sys.stderr.write(f"Flower: {case}\n")
        for name, value in answer.items():
            accuracies[f"Flower {name}"][case.attack].append(value)
    for case in cases:
        sys.stderr.write(f"ledgerfed: {case}\n")
        for name, rule, top_k in _variants(rules) if case.attack != ABSENT else ():
            ours[name][case.attack].append(found := under_ledgerfed(case, rule, top_k))
            accuracies[name][case.attack].append(found.accuracy)
    yield _row("accuracy, %", COLUMNS)
    yield "|---" * (1 + len(COLUMNS)) + "|"
    for name, by_attack in accuracies.items():
        yield _row(name, [_mean_and_error(by_attack[column]) for column in COLUMNS])
    yield "\n" + _row(
        "refused, % of honest / Byzantine updates", [*COLUMNS[:-1], "times smaller than float32"]
    )
    yield "|---" * (1 + len(COLUMNS)) + "|"
    for name, runs in ours.items():
        smaller = np.mean([run.smaller for run in runs[CLEAN]])
        yield _row(name, [*(_refused(runs[column]) for column in COLUMNS[:-1]), f"{smaller:.1f}"])


def _variants(rules: Sequence[str | None]) -> Iterator[tuple[str, str | None, float]]:
    for rule in rules:
        yield f"ledgerfed, {rule}" if rule else "ledgerfed", rule, 1.0
        if rule is None:
            yield f"ledgerfed, top_k {TOP_K}", None, TOP_K


def _row(name: str, cells: Sequence[str]) -> str:
    return f"| {' | '.join((name, *cells))} |"


def _mean_and_error(values: Sequence[float]) -> str:
    if len(values) < 2:
        return "".join(f"{100 * value:.1f}" for value in values)
    return f"{100 * np.mean(values):.1f} ± {100 * np.std(values, ddof=1) / len(values) ** 0.5:.1f}"


def _refused(runs: Sequence[Measured]) -> str:
    honest, byzantine = 100 * np.mean([(run.honest, run.byzantine) for run in runs], axis=0)
    return f"{honest:.1f}" + ("" if np.isnan(byzantine) else f" / {byzantine:.0f}")


def _arguments() -> Any:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--data", choices=("digits", "generated"), default="digits")
    parser.add_argument("--members", type=int, default=8)
    parser.add_argument("--rounds", type=int, default=60)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--alphas", type=float, nargs="+", default=[0, 0.5], help="of the splits; 0 is IID")
    parser.add_argument("--rules", nargs="+", default=[None], help="in the place of the default rule")
    return parser.parse_args()


def main() -> None:
    """Print two tables for each split."""
    given = _arguments()
    for alpha in given.alphas:
        cases = [
            Case(given.data, given.members, alpha or None, attack, seed, given.rounds)
            for attack in COLUMNS
            for seed in range(given.seeds)
        ]
        lines = report(cases, given.rules, os.environ.get("LEDGERFED_FLOWER_PYTHON"))
        title = f"{given.data}, {given.members} members, {f'Dirichlet {alpha}' if alpha else 'IID'}"
        sys.stdout.write("\n".join((f"### {title}\n", *lines, "\n")))
        sys.stdout.flush()


if __name__ == "__main__":
    main()
