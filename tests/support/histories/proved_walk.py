"""A fit by descent without a chain: real dealings and proofs of generated numbers.

Its committee certifies whatever it is told, without verifying it.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import asks_about_columns, standing
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secagg import deal, open_sum, prove_near
from ledgerfed.consensus.secure.entries import own_terms
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.secure.descent_task import agreement_level
from support.histories.sum_walk import CASES, SumWalk, of_risks

TWO_STEPS = SecureSum(batches=1, rows=1, steps=2)


class ProvedWalk(SumWalk):
    """Five members of different sizes with one direction; the `reversed` ones send its opposite.

    `directions` has each member's newest one, with its blinding.
    """

    reversed: Collection[int] = ()

    def __init__(self, privacy: SecureSum = TWO_STEPS, sizes: tuple[int, ...] = ()) -> None:
        super().__init__(replace(of_risks(privacy), sizes=sizes))
        self.directions: dict[int, tuple[tuple[int, ...], bytes]] = {}

    @property
    def before(self) -> BatchStart:
        return BatchStart.of(self.standing.config, self.standing.model, self.last)

    def update(self, node: int, round_number: int) -> Entry:
        before = self.before
        rules, descent = sum_rules(before), standing(before)
        if rules.own_blocks is None:
            return super().update(node, round_number)
        votes = self.votes(node)
        sized_as = node if descent.is_open_to(node) else descent.members[0]
        terms = own_terms(self.terms, rules, before, sized_as, votes)
        values = self.values(node, terms)
        if descent.stage is Stage.DIRECTIONS:
            sign = -1 if node in self.reversed else 1
            values[:3] = (sign * agreement.RADIUS // 2 + value // 8 for value in values[:3])
        dealing = deal(terms, node, values, keccak(word(node)))
        if descent.stage is Stage.DIRECTIONS:
            self.directions[node] = open_sum(terms, dict(enumerate(dealing.shares)))
        entry = Entry(before.base.hash(), CASES * (1 + node), self.terms.hash(), votes, dealing.public)
        if descent.stage is Stage.TEST:
            entry = replace(entry, proof=self.proof(node, votes))
        self.dealt[node] = self.entry_lie(node, entry), dealing
        return self.dealt[node][0]

    def votes(self, node: int) -> tuple[int, ...]:
        descent = standing(self.before)
        if descent.stage is Stage.TEST:
            return (agreement_level(descent, self.directions[node][0], rules_of(self.before.config)),)
        of_columns = (self.before.config.risk.limit, 0) if asks_about_columns(self.before) else ()
        return (ONE + node, ONE, *of_columns) if descent.stage is Stage.DIRECTIONS else ()

    def proof(self, node: int, votes: tuple[int, ...]) -> bytes:
        """Return the proof of the level in these votes."""
        claim = sum_rules(self.before).nearness(self.before, node, votes)
        return prove_near(self.terms, node, claim, *self.directions[node], keccak(b"seed"))
