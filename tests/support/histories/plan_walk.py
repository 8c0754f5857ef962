"""A federation of the scheme `sum` without a chain, open or hidden: real entries, dealings and signatures.

Its committee certifies whatever it is told, without verifying it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from math import isqrt
from random import Random

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secagg import Terms, deal
from ledgerfed.consensus.secure.entries import own_terms
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.consensus.summed_round import conclude
from ledgerfed.consensus.totals.plan import standing
from ledgerfed.consensus.totals.quantities import votes_in
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import Summand, SumStart, SumTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Entry, open_values, read_open_values
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Manifest, Outcome, Reason
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import DeclaredSize, FixedPlan, Progress, Quantity
from support.histories.audited_federation import Walk
from support.histories.sum_walk import SumWalk

PLAN = FixedPlan(
    (
        (Quantity("count", 3), Quantity("flag", 2, 5)),
        (Quantity("real", 2, 100), Quantity("pull", 2)),
        (Quantity("count", 1, 2),),
    )
)
STAKES = (
    DeclaredSize(64),
    DeclaredSize(4),
    DeclaredSize(256),
    DeclaredSize(64, allows_restart=True),
    DeclaredSize(16),
)
DEFECTS = TaskId("defects", "1")


def plan_config(
    *,
    hidden: bool,
    basis: bytes = PLAN.to_bytes(),
    stakes: Sequence[DeclaredSize] = STAKES,
    task: TaskId = DEFECTS,
) -> FederationConfig:
    """Return the configuration of a plan whose first four members are the committee."""
    config = sum_configuration(name="plants", basis=basis, task=task, stakes=stakes, hidden=hidden, holders=4)
    return replace(config, depth=3, windows=Windows(commit=4, force=2, score=4, certify=4, challenge=2))


class PlanWalk(SumWalk):
    """Members answer by their `tasks`, by index, or else with generated numbers within their bounds.

    Besides the lies of `SumWalk`: `summand_lie` changes a member's numbers, and `terms_lie` the bounds that
    it proves. `sent` has each member's newest summand.
    """

    summand_lie: Callable[[int, Summand], Summand] = staticmethod(lambda node, summand: summand)
    terms_lie: Callable[[int, Terms], Terms] = staticmethod(lambda node, terms: terms)

    def __init__(self, config: FederationConfig, tasks: Sequence[SumTask] = ()) -> None:
        Walk.__init__(self, config, nodes=len(config.roster))
        self.tasks, self.dealt, self.secrets = tasks, {}, []
        self.sent: dict[int, Summand] = {}

    @property
    def before(self) -> BatchStart:
        return BatchStart.of(self.standing.config, self.standing.model, self.last)

    @property
    def progress(self) -> Progress:
        return standing(self.standing.config, self.standing.model)

    def run_sum(self, absent: Collection[int] = (), **told) -> Manifest:
        """Walk one round, in which members of size 0 send nothing."""
        return self.run_round(absent=self.idle(absent), **told)

    def idle(self, absent: Collection[int] = ()) -> set[int]:
        return {*range(len(self.now.members))} - {*self.standing.config.summands} | {*absent}

    def finish(self) -> PlanWalk:
        """Walk to the end of the plan, and past the last challenge window."""
        while self.progress.asks:
            self.run_sum()
        self.mine(self.config.windows.challenge + 1)
        return self

    def remove(self, member: int, **rules) -> None:
        """Open an epoch in which a member has size 0, and keeps its seat."""
        config = self.standing.config
        roster = tuple(replace(s, size=0) if i == member else s for i, s in enumerate(config.roster))
        self.propose(self.change(roster=roster, min_updates=config.min_updates - 1, **rules))
        self.mine_past(self.now.deadline)
        self.open_epoch()

    def summand(self, node: int) -> Summand:
        if not self.tasks:
            return self.generated(node)
        return self.tasks[node].summand(SumStart(self.before, self.terms.blocks, node, Spent()))

    def generated(self, node: int) -> Summand:
        """Return random numbers within a member's bounds."""
        before = self.before
        votes = (node + 1,) * votes_in(self.progress.quantities)
        values = []
        random = Random(f"{len(self.progress.sums)} {node}")
        for block in sum_rules(before).own_blocks(before, node, votes):
            values += [random.randint(0, block.radius // (isqrt(block.size) + 1)) for _ in range(block.size)]
        return Summand(tuple(values), before.config.size_of(node), (), votes)

    def update(self, node: int, round_number: int) -> Entry:
        before, terms, honest = self.before, self.terms, self.summand(node)
        summand = self.sent[node] = self.summand_lie(node, honest)
        if self.config.privacy is None:
            dealing, public = None, open_values(summand.values)
        else:
            own = self.terms_lie(node, own_terms(terms, sum_rules(before), before, node, honest.votes))
            dealing = deal(own, node, summand.values, keccak(word(node)))
            public = dealing.public
            self.secrets += dealing.shares
        entry = self.entry_lie(
            node, Entry(before.base.hash(), summand.cases, terms.hash(), summand.votes, public)
        )
        self.dealt[node] = entry, dealing
        return entry

    def given(self, evidence: RoundEvidence | None = None) -> RoundInput:
        """Return what a validator decides the scored round from."""
        now, said = self.now, self.standing
        return RoundInput(
            config=said.config,
            base=said.model,
            reputations=said.reputations,
            evidence=evidence or self._evidence(),
            payloads={opening.update_hash: self.blobs[opening.update_hash] for opening in said.openings},
            history=(),
            faulted=now.faulted,
            batch=now.batch_of(now.round),
            holders=now.epoch.holders,
            last=self.last,
        )

    def _evidence(self) -> RoundEvidence:
        return Walk._evidence(self) if self.config.privacy is None else super()._evidence()

    def _outcome(self, evidence: RoundEvidence) -> Outcome:
        """Return what follows if the sum is believed; a member that is left out counts with nothing."""
        config, refused = self.standing.config, self.standing.refused
        roster = tuple(opening.index for opening in evidence.openings if opening.index not in refused)
        if evidence.opened is None:
            updates = (read_open_values(self.dealt[index][0].public) for index in roster)
            total = tuple(map(sum, zip(*updates, strict=True)))
        else:
            total = evidence.opened.total
        least = (1,) * votes_in(self.progress.quantities)
        votes = tuple(self.dealt[index][0].votes if index in roster else least for index in config.summands)
        summed = OpenedTotal(total, len(roster), tuple(map(config.size_of, roster)), votes)
        absent = dict.fromkeys(self.idle(), Reason.ABSENT)
        return conclude(self.given(evidence), VerifiedSum(roster, summed, {**absent, **refused}))
