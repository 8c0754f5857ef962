"""A network federation without a chain, in which the committee finds the largest member's updates harmful."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network.basis import REFITTED, Training
from ledgerfed.protocol.score import NOT_HELD, ONE
from ledgerfed.tasks.network.files import note_certified
from support.histories.network_walk import FLIPS, NetworkWalk, genesis_of

LARGE = 1
"""Its name is markup."""
CLASSES = ("well", "<i>ill</i>")


class HarmfulWalk(NetworkWalk):
    """All updates point the same way, and the committee gives that of member LARGE the `large_score`."""

    large_score = -ONE // 8

    def __init__(self, rules=10, scoring_loss=REFITTED):
        genesis = genesis_of(classes=CLASSES if rules >= 10 else None)
        super().__init__(genesis, rules=rules, training=Training(scoring_loss=scoring_loss))

    def run_rounds(self, count):
        for _ in range(count):
            self.run_round()
        return self

    def exempt_by_owner(self, *members):
        self.propose(self.change(training=replace(self.config.training, exempt=members)))
        self.abort()
        self.open_epoch()
        return self

    def manifests(self):
        return [Manifest.from_bytes(self.blobs[done.manifest]) for done in self.now.certified]

    def index(self, store):
        super().index(store)
        note_certified(store.directory, {done.round: done.manifest for done in self.now.certified})

    def difference(self, node, round_number):
        own = super().difference(node, round_number)
        return (-own if node == FLIPS else own) + 2 * super().difference(0, 0)

    def update(self, node, round_number):
        return replace(super().update(node, round_number), n_samples=160 if node == LARGE else 60)

    def _start(self, node):
        return super()._start(0)

    def _vector(self, validator):
        made = super()._vector(validator)
        scores = [NOT_HELD if score == NOT_HELD else 0 for score in made.scores]
        scores[LARGE] = self.large_score
        return replace(made, scores=tuple(scores))
