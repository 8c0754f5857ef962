"""Holds networks with default settings to Flower's FedAvg, on real and on unequal sites.

    make bench-network BENCH=conformance ARGS=DIRECTORY

`network_conformance_members.py` names the files of the directory. Flower runs the same clients in the
interpreter LEDGERFED_FLOWER_PYTHON; under attack it has only the honest ones. Points are accuracy in % or 100
times the AUROC, as the mean of the last rounds. An aborted round counts as a rejection of every update. The
exit status is 1 if a figure is beyond its limit, unless it is among the KNOWN_MISSES.

The attackers are the largest, the median and the smallest sites in turn; each check takes the worst place.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import warnings
from collections.abc import Iterator, Sequence
from dataclasses import asdict, astuple, dataclass, replace
from pathlib import Path
from typing import Final

import numpy as np
from network_conformance_members import ATTACKS, PLACES, ROUNDS, SETS, Case, merits

import ledgerfed as lf
from benchmarks.limits import Check, exit_status, head, say

MEAN_LOST, MOST_EVALUATIONS = 0.5, 4.0
MOST_LOST: Final = {False: 1.5, True: 2.0}
MOST_LOG_LOSS: Final = {False: 1.05, True: 1.1}
MOST_REJECTED: Final = {False: 1.0, True: 2.0}
"""Points, the ratio to FedAvg's, and the share of honest updates in %; without an attack and with one."""
KNOWN_MISSES: Final = {
    "IST by hospital, sign flip: points lost": 3.2,
    "IST by hospital, label flip: points lost": 26.5,
    "IST by hospital, label flip: log loss": 1.56,
    "Dirichlet 0.1, sign flip: points lost": 3.7,
    "Dirichlet 0.1, sign flip: log loss": 1.29,
    "Dirichlet 0.1, label flip: points lost": 8.1,
    "Dirichlet 0.1, label flip: log loss": 1.29,
    "one giant, label flip: points lost": 4.6,
    "one giant, label flip: log loss": 1.14,
}
"""The worst figure with which each check that is known to miss its limit still passes."""
HEADINGS: Final = (
    *("sites", "attack", "FedAvg", "ledgerfed less that", "log loss over FedAvg's", "aborted"),
    *("honest rejected, %", "attackers' rejected, %", "runs with an honest member below one", "evaluations"),
)


@dataclass(frozen=True, slots=True)
class Measured:
    """A run's merits, aborted rounds, rejections in %, and `evaluations` for each member and round.

    `outranked`: an attacker ends with a better reputation than an honest member.
    """

    points: float
    log_loss: float
    aborted: int
    honest: float
    attackers: float
    outranked: bool
    evaluations: float


def under_ledgerfed(case: Case, rounds: int = ROUNDS, scoring_loss: str | None = None) -> Measured:
    """Return what a simulated federation reaches."""
    (clients, test), models = case.clients(), []
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # rejections are counted below
        played = lf.simulate_network(
            clients,
            rounds,
            scoring_loss=scoring_loss,
            on_round=lambda _, model: models.append(model),
            on_progress=lambda _: None,
        ).manifests()
    attacks = np.array([bool(client.attack) for client in clients])
    rejected = 100 - 100 * np.sum([[v.admitted for v in one.verdicts] for one in played], axis=0) / rounds
    names = np.array([one.trainer.value for one in played[-1].reputations])
    return Measured(
        *merits(models, test),
        aborted=rounds - len(played),
        honest=rejected[~attacks].mean(),
        attackers=rejected[attacks].mean() if attacks.any() else np.nan,
        outranked=names[attacks].max(initial=0) > names[~attacks].min(),
        evaluations=float(np.mean([client.evaluations for client in clients])) / rounds,
    )


