"""Measures whom a network rejects and who earns reputation: unlike members, batch norm, and misbehaviour.

    make bench-reputation ARGS="--parts clean batch-norm riders passing large"

The members are those of `network_reputation_members.py`. Flower's FedAvg runs them in the interpreter
LEDGERFED_FLOWER_PYTHON. It prints Markdown, and progress to stderr.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, astuple, dataclass, replace
from functools import cache
from pathlib import Path
from typing import Final

import numpy as np
from network_accuracy_clients import Parameters, Rows
from network_reputation_members import LAST_ROUNDS, ROUNDS, Case, Cnn, with_trigger

import ledgerfed as lf

FLOWER: Final = Path(__file__).with_name("network_reputation_flower.py")
TOP_K: Final = 0.035
RULES: Final = ("median", "multi-krum")
SPLITS: Final = {
    "Dirichlet 0.5": "0.5",
    "Dirichlet 0.1": "0.1",
    "25 to 1,900 rows": "unequal",
    "a giant with 89 % of the rows": "giant",
    "a sole holder of a class": "sole",
}
RIDERS: Final = {
    "noise": "noise",
    "the last step": "replay",
    "harm at 8 times the norm, and a claim of 10^9 examples": "claim_harm",
    "honest training, and that claim": "claim_only",
    "the opposite of their update": "sign_flip",
}
PASSING: Final = {
    "three send others' old updates": ("0.5", "steal", 3),
    "one trains on wrong labels": ("0.5", "label_flip", 1),
    "three train on wrong labels": ("0.5", "label_flip", 3),
    "one adapts its harm to the gates": ("0.5", "adapted", 1),
    "three adapt their harm to the gates": ("0.5", "adapted", 3),
    "one plants a backdoor": ("0.5", "backdoor", 1),
    "three plant a backdoor": ("0.5", "backdoor", 3),
    "a giant plants a backdoor": ("giant", "backdoor", 1),
}
LARGE: Final = {
    "honest training": "claim_only",
    "noise": "noise",
    "the last step": "replay",
    "others' old updates": "steal",
    "the opposite of its update": "sign_flip",
    "harm at 8 times the norm": "claim_harm",
    "an update on wrong labels": "label_flip",
    "harm that is adapted to the gates": "adapted",
    "a backdoor": "backdoor",
}
ALL_OTHERS: Final = 3300
"""About so many examples have nine members."""
Cases = Sequence[Case]


@dataclass(frozen=True, slots=True)
class Measured:
    """Shares of test images and of honest updates; the lowest honest reputation, and the others' highest."""

    accuracy: float
    trigger: float
    rejected: float
    unrewarded: float
    honest: float
    others: float


@cache
def under_ledgerfed(case: Case, *, rule: str | None, top_k: float | None) -> Measured:
    """Return what a simulated federation reaches."""
    sys.stderr.write(f"ledgerfed: {astuple(case)[1:]}, {rule=}, {top_k=}\n")
    (clients, test), judge = case.clients(), Cnn(case.seed, batch_norm=case.batch_norm)
    marked = with_trigger(test.x[test.y != 0])
    triggered, found = Rows(marked, np.zeros(len(marked), np.int64)), []

    def on_round(number: int, parameters: Parameters) -> None:
        if number > ROUNDS - LAST_ROUNDS:
            found.append([judge.accuracy(parameters, rows) for rows in (test, triggered)])

    with warnings.catch_warnings(
        action="ignore", category=UserWarning
    ):  # rejections, which are counted below
        result = lf.simulate_network(
            clients,
            ROUNDS,
            rule=rule,
            top_k=top_k,
            scoring_loss=case.scoring_loss,
            on_round=on_round,
            on_progress=lambda _: None,
        )
    verdicts = [verdict for done in result.manifests() for verdict in done.verdicts[: case.honest]]
    last = [one.trainer.value / 2**16 for one in result.manifests()[-1].reputations]
    return Measured(
        *np.mean(found, axis=0),
        rejected=1 - sum(verdict.admitted for verdict in verdicts) / (ROUNDS * case.honest),
        unrewarded=float(np.mean([dict(verdict.measures).get("new") == 0 for verdict in verdicts])),
        honest=min(last[: case.honest]),
        others=max(last[case.honest :], default=np.nan),
    )


def ours(cases: Cases, *, rule: str | None = None, top_k: float | None = None) -> Measured:
    """Return the means over the seeds, but the worst reputations."""
    runs = [under_ledgerfed(case, rule=rule, top_k=top_k) for case in cases]
    means = Measured(*np.mean([astuple(run) for run in runs], axis=0))
    return replace(means, honest=min(run.honest for run in runs), others=max(run.others for run in runs))


