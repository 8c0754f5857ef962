"""Holds networks with default settings to Flower's FedAvg, on real and on unequal sites.

    make bench-network BENCH=conformance ARGS=DIRECTORY

`network_conformance_members.py` names the files of the directory. Flower runs the same clients in the
interpreter LEDGERFED_FLOWER_PYTHON; under attack it has only the honest ones. Points are accuracy in % or 100
times the AUROC, as the mean of the last rounds. An aborted round counts as a rejection of every update. The
exit status is 1 if a row is beyond a limit.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import warnings
from collections.abc import Sequence
from dataclasses import asdict, astuple, dataclass
from pathlib import Path
from typing import Final

import numpy as np
from network_conformance_members import ATTACKS, LAST_ROUNDS, ROUNDS, SETS, Case, points

import ledgerfed as lf

MOST_LOST, MEAN_LOST, MOST_EVALUATIONS = 1.5, 0.5, 3.0
MOST_REJECTED: Final = {False: 1.0, True: 2.0}
"""The share of honest updates in %, without an attack and with one."""
HEADINGS: Final = (
    *("sites", "attack", "FedAvg", "ledgerfed less that", "aborted", "honest rejected, %"),
    *("attackers' rejected, %", "runs with an honest member below one", "evaluations"),
)


@dataclass(frozen=True, slots=True)
class Measured:
    """A run's `points`, aborted rounds, rejections in %, and `evaluations` for each member and round.

    `outranked`: an attacker ends with a better reputation than an honest member.
    """

    points: float
    aborted: int
    honest: float
    attackers: float
    outranked: bool
    evaluations: float


def under_ledgerfed(case: Case, rounds: int = ROUNDS) -> Measured:
    """Return what a simulated federation reaches."""
    (clients, test), models = case.clients(), []
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # rejections are counted below
        played = lf.simulate_network(
            clients, rounds, on_round=lambda _, model: models.append(model), on_progress=lambda _: None
        ).manifests()
    attacks = np.array([bool(client.attack) for client in clients])
    rejected = 100 - 100 * np.sum([[v.admitted for v in one.verdicts] for one in played], axis=0) / rounds
    names = np.array([one.trainer.value for one in played[-1].reputations])
    return Measured(
        points=float(np.mean([points(model, test) for model in models[-LAST_ROUNDS:]])),
        aborted=rounds - len(played),
        honest=rejected[~attacks].mean(),
        attackers=rejected[attacks].mean() if attacks.any() else np.nan,
        outranked=names[attacks].max(initial=0) > names[~attacks].min(),
        evaluations=float(np.mean([client.evaluations for client in clients])) / rounds,
    )


def under_flower(cases: Sequence[Case]) -> list[float]:
    """Return the points of each case."""
    command = [
        os.environ["LEDGERFED_FLOWER_PYTHON"],
        Path(__file__).with_name("network_conformance_flower.py"),
    ]
    asked = "".join(f"{json.dumps(asdict(case))}\n" for case in cases)
    answers = subprocess.run(command, input=asked, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [*map(float, answers.split())]


def row(cases: Sequence[Case], theirs: Sequence[float]) -> tuple[float, bool]:
    """Print the row of one set and attack; return the points lost, and whether it is within the limits."""
    runs, attack = np.array([astuple(under_ledgerfed(case)) for case in cases]), cases[0].attack
    gains, (_, aborted, honest, attackers, outranked, calls) = runs[:, 0] - theirs, runs.mean(axis=0)
    passes = not aborted and honest <= MOST_REJECTED[bool(attack)] and calls <= MOST_EVALUATIONS
    passes = passes and (bool(attack) or -gains.mean() <= MOST_LOST)
    gain = f"{gains.mean():+.1f} ± {gains.std(ddof=1) / len(gains) ** 0.5:.1f}"
    of_attack = (f"{attackers:.0f}", f"{outranked * len(runs):.0f}") if attack else ("", "")
    cells = (
        cases[0].name,
        attack,
        f"{np.mean(theirs):.1f}",
        gain,
        f"{aborted * len(runs):.0f}",
        f"{honest:.1f}",
    )
    sys.stdout.write(f"| {' | '.join((*cells, *of_attack))} | {calls:.1f} |{'' if passes else ' FAILS'}\n")
    sys.stdout.flush()
    return -gains.mean(), bool(passes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory")
    parser.add_argument(
        "--seeds", nargs="+", type=int, default=range(41, 46), help="lower ones chose the rules"
    )
    asked, lost, passed = parser.parse_args(), [], []
    sys.stdout.write(f"| {' | '.join(HEADINGS)} |\n{'|---' * len(HEADINGS)}|\n")
    for attacks in ([""], ATTACKS):
        first = [Case(asked.directory, name, seed, attacks[0]) for name in SETS for seed in asked.seeds]
        for name, theirs in zip(SETS, np.split(np.array(under_flower(first)), len(SETS)), strict=True):
            for attack in attacks:
                loss, passes = row(
                    [Case(asked.directory, name, seed, attack) for seed in asked.seeds], theirs
                )
                lost += [] if attack else [loss]
                passed.append(passes)
    sys.stdout.write(f"\nwithout an attack, {np.mean(lost):.2f} points are lost on average\n")
    for members in (5, 10, 100):
        calls = under_ledgerfed(
            Case(asked.directory, "one giant", asked.seeds[0], equal=members), 10
        ).evaluations
        passed.append(calls <= MOST_EVALUATIONS)
        sys.stdout.write(f"{members} equal members evaluate {calls:.2f} times a round\n")
    return int(not all(passed) or np.mean(lost) > MEAN_LOST)


if __name__ == "__main__":
    sys.exit(main())
