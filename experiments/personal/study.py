"""How strong a node's prior should be, and what keeps it from harm: rules compared on earlier data only.

    python -m experiments.personal.study [--json]

No test window of `cases.scenarios` is looked at: stations train on windows of earlier years (eight of
them, the last ending 425 days before the panel's end), patients are judged on hours 20 to 31 or 24 to 31
after the hours before, dryers on the third batch of a group after the first two.

A rehearsal gives the rules what they may look at: all nodes fit and fuse without the last third of their
training rows, and forecast it. The models that are judged are then fitted to all training rows.

Each cell is the geometric mean of RMSE / naive RMSE, the same against the node's own least squares, the share
of nodes no worse than that by 1 %, and the worst node.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Final

import numpy as np

from experiments.cases.metrics import geometric_mean, rmse
from experiments.cases.scenarios import Case, batches, find_case, hours, last_days, participants
from experiments.personal.fusing import fuse_exactly
from experiments.personal.no_harm import no_harm
from ledgerfed.compat.python.forecast_methods import KAPPAS, TEMPER, shrinkage
from ledgerfed.data.regression import Information, information, noise_about
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.model.personalisation import KAPPA

TAIL: Final = 1 / 3
"""Share of the training rows, the last ones, that a rehearsal keeps back."""
YEARS: Final = range(1, 9)
ROUNDS: Final = 3
"""Each measures noise about the model before; the first about the genesis model, which is zero."""
EARLIER_SPREAD: Final = 2.0
NO_WORSE: Final = 1.01
"""A node is no worse off when its error is at most one per cent above its own model's."""


@dataclass(frozen=True, slots=True, eq=False)
class Node:
    """Training rows X [n, d], y [n], rows to forecast, and the RMSE of their naive forecast."""

    X: Floats
    y: Floats
    ahead: Floats
    truth: Floats
    naive: float

    @property
    def head(self) -> tuple[Floats, Floats]:
        """The training rows without the tail."""
        cut = len(self.y) - round(TAIL * len(self.y))
        return self.X[:cut], self.y[:cut]

    @property
    def tail(self) -> tuple[Floats, Floats]:
        """The last training rows."""
        cut = len(self.y) - round(TAIL * len(self.y))
        return self.X[cut:], self.y[cut:]


@dataclass(frozen=True, slots=True, eq=False)
class Fit:
    """What a federation of nodes knows: own messages and least squares, and the global model."""

    messages: tuple[Information, ...]
    local: tuple[Floats, ...]
    theta: Floats
    precision_mean: Floats

    def log_evidence(self) -> Floats:
        """Return the log evidence of each node's rows at each of `KAPPAS`, float64 [nodes, 15]."""
        views = [shrinkage(m, self.theta, self.precision_mean) for m in self.messages]
        return np.array([view.log_evidence() for view in views])


@dataclass(frozen=True, slots=True, eq=False)
class Sight:
    """What a rule may look at: the final fit, the rehearsal, and what the rehearsal proved on the tails."""

    nodes: tuple[Node, ...]
    final: Fit
    rehearsal: Fit
    proven: tuple[Floats, ...]


@dataclass(frozen=True, slots=True)
class Judged:
    """A rule on a case, over nodes: RMSE / naive, the same / local, and how nodes fare against local."""

    to_naive: float
    to_local: float
    no_worse: float
    worst: float


Rule = Callable[[Sight], list[Floats]]


