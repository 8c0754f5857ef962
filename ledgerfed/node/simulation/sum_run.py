"""Runs sums, hidden or open, without a chain and without cryptography: the same integers, so the same models.

What the proofs enforce on real nodes is checked here directly.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.consensus.summed_round import conclude
from ledgerfed.errors import FitError, InvalidValueError, RoundAbortedError
from ledgerfed.node.simulation.run import MemoryRun
from ledgerfed.node.training.self_check import unsigned_evidence
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import Summand, SumStart, SumTask, checked
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.manifest import Outcome, Reason
from ledgerfed.protocol.score import ScoreVector

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.node.simulation.federation import SimulatedMember

_NO_COMMITMENT: Final = bytes(33)


class SumRun(MemoryRun):
    """A federation whose members, by index, take part in every sum for which they have a batch.

    `sums` has what each sum began with, its total and the number of its members; `summands` are the newest
    batch's, which on real nodes nobody sees.
    """

    def __init__(self, config: FederationConfig, tasks: Sequence[SumTask]) -> None:
        super().__init__(config, len(tasks))
        self.tasks = tasks
        self.spent = [Spent() for _ in tasks]
        self.sums: list[tuple[BatchStart, tuple[int, ...], int]] = []
        self.summands: dict[int, Summand] = {}
        self._summed: dict[int, tuple[int, ...]] = {}

    def is_due(self) -> bool:
        """Return whether enough members have a batch for another sum."""
        starts = self._starts()
        ready = sum(task.lacks(start) is None for task, start in zip(self.tasks, starts, strict=True))
        return ready >= self.config.min_updates

    def play(self) -> Outcome | RoundAbortedError:
        """Return the outcome of the next sum, or why there is none; then no value is spent."""
        self.round += 1
        starts = self._starts()
        self.summands = sent = self.sent(starts)
        if len(sent) < self.config.min_updates:
            return RoundAbortedError(
                f"{len(sent)} members have a batch; a sum needs {self.config.min_updates}"
            )
        for index, summand in sent.items():
            self.spent[index] = self.spent[index].plus(summand.spends)
        total = tuple(map(sum, zip(*(summand.values for summand in sent.values()), strict=True)))
        opened = OpenedTotal(
            total=total,
            members=len(sent),
            cases=tuple(one.cases for one in sent.values()),
            votes=tuple(one.votes for one in sent.values()),
            roster=tuple(sent),
            commitments=(_NO_COMMITMENT,) * len(sent),
        )
        self._summed = {index: summand.values for index, summand in sent.items()}
        absent = {index: Reason.ABSENT for index in range(len(self.tasks)) if index not in sent}
        outcome = conclude(self._given(), VerifiedSum(tuple(sent), opened, absent))
        self.sums.append((starts[0].before, total, len(sent)))
        self.payload_sizes.append({})
        self._certify(outcome)
        return outcome

    def as_node(self, index: int, name: str, signer: Signer) -> SimulatedMember:
        """Return a member as the node that gives the same batches on a chain."""
        from ledgerfed.node.simulation.federation import TaskMember

        return TaskMember(name, self.tasks[index], signer)

    def sent(self, starts: Sequence[SumStart]) -> dict[int, Summand]:
        """Return the batch's summands by ascending index; a member without one sits it out."""
        sent = {}
        for task, start in zip(self.tasks, starts, strict=True):
            try:
                if why := task.lacks(start):
                    raise InvalidValueError(why)
                sent[start.index] = checked(start, task.summand(start))
            except (FitError, InvalidValueError) as error:
                self.sat_out.append(SatOut(self.round, start.index, str(error)))
        return sent

    def _starts(self) -> list[SumStart]:
        before = BatchStart.of(self.config, self.models[-1], self.last)
        blocks: tuple[Block, ...] = sum_rules(before).blocks(before)
        return [
            SumStart(before, blocks, index, spent, lambda: self.sums, tested=self._summed.get(index))
            for index, spent in enumerate(self.spent)
        ]

    def _given(self) -> RoundInput:
        receipts = tuple(ScoreVector(self.round, index, (), bytes(32)) for index in self.config.committee)
        evidence = replace(unsigned_evidence(self.round, ()), reveals=receipts)
        return RoundInput(
            config=self.config,
            base=self.models[-1],
            reputations=self.reputations,
            evidence=evidence,
            payloads={},
            history=(),
            batch=len(self.sums) + 1,
            last=self.last,
        )