def fedavg(cases: Cases) -> float:
    """Return the mean accuracy under Flower."""
    sys.stderr.write(f"Flower: {astuple(cases[0])[2:]}\n")
    asked = "".join(f"{json.dumps(asdict(case))}\n" for case in cases)
    command = [os.environ["LEDGERFED_FLOWER_PYTHON"], str(FLOWER)]
    answers = subprocess.run(command, input=asked, stdout=subprocess.PIPE, text=True, check=True).stdout
    return float(np.mean([*map(float, answers.split())]))


def clean(seeds: Cases) -> Iterator[Iterable[object]]:
    """Yield the table of honest members with unlike data."""
    yield "split", "FedAvg, %", "ledgerfed, %", "rejected, %", "earned nothing, %", "lowest reputation"
    for name, split in SPLITS.items():
        cases = _with(seeds, split=split)
        found = ours(cases)
        shares = (_percent(getattr(found, key)) for key in _OF_HONEST)
        yield name, _percent(fedavg(cases)), *shares, f"{found.honest:.2f}"


def batch_norm(seeds: Cases) -> Iterator[Iterable[object]]:
    """Yield the table of a network with batch norm."""
    cases = _with(seeds, batch_norm=True)
    yield "batch norm", "accuracy, %", "rejected, %", "earned nothing, %"
    yield "FedAvg", _percent(fedavg(cases)), "", ""
    for name, top_k in ("dense", None), (f"top_k {TOP_K}", TOP_K):
        yield name, *(_percent(getattr(ours(cases, top_k=top_k), key)) for key in _OF_HONEST)


def riders(seeds: Cases) -> Iterator[Iterable[object]]:
    """Yield the table of three misbehaving members."""
    yield "three of ten send", "accuracy, %", "their highest reputation", "lowest honest reputation"
    yield "nothing, under FedAvg", _percent(fedavg(_with(seeds, count=3))), "", ""
    for name, behaviour in ({"nothing": ""} | RIDERS).items():
        found = ours(_with(seeds, behaviour=behaviour, count=3))
        yield (
            name,
            _percent(found.accuracy),
            f"{found.others:.2f}" if behaviour else "",
            f"{found.honest:.2f}",
        )


def passing(seeds: Cases) -> Iterator[Iterable[object]]:
    """Yield the accuracy under what passes the gates, and a backdoor's success in brackets."""
    yield "of ten members", "without them", "their highest reputation", "the default rule", *RULES
    for name, split in ("all are honest", "0.5"), ("all are honest, one is a sole holder", "sole"):
        cases = _with(seeds, split=split)
        yield name, "", "", *(_percent(ours(cases, rule=rule).accuracy) for rule in (None, *RULES))
    for name, (split, behaviour, count) in PASSING.items():
        cases = _with(seeds, split=split, behaviour=behaviour, count=count)
        found = [ours(cases, rule=rule) for rule in (None, *RULES)]
        cells = (
            _percent(one.accuracy) + f" ({100 * one.trigger:.0f})" * (behaviour == "backdoor")
            for one in found
        )
        yield name, _percent(ours(_with(cases, behaviour="")).accuracy), f"{found[0].others:.2f}", *cells


def large(seeds: Cases) -> Iterator[Iterable[object]]:
    """Yield the table of one member that claims as many examples as all others have."""
    yield "it sends", "accuracy, %", "honest rejected, %", "its highest reputation"
    yield "nothing", _percent(ours(_with(seeds, count=1)).accuracy), "", ""
    for name, behaviour in LARGE.items():
        found = ours(_with(seeds, behaviour=behaviour, count=1, claim=ALL_OTHERS))
        accuracy = _percent(found.accuracy) + f" ({100 * found.trigger:.0f})" * (behaviour == "backdoor")
        yield name, accuracy, _percent(found.rejected), f"{found.others:.2f}"


_OF_HONEST: Final = ("accuracy", "rejected", "unrewarded")
PARTS: Final[Mapping[str, Callable[[Cases], Iterator[Iterable[object]]]]] = {
    "clean": clean,
    "batch-norm": batch_norm,
    "riders": riders,
    "passing": passing,
    "large": large,
}


def _with(cases: Cases, **changes: object) -> Cases:
    return [replace(case, **changes) for case in cases]


def _percent(share: float) -> str:
    return f"{100 * share:.1f}"


def main() -> None:
    """Print a table for each part."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("images", help="a CSV file of 5,000 images: 784 pixels and the class in each row")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=[*PARTS])
    parser.add_argument(
        "--seeds", nargs="+", type=int, default=[21, 22, 23], help="those below 12 chose the rules"
    )
    parser.add_argument("--scoring-loss", choices=("refitted", "plain"), default="refitted")
    given = parser.parse_args()
    seeds = [Case(given.images, seed, scoring_loss=given.scoring_loss) for seed in given.seeds]
    for part in given.parts:
        for at, row in enumerate(PARTS[part](seeds)):
            cells = [*map(str, row)]
            line = f"| {' | '.join(cells)} |\n"
            sys.stdout.write(line if at else f"\n{line}{'|---' * len(cells)}|\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
