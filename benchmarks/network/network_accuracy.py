"""Measures the accuracy of networks beside Flower's strategies: clean, under attack, and compressed.

    LEDGERFED_FLOWER_PYTHON=/path/to/python python benchmarks/network/network_accuracy.py

The same clients (`network_accuracy_clients.py`, `network_accuracy_attacks.py`) run under both. Flower runs in
its own interpreter; without that variable its rows are left out. It prints Markdown, and progress to stderr.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import warnings
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np
from network_accuracy_attacks import ABSENT, ATTACKS, CLEAN, LAST_ROUNDS, Case
from network_accuracy_clients import Parameters, accuracy

import ledgerfed as lf

TOP_K: Final = 0.035
"""About the largest share whose updates are still 50 times smaller than float32."""
COLUMNS: Final = (CLEAN, *ATTACKS, ABSENT)
FLOWER: Final = Path(__file__).with_name("network_accuracy_flower.py")


@dataclass(frozen=True, slots=True)
class Measured:
    """A run's accuracy, the refused shares of updates, and how many times `smaller` than float32."""

    accuracy: float
    honest: float
    byzantine: float
    smaller: float


def under_ledgerfed(case: Case, rule: str | None, top_k: float | None) -> Measured:
    """Return what a simulated federation of the case's clients reaches."""
    (clients, test), found = case.clients(), []

    def on_round(number: int, parameters: Parameters) -> None:
        if number > case.rounds - LAST_ROUNDS:
            found.append(accuracy(parameters, test))

    with warnings.catch_warnings(action="ignore", category=UserWarning):  # refusals, which are counted below
        result = lf.simulate_network(
            clients,
            case.rounds,
            rule=rule,
            top_k=top_k,
            scoring_loss=case.scoring_loss,
            on_round=on_round,
            on_progress=lambda _: None,
        )
    verdicts = result.verdicts()
    refused, honest = verdicts["verdict"] != "admitted", verdicts["member"].astype(int) < case.honest
    smaller = 4 * result.basis.size / verdicts["bytes"].mean()
    return Measured(float(np.mean(found)), refused[honest].mean(), refused[~honest].mean(), smaller)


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
        "rejected, % of honest / Byzantine updates", [*COLUMNS[:-1], "times smaller than float32"]
    )
    yield "|---" * (1 + len(COLUMNS)) + "|"
    for name, runs in ours.items():
        smaller = np.mean([run.smaller for run in runs[CLEAN]])
        yield _row(name, [*(_refused(runs[column]) for column in COLUMNS[:-1]), f"{smaller:.1f}"])


def _variants(rules: Sequence[str | None]) -> Iterator[tuple[str, str | None, float | None]]:
    for rule in rules:
        yield f"ledgerfed, {rule}" if rule else "ledgerfed", rule, None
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
    parser.add_argument("--scoring-loss", choices=("refitted", "plain"), default="refitted")
    return parser.parse_args()


def main() -> None:
    """Print two tables for each split."""
    given = _arguments()
    for alpha in given.alphas:
        cases = [
            Case(given.data, given.members, alpha or None, attack, seed, given.rounds, given.scoring_loss)
            for attack in COLUMNS
            for seed in range(given.seeds)
        ]
        lines = report(cases, given.rules, os.environ.get("LEDGERFED_FLOWER_PYTHON"))
        title = f"{given.data}, {given.members} members, {f'Dirichlet {alpha}' if alpha else 'IID'}"
        sys.stdout.write("\n".join((f"### {title}\n", *lines, "\n")))
        sys.stdout.flush()


if __name__ == "__main__":
    main()
