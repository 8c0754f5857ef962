"""A plan of messages without a chain: real entries and signatures, and whatever content a test gives.

Its committee certifies whatever it is told, without verifying it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from ledgerfed.audit.history import FederationHistory
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import OpenedTotal
from ledgerfed.consensus.summed_round import conclude
from ledgerfed.consensus.totals.messages import read_log
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Manifest, Outcome, Reason
from ledgerfed.protocol.messages import Content, MessageLog, MessagePlan
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import DeclaredSize
from support.histories.plan_walk import PlanWalk, plan_config

LETTERS = MessagePlan("letters", ("offer", "answer", "thanks"))
POST = TaskId("post", "1")
SIZES = (8, 4, 4, 4)


class MessageWalk(PlanWalk):
    """Members send the `contents` of the present step, by registry index; the others an empty message.

    Bytes in place of a content stand in the entry as they are.
    """

    def __init__(
        self, plan: MessagePlan = LETTERS, task: TaskId = POST, sizes: Sequence[int] = SIZES
    ) -> None:
        stakes = [DeclaredSize(size) for size in sizes]
        super().__init__(plan_config(hidden=False, basis=plan.to_bytes(), stakes=stakes, task=task))
        self.contents: Mapping[int, Content | bytes] = {}
        self.parts: dict[bytes, bytes] = {}

    @property
    def messages(self) -> MessageLog:
        standing = self.standing
        return read_log(standing.config, self.federation, standing.model, self.blobs.__getitem__, self.config)

    def history(self, without: Collection[bytes] = ()) -> FederationHistory:
        """Return what an exporter tells, with the newest configuration, and `without` these parts."""
        told, newest = super().history(), self.standing.config
        blobs = {digest: part for digest, part in self.parts.items() if part not in without}
        if newest != self.config:
            blobs[newest.hash()] = newest.to_bytes()
        return replace(told, blobs={**told.blobs, **blobs})

    def send(self, contents: Mapping[int, Content | bytes] | None = None, **told) -> Manifest:
        """Walk the round of one step, and keep its parts."""
        self.contents = contents or {}
        for content in self.contents.values():
            if isinstance(content, Content):
                self.parts.update({keccak(part): part for part in content.parts})
        self.blobs.update(self.parts)
        manifest = self.run_sum(**told)
        self.contents = {}
        return manifest

    def update(self, node: int, round_number: int) -> Entry:
        before, content = self.before, self.contents.get(node, Content())
        public = content if isinstance(content, bytes) else content.message().to_bytes()
        return Entry(before.base.hash(), before.config.size_of(node), self.terms.hash(), (), public)

    def _outcome(self, evidence: RoundEvidence) -> Outcome:
        """Return what follows if the entries are believed; one that is missing has the hash of nothing."""
        config = self.standing.config
        payloads = {opening.index: opening.update_hash for opening in evidence.openings}
        roster = tuple(payloads)
        step = OpenedTotal(
            total=(),
            members=len(roster),
            cases=tuple(map(config.size_of, roster)),
            votes=((),) * len(roster),
            payloads=tuple(payloads.get(member, keccak(b"")) for member in config.summands),
        )
        absent = dict.fromkeys(self.idle(), Reason.ABSENT)
        return conclude(self.given(evidence), VerifiedSum(roster, step, absent))
