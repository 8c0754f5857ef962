"""What a member gains by withholding its update after it has seen the others', under rules 9 and 10.

    PYTHONPATH=.:tests python -m benchmarks.aggregation.withholding

Five sites of equal size train a softmax regression on generated rows for 30 rounds; figures are means of five
draws of the rows. The member knows both outcomes of a round exactly before it chooses, which no real one
does. It either dodges rejections of its flipped updates, or sends honest ones and steers the model towards
one class. Both rules use the plain loss and their default aggregation.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace

import numpy as np
from support.network.networks import CLASSES, FEATURES, TinyClient, generated, probabilities, tiny_federation

from ledgerfed.consensus import RoundInput, decide
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.protocol.manifest import Outcome, Reason
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.task import NetworkTask

SITES, ROUNDS, DRAWS, MEMBER = 5, 30, 5, 4
TEST_ROWS, TEST_LABELS = generated(10_000, 2000)


class Flipper(TinyClient):
    """Sends the opposite of its difference, four times as long, in every `period`-th round; 0 is never."""

    def __init__(self, seed: int, period: int) -> None:
        super().__init__(seed)
        self.period, self.fits = period, 0

    def fit(self, parameters, config):
        self.fits += 1
        trained, examples, metrics = super().fit(parameters, config)
        if self.period and self.fits % self.period == 0:
            trained = [old - 4 * (new - old) for old, new in zip(parameters, trained, strict=True)]
        return trained, examples, metrics


class Run(TaskRun):
    """Rounds in which MEMBER commits, and then reveals its update unless `withholds` says otherwise."""

    def __init__(self, clients: list[TinyClient], rules: int, withholds: Strategy) -> None:
        config, learners, shards = tiny_federation(clients, rules=rules)
        store = MemoryShards(shards)
        super().__init__(config, [NetworkTask(config, learner, store) for learner in learners], store)
        self.withholds = withholds

    def foresee(self, given: RoundInput) -> Outcome:
        return decide(replace(given, evidence=self._with_scores(given.evidence, self.reveals(given))))

    def predict(self, outcome: Outcome) -> np.ndarray:
        """Return the probabilities [rows, CLASSES] that an outcome's model gives the test rows."""
        for shard in outcome.shards:
            self.store.put(shard)
        vector = self.tasks[0].base_vector(self.start(0, (), outcome.model))
        return probabilities([vector[:-CLASSES].reshape(FEATURES, CLASSES), vector[-CLASSES:]], TEST_ROWS)

    def _checked(self, made, history) -> RoundInput:
        shown = self._unscored(made, history)
        openings = tuple(opening for opening in shown.evidence.openings if opening.index != MEMBER)
        hidden = replace(shown, evidence=replace(shown.evidence, openings=openings))
        return hidden if self.withholds(self, shown, hidden) else shown


Strategy = Callable[[Run, RoundInput, RoundInput], bool]


def never(_run: Run, _shown: RoundInput, _hidden: RoundInput) -> bool:
    return False


def if_rejected(run: Run, shown: RoundInput, _hidden: RoundInput) -> bool:
    return not run.foresee(shown).verdicts[MEMBER].admitted


def to_steer(run: Run, shown: RoundInput, hidden: RoundInput) -> bool:
    return run.predict(run.foresee(hidden))[:, 0].mean() > run.predict(run.foresee(shown))[:, 0].mean()


def to_steer_seldom(run: Run, shown: RoundInput, hidden: RoundInput) -> bool:
    return (ROUNDS - run.round) % 9 == 0 and to_steer(run, shown, hidden)


def measure(period: int, withholds: Strategy, rules: int, draw: int) -> list[float]:
    """Return the figures of one run, in the order of the table's columns."""
    seeds = range(SITES * draw, SITES * (draw + 1))
    run = Run([*map(TinyClient, seeds[:MEMBER]), Flipper(seeds[MEMBER], period)], rules, withholds)
    outcomes = [run.play() for _ in range(ROUNDS)]
    reasons = [outcome.verdicts[MEMBER].reason for outcome in outcomes]
    withheld, predicted = reasons.count(Reason.WITHHELD), run.predict(outcomes[-1])
    return [
        withheld,
        ROUNDS - withheld - reasons.count(Reason.ADMITTED),
        outcomes[-1].reputations[MEMBER].trainer.value / ONE,
        100 * predicted[:, 0].mean(),
        100 * (predicted.argmax(axis=1) == TEST_LABELS).mean(),
    ]


def main() -> None:
    cases = [(0, never), (0, to_steer), (0, to_steer_seldom)]
    cases += [(period, strategy) for period in (10, 3, 1) for strategy in (never, if_rejected)]
    sys.stdout.write("period | strategy | rules | withheld | rejected | reputation | class 0 | accuracy\n")
    for period, strategy in cases:
        for rules in (9, 10):
            means = np.mean([measure(period, strategy, rules, draw) for draw in range(DRAWS)], axis=0)
            figures = " | ".join(f"{mean:.2f}" for mean in means)
            sys.stdout.write(f"{period} | {strategy.__name__} | {rules} | {figures}\n")


if __name__ == "__main__":
    main()