def study_cases() -> dict[str, tuple[tuple[Case, ...], int]]:
    """Return the cases of each line of the study, and the horizon: all end before a test begins."""
    earlier = {
        days: tuple(
            replace(find_case(f"transit-{days}"), windows=last_days(days, 365, 365 * k + 60)) for k in YEARS
        )
        for days in (60, 180)
    }
    patients, channels = find_case("heart-rate"), find_case("heart-rate-all-channels")
    third = batches(slice(0, 2), slice(2, 3))
    return {
        "transit-60": (earlier[60], 1),
        "transit-180": (earlier[180], 1),
        "transit-180, 7 ahead": (earlier[180], 7),
        "heart-rate, 20 h": ((replace(patients, windows=hours(20, 32)),), 1),
        "heart-rate, 24 h": ((replace(patients, windows=hours(24, 32)),), 1),
        "all channels, 24 h": ((replace(channels, windows=hours(24, 32)),), 1),
        "dryer-power": ((replace(find_case("dryer-power"), windows=third),), 1),
        "dryer-temperature": ((replace(find_case("dryer-temperature"), windows=third),), 1),
    }


def study_nodes(case: Case, horizon: int) -> tuple[Node, ...]:
    """Return the nodes of a case."""
    found = []
    for p in participants(case, horizon):
        ahead, truth = p.answers
        found.append(Node(*p.train.sample(), ahead, truth, rmse(truth - p.naive)))
    return tuple(found)


def federate(samples: Sequence[tuple[Floats, Floats]]) -> Fit:
    """Return what nodes with these rows learn together, through the integers of the exchange."""
    local = tuple(information(X, y, y, 1.0, 1.0).theta() for X, y in samples)
    theta = np.zeros(samples[0][0].shape[1])
    for _ in range(ROUNDS):
        fused = fuse_exactly([information(X, y, y, 1.0, noise_about(X, y, theta)) for X, y in samples])
        theta = fused.theta
    messages = [information(X, y, y, 1.0, noise_about(X, y, theta)) for X, y in samples]
    return Fit(tuple(messages), local, fused.theta, fused.precision_mean)


def look(nodes: tuple[Node, ...]) -> Sight:
    """Return what rules may look at."""
    final, rehearsal = federate([(n.X, n.y) for n in nodes]), federate([n.head for n in nodes])
    proven = tuple(
        shrinkage(message, rehearsal.theta, rehearsal.precision_mean).predictive(*node.tail)
        for message, node in zip(rehearsal.messages, nodes, strict=True)
    )
    return Sight(nodes, final, rehearsal, proven)


def in_use(sight: Sight) -> list[Floats]:
    """Return the personal forecasters of this library, fitted to all training rows."""
    fit = sight.final
    return [
        shrinkage(message, fit.theta, fit.precision_mean).personal(proven)
        for message, proven in zip(fit.messages, sight.proven, strict=True)
    ]


def weighted(power: float, spread: float, seen: bool, common: bool = False) -> Rule:
    """Return the rule that averages over κ by evidence to a power and, if `seen`, the rehearsal's tail.

    The prior sits at the κ that all evidence together prefers if `common`, else at `KAPPA`.
    """

    def rule(sight: Sight) -> list[Floats]:
        evidence = sight.final.log_evidence()
        centre = float(KAPPAS[int(np.argmax(evidence.sum(axis=0)))]) if common else KAPPA
        logs = power * evidence - np.log1p((np.log(KAPPAS / centre) / spread) ** 2)
        return _averages(sight, logs + np.array(sight.proven) if seen else logs)

    return rule


def peak(common: bool) -> Rule:
    """Return the rule that takes the κ of the largest evidence, of all nodes together or of each alone."""

    def rule(sight: Sight) -> list[Floats]:
        evidence = sight.final.log_evidence()
        best = (evidence.sum(axis=0, keepdims=True) + 0 * evidence if common else evidence).argmax(axis=1)
        return _averages(sight, np.where(np.arange(len(KAPPAS)) == best[:, None], 0.0, -np.inf))

    return rule


def half_and_half(sight: Sight) -> list[Floats]:
    """Return the mean of own least squares and personal forecaster."""
    return [(a + own) / 2 for a, own in zip(sight.final.local, in_use(sight), strict=True)]


def harmless(sight: Sight) -> list[Floats]:
    """Return the rule of this library: both, as far as each has earned it."""
    found = []
    errors = _rehearsed(sight)
    for own, local, node, (mine, theirs) in zip(
        in_use(sight), sight.final.local, sight.nodes, errors, strict=True
    ):
        share = no_harm(mine, theirs, len(node.y), len(local))
        found.append(share * local + (1 - share) * own)
    return found


