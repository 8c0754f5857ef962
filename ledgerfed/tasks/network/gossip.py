"""Exchanges a node's gossip steps with its neighbours in the topology (`clients.gossip` has the method).

Rules:
- a `gossip` request names a base model, a round, a step and a shard. The answer is that shard of the newest
  difference, if it is of that step or a later one; nothing, if it is still to come; or NEVER;
- only a node's own neighbours are answered, so two members gossip if both topologies say so;
- a neighbour that is not drawn for the round is not asked;
- a node waits for a neighbour as long as its own step took, and at least LEAST_PATIENCE. After each wait in
  vain it leaves out twice as many waits, so a slow or silent neighbour costs little.
"""

from __future__ import annotations

import hashlib
import struct
import time
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus.aggregation.shards import max_shard_bytes
from ledgerfed.consensus.draw import drawn
from ledgerfed.errors import LedgerFedError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.gossip import Shown, distrusted, gossip
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext

GOSSIP: Final = "gossip"
NEVER: Final = b"-"
LEAST_PATIENCE: Final = 2.0
PAUSE: Final = 0.05
"""Seconds; the pause between two requests is a twentieth of the patience, and at least this."""
MOST_MISSES: Final = 6
_QUESTION: Final = struct.Struct("<32sIBH")


class _NoShards(Enum):
    """Why a request brought no shards: they may still come, or this neighbour will not give them."""

    NOT_YET = auto()
    NEVER = auto()


@dataclass(frozen=True, slots=True)
class _Step:
    base: bytes
    round: int
    number: int
    shown: Shown


class Gossiping:
    """A learner that trains with its neighbours, as often as the epoch's `gossip_steps` says."""

    def __init__(self, node: NodeContext, learner: Learner) -> None:
        self._node = node
        self._learner = learner
        self._newest: _Step | None = None
        self._misses: dict[int, int] = {}
        self._waits_to_skip: dict[int, int] = {}
        node.ports.transport.serve(node.index, GOSSIP, self._answer)

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self._learner.evaluate(vector, round_number)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return evaluate_certified(self._learner, vector, round_number)

    def train(self, vector: Vector, round_number: int) -> Trained:
        config = self._node.chain.config
        basis = config.network
        training = config.training
        is_accepted = self._node.consenting.covers(config)  # an epoch may have begun since this job did
        if basis is None or training is None or not training.gossip_steps or not is_accepted:
            return self._learner.train(vector, round_number)
        steps = gossip(self._learner, basis, training, vector, round_number)
        base = _digest(vector)
        number = 0
        counts = []
        began = time.monotonic()
        last = self._last()
        neighbours = {*self._neighbours()} & drawn(
            config, round_number, len(self._node.chain.view.members), last
        )
        trusted = neighbours - distrusted(last)
        try:
            shown = next(steps)
            while True:
                self._newest = step = _Step(base, round_number, number, shown)
                heard = self._hear(basis, step, trusted, max(LEAST_PATIENCE, time.monotonic() - began))
                counts.append(str(len(heard)))
                number = number + 1
                began = time.monotonic()
                shown = steps.send(heard)
        except StopIteration as done:
            trained: Trained = done.value
        said = f"averaged with {', '.join(counts)} of {len(neighbours)} neighbours"
        self._node.reporter.queue(GOSSIP, said)
        return trained

    def _neighbours(self) -> tuple[int, ...]:
        members = [index for index, member in enumerate(self._node.chain.view.members) if member != VACANT]
        return self._node.ports.transport.neighbours(self._node.index, members)

    def _last(self) -> Manifest | None:
        """Return the last certified manifest, if it is here: only the agent's thread may fetch it."""
        certified = self._node.chain.view.certified
        blobs = self._node.ports.blobs
        if not certified or not blobs.has(certified[-1].manifest):
            return None
        return Manifest.from_bytes(blobs.get(certified[-1].manifest))

    def _hear(self, basis: NetworkBasis, step: _Step, trusted: set[int], patience: float) -> dict[int, Shown]:
        """Return what the trusted neighbours show of a step within so many seconds, by index."""
        heard: dict[int, Shown] = {}
        pending = set(trusted)
        end = time.monotonic() + patience
        awaited = {index for index in pending if not self._waits_to_skip.get(index)}
        self._waits_to_skip = {index: left - 1 for index, left in self._waits_to_skip.items() if left}
        while True:
            for index in sorted(pending):
                answer = self._ask(index, basis, step, end)
                if answer is _NoShards.NOT_YET:
                    continue
                pending.remove(index)
                if answer is not _NoShards.NEVER:
                    heard[index] = answer
                    self._misses[index] = self._waits_to_skip[index] = 0
            if not pending & awaited or time.monotonic() >= end:
                break
            time.sleep(max(PAUSE, patience / 20))
        for index in pending & awaited:
            misses = self._misses.get(index, 0)
            self._misses[index] = min(misses + 1, MOST_MISSES)
            self._waits_to_skip[index] = (1 << misses) - 1
        return heard

    def _ask(self, index: int, basis: NetworkBasis, step: _Step, end: float) -> Shown | _NoShards:
        """Return a neighbour's shards of a step, or whether it is worth asking again."""
        node = self._node
        shards = []
        end = max(end, time.monotonic() + LEAST_PATIENCE)  # another neighbour may have used the time
        for place, span in enumerate(basis.spans):
            question = _QUESTION.pack(step.base, step.round, step.number, place)
            left = max(PAUSE, end - time.monotonic())
            try:
                answer = node.ports.transport.request_bulk(index, GOSSIP, question, node.index, left)
            except LedgerFedError:  # it is away; the count of neighbours in the progress shows that
                return _NoShards.NOT_YET
            if not answer:
                return _NoShards.NOT_YET
            is_too_long = len(answer) > max_shard_bytes(len(span))
            if answer == NEVER or is_too_long or time.monotonic() > end:
                return _NoShards.NEVER
            shards.append(answer)
        return tuple(shards)

    def _answer(self, sender: int, question: bytes) -> bytes:
        if len(question) != _QUESTION.size or sender not in self._neighbours():
            return NEVER
        base, round_number, number, place = _QUESTION.unpack(question)
        step = self._newest
        if step is None or (step.round, step.number) < (round_number, number):
            return b""
        if step.base != base or place >= len(step.shown):
            return NEVER
        return step.shown[int(place)]


def _digest(vector: Vector) -> bytes:
    return hashlib.sha256(vector.astype("<f4", copy=False).tobytes()).digest()
