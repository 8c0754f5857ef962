"""Holds what a node has received of this round and the last.

A round's evidence arrives in fragments, and an `EvidencePool` collects the pieces that pass their checks. A
*proposal* is the whole evidence as one committee member has it, sent for the others to decide the round from.
"""

from __future__ import annotations

import threading
from functools import lru_cache
from typing import Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import EvidencePool
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.protocol.evidence import RoundEvidence

SMALL_BYTES: Final = 4096
"""Many fragments up to this size are cached once decoded, and only the newest few longer documents."""
_read_small: Final = lru_cache(maxsize=128)(RoundEvidence.from_bytes)
_read_long: Final = lru_cache(maxsize=2)(RoundEvidence.from_bytes)
_HEADER_BYTES, _BYTES_PER_MEMBER, _BYTES_PER_SCORE = 4096, 2048, 16
"""The allowances from which `Inbox.max_evidence_bytes` is added up."""


def read_evidence(data: bytes) -> RoundEvidence:
    """Decode evidence or a fragment of it. It is cached, since roles, steps and peers repeat it."""
    return _read_small(data) if len(data) <= SMALL_BYTES else _read_long(data)


class Inbox:
    """The evidence pools of this round and the last, and the committee's proposals.

    `chain` has the configuration in force and the contract's state (`view`), by which a pool checks the
    messages. The view's `opened_at` is a hash that identifies the round, even across forks of the chain.

    Attributes:
        reading: a lock that is held while the pool changes; another thread needs it to read the pool.
        pool: the verified messages of the current round.
        last_pool: those of the round before, which may still prove a fault; None at the start.
        proposals: each committee member's newest proposal with its hash, by the member's index.
    """

    def __init__(self, chain: ChainView) -> None:
        self._chain = chain
        self.reading = threading.Lock()
        self.pool = EvidencePool(chain.config, chain.view)
        self.last_pool: EvidencePool | None = None
        self.proposals: dict[int, tuple[bytes, RoundEvidence]] = {}

    def begin_round(self) -> None:
        """Begin another round's evidence pool; the node calls this when `chain` shows another round."""
        view = self._chain.view
        round_before = self.last_pool
        self.last_pool = self.pool  # its outcome can still be challenged with the proof of a fault
        if round_before is not None and round_before.view.opened_at == view.opened_at:
            # The round before is back: its certificate was overturned, or the chain has changed branch.
            self.pool = round_before
            round_before.follow(view)  # checks its messages again
        else:
            self.pool = EvidencePool(self._chain.config, view)
        self.proposals = {}

    def max_evidence_bytes(self) -> int:
        """Return an upper limit for the bytes of one round's evidence; longer messages are dropped.

        It allows for a header, the pieces of each possible member, and each validator's score of each.
        """
        config = self._chain.config
        max_members = config.capacity
        max_scores = len(config.committee) * max_members
        sum_bytes = mode_of(config).extra_bytes(config)  # what secure aggregation adds; otherwise 0
        return _HEADER_BYTES + _BYTES_PER_MEMBER * max_members + _BYTES_PER_SCORE * max_scores + sum_bytes
