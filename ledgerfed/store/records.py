"""The rows of the index as values. Blocks are numbers, times are UTC seconds, hashes are bytes.

`store.tables` makes the columns from the fields and their types.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract


@dataclass(frozen=True, slots=True)
class FederationRecord:
    """A federation that this store indexes; its contract was deployed in block `first_block`."""

    id: int
    federation: Federation
    first_block: int
    contract: Contract = NEWEST_CONTRACT


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The last indexed block of a federation, and the last final one (-1: none).

    `head` was the chain's newest block at the last update; `trouble` says why indexing has stopped.
    """

    number: int
    hash: Hash
    finalized: int
    head: int
    trouble: str | None = None


@dataclass(frozen=True, slots=True)
class TrailRecord:
    """One event of the audit trail with its place and time; `canonical` is false if a fork removed it."""

    block_number: int
    log_index: int
    block_hash: Hash
    tx_hash: Hash
    kind: str
    round: int
    arguments: Mapping[str, Any]
    timestamp: int
    canonical: bool


@dataclass(frozen=True, slots=True)
class RoundRecord:
    """A round as recorded on the chain; `phase` is a `protocol.transcript.Phase`.

    `window_end` is `end` of the contract's state (docs/protocol.md), from which every deadline counts;
    `opened_at` and `transcript` are the transcript before the seal and after the round's last event.
    `attempt` counts the disputes that gave it a new certify window. `unfolded`: manifest and evidence are
    here and do not contradict the chain; then the `evidence` hash and the reputations are in the index, too.
    """

    number: int
    phase: int
    opened_at: Hash
    base_model: Hash
    opened_block: int
    window_end: int
    transcript: Hash
    root: Hash | None = None
    n: int | None = None
    sealed_block: int | None = None
    forced: int = 0
    score_root: Hash | None = None
    scored_block: int | None = None
    manifest: Hash | None = None
    evidence: Hash | None = None
    model: Hash | None = None
    reputation_root: Hash | None = None
    ended_block: int | None = None
    aborted_in: int | None = None
    epoch: int = 0
    attempt: int = 0
    unfolded: bool = False


@dataclass(frozen=True, slots=True)
class ReputationRecord:
    """The reputation of a node after a round, and the salt of the leaf that it opened in the round.

    Round 0 is genesis.
    """

    round: int
    node: int
    a: int
    b: int
    va: int
    vb: int
    quarantined_until: int
    salt: Hash | None = None

    @property
    def reputation(self) -> Reputation:
        """The value that the ledger certified."""
        return Reputation(Evidence(self.a, self.b), Evidence(self.va, self.vb), self.quarantined_until)