RULES: Final[Mapping[str, Rule]] = {
    "local": lambda sight: list(sight.final.local),
    "global": lambda sight: [sight.final.theta] * len(sight.nodes),
    "peak of own evidence": peak(common=False),
    "peak of all evidence": peak(common=True),
    "evidence around peak of all": weighted(1.0, EARLIER_SPREAD, seen=False, common=True),
    "evidence": weighted(1.0, EARLIER_SPREAD, seen=False),
    "tempered evidence": weighted(TEMPER, 1.0, seen=False),
    "tail": weighted(0.0, 1.0, seen=True),
    "evidence and tail": weighted(1.0, 1.0, seen=True),
    "tempered, around peak, and tail": weighted(TEMPER, 1.0, seen=True, common=True),
    "tempered evidence and tail *": in_use,
    "* and local, half each": half_and_half,
    "* and local as earned **": harmless,
}
"""The rules; * is `forecast.model.personalisation`, ** with `no_harm`."""


def judge(sights: Sequence[Sight], rule: Rule) -> Judged:
    """Return how a rule does over the nodes of all sights."""
    errors, own = (
        np.array([e for sight in sights for e in _errors(sight, r(sight))]) for r in (rule, RULES["local"])
    )
    ratios = errors / own
    ratio = geometric_mean(ratios.tolist())
    no_worse = float(np.mean(ratios <= NO_WORSE))
    return Judged(geometric_mean(errors.tolist()), ratio, no_worse, float(ratios.max()))


def _averages(sight: Sight, logs: Floats) -> list[Floats]:
    fit = sight.final
    raised = np.exp(logs - logs.max(axis=1, keepdims=True))
    weights = raised / raised.sum(axis=1, keepdims=True)
    views = (shrinkage(message, fit.theta, fit.precision_mean) for message in fit.messages)
    return [w @ view.thetas() for w, view in zip(weights, views, strict=True)]


def _rehearsed(sight: Sight) -> list[tuple[Floats, Floats]]:
    """Each node's errors on its tail: of its personal forecaster without the tail, and of its own model."""
    fit, found = sight.rehearsal, []
    for message, local, node in zip(fit.messages, fit.local, sight.nodes, strict=True):
        X, y = node.tail
        own = shrinkage(message, fit.theta, fit.precision_mean).personal()
        found.append((y - X @ own, y - X @ local))
    return found


def _errors(sight: Sight, thetas: Sequence[Floats]) -> list[float]:
    return [rmse(n.truth - n.ahead @ theta) / n.naive for n, theta in zip(sight.nodes, thetas, strict=True)]


def table(results: Mapping[str, Mapping[str, Judged]]) -> str:
    """Return the study as text: a block a case, a line a rule."""
    lines = []
    for case, judged in results.items():
        lines.append(f"{case:34}{'to naive':>10}{'to local':>10}{'no worse':>10}{'worst':>8}")
        lines += [
            f"  {name:32}{j.to_naive:10.4f}{j.to_local:10.4f}{j.no_worse:10.2f}{j.worst:8.2f}"
            for name, j in judged.items()
        ]
    return "\n".join(lines) + "\n"


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the study; return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m experiments.personal.study")
    parser.add_argument("--json", action="store_true", help="all figures as JSON")
    options = parser.parse_args(arguments)
    results = {}
    for name, (cases, horizon) in study_cases().items():
        sights = [look(study_nodes(case, horizon)) for case in cases]
        results[name] = {rule: judge(sights, function) for rule, function in RULES.items()}
    if options.json:
        rules = {name: {r: asdict(j) for r, j in judged.items()} for name, judged in results.items()}
        sys.stdout.write(json.dumps({"rules": rules}, indent=1) + "\n")
    else:
        sys.stdout.write(table(results))
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