def under_flower(cases: Sequence[Case]) -> np.ndarray:
    """Return the points and the log loss of each case, float64 [cases, 2]."""
    command = [
        os.environ["LEDGERFED_FLOWER_PYTHON"],
        Path(__file__).with_name("network_conformance_flower.py"),
    ]
    asked = "".join(f"{json.dumps(asdict(case))}\n" for case in cases)
    answers = subprocess.run(command, input=asked, stdout=subprocess.PIPE, text=True, check=True).stdout
    return np.array([*map(json.loads, answers.splitlines())])


def judged(cases: Sequence[Case], runs: Sequence[Measured], theirs: np.ndarray) -> list[Check]:
    """Write the row of one set and attack, and return its checks; the first is on the points lost."""
    ours, attack, count = np.array([*map(astuple, runs)]), cases[0].attack, len(runs)
    gains, ratio = ours[:, 0] - theirs[:, 0], ours[:, 1].mean() / theirs[:, 1].mean()
    aborted, honest, attackers, outranked, calls = ours[:, 2:].mean(axis=0)
    gain = f"{gains.mean():+.1f}"
    if count > 1:
        gain += f" ± {gains.std(ddof=1) / count**0.5:.1f}"
    of_all = f"{theirs[:, 0].mean():.1f}", gain, f"{ratio:.3f}", f"{aborted * count:.0f}", f"{honest:.1f}"
    of_attack = (f"{attackers:.0f}", f"{outranked * count:.0f}") if attack else ("", "")
    say(cases[0].name, f"{attack}, {cases[0].place}" if attack else "", *of_all, *of_attack, f"{calls:.1f}")
    name = ", ".join(filter(None, (cases[0].name, attack)))
    return [
        Check(f"{name}: points lost", -gains.mean(), MOST_LOST[bool(attack)]),
        Check(f"{name}: log loss", ratio, MOST_LOG_LOSS[bool(attack)]),
        Check(f"{name}: aborted rounds", aborted, 0),
        Check(f"{name}: honest rejected", honest, MOST_REJECTED[bool(attack)]),
        Check(f"{name}: evaluations", calls, MOST_EVALUATIONS),
    ]


def rows(asked: argparse.Namespace, attacks: Sequence[str]) -> Iterator[list[Check]]:
    """Yield the worst checks of each set under each attack; all attacks leave FedAvg the same members."""
    places = PLACES if any(attacks) else PLACES[:1]
    for name in asked.sets:
        by_place = [
            [Case(asked.directory, name, seed, attacks[0], place=place) for seed in asked.seeds]
            for place in places
        ]
        references = np.split(under_flower([case for cases in by_place for case in cases]), len(places))
        for attack in attacks:
            checks = []
            for placed, theirs in zip(by_place, references, strict=True):
                cases = [replace(case, attack=attack) for case in placed]
                runs = [under_ledgerfed(case, scoring_loss=asked.scoring_loss) for case in cases]
                checks.append(judged(cases, runs, theirs))
            yield [max(alike, key=lambda check: check.figure) for alike in zip(*checks, strict=True)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory")
    parser.add_argument(
        "--seeds", nargs="+", type=int, default=range(41, 46), help="lower ones chose the rules"
    )
    parser.add_argument("--sets", nargs="+", choices=SETS, default=SETS)
    parser.add_argument("--scoring-loss", choices=("refitted", "plain"), default="refitted")
    asked = parser.parse_args()
    head(*HEADINGS)
    honest, attacked = ([*rows(asked, attacks)] for attacks in ([""], ATTACKS))
    checks = [check for row in (*honest, *attacked) for check in row]
    checks.append(
        Check("points lost on average", float(np.mean([row[0].figure for row in honest])), MEAN_LOST)
    )
    sys.stdout.write(f"\nwithout an attack, {checks[-1].figure:.2f} points are lost on average\n")
    for members in (5, 10, 100):
        case = Case(asked.directory, "one giant", asked.seeds[0], equal=members)
        calls = under_ledgerfed(case, 10, asked.scoring_loss).evaluations
        checks.append(Check(f"{members} equal members: evaluations", calls, MOST_EVALUATIONS))
        sys.stdout.write(f"{members} equal members evaluate {calls:.2f} times a round\n")
    return exit_status(checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
