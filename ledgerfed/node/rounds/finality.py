"""A node's part in the rounds of a chain on which certified rounds are final (ADR 81).

A host can show a certificate to some members only, and serve the others a branch on which the round begins
anew. Their validators have signed the first outcome. If they signed again, the round would have two results.

A host can also show a change of committee to some members only. So a handover (`node.rounds.handovers`)
counts as a signature for every round from the new epoch's first. A validator
1. gives it only if it has signed none of these rounds in an earlier epoch;
2. gives it to one committee only, for each number of an epoch;
3. afterwards signs none of these rounds in an earlier epoch.
"""

from __future__ import annotations

import struct
from enum import Enum
from typing import Final, Protocol

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.protocol.hashing import EMPTY, keccak, word
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch

BRANCH: Final = "branch"
"""The journal step with the transcript on which a validator first signed an outcome of a round. The number of
its epoch follows; an entry of 0.4.0 lacks that, and counts as one of epoch 0."""
HANDED: Final = "handed over"
"""The journal step of a handover, filed under the new epoch's first round."""
_SUCCESSOR: Final = struct.Struct(">I32s")
"""Its entry: the new epoch's number, and the hash of its committee."""


class Refusal(Enum):
    """Why a validator gives no handover; the values continue "this node does not hand over: "."""

    HAS_SIGNED = "it has signed this round or a later one, on a branch that the chain has left"
    OTHER_COMMITTEE = "it has handed over to another committee, on a branch that the chain has left"


class Finality(Protocol):
    """What an agent needs of `node.runtime.chain.finality`, which guards all contracts of a node."""

    fork_depth: int
    """How many of its newest blocks the chain may replace; 0 for the embedded one."""

    def require(self, view: FederationState) -> None:
        """Raise a LedgerFedError if the node may not act on this state of a contract."""

    def era(self, contract: bytes) -> int:
        """Return a number that changes whenever the site's people give up rounds of this contract."""


def is_embedded(finality: Finality | None) -> bool:
    """Return whether a node with this guard is on the embedded chain."""
    return finality is not None and finality.fork_depth == 0


class SignedBranch:
    """Binds a validator to the branch on which it first signs in a round, on the embedded chain alone.

    Any other chain has reorganisations, and each would cost a round.
    """

    def __init__(self, chain: ChainView, signing: Signing, finality: Finality | None) -> None:
        self._chain, self._signing = chain, signing
        self._finality = finality if is_embedded(finality) else None
        self._refusals: dict[tuple[bytes, bytes], Refusal | None] = {}  # by era and the epoch's transcript

    def bind(self) -> None:
        """Write the present transcript to the journal, unless this round has one; call it before signing."""
        if self._finality is not None:
            view = self._chain.view
            entry = view.transcript + word(view.epoch.number)
            self._signing.remembered(BRANCH, self._era(self._finality), lambda: entry)

    def is_another(self) -> bool:
        """Return whether the validator is bound to a transcript that this round has not passed through."""
        if self._finality is None:
            return False
        bound_to = self._signing.recalled(BRANCH, self._era(self._finality))
        passed = [step.transcript for step in self._chain.view.current.steps]
        return bound_to is not None and bound_to[: len(EMPTY)] not in passed

    def hand_over(self, epoch: Epoch) -> Refusal | None:
        """Bind the validator to a new epoch before it signs the handover, or return why it may not."""
        if self._finality is None:
            return None
        key = self._era(self._finality), epoch.transcript
        if key not in self._refusals:
            seats = zip(epoch.committee, epoch.holders, strict=True)
            committee = keccak(b"".join(word(index) + address for index, address in sorted(seats)))
            refusal = self._obstacle(epoch, committee)
            if refusal is None:
                entry = _SUCCESSOR.pack(epoch.number, committee)
                self._signing.record(f"{HANDED} to {epoch.number}", key[0], entry, epoch.round)
            self._refusals[key] = refusal
        return self._refusals[key]

    def refusal(self, epoch: Epoch) -> Refusal | None:
        """Return what `hand_over` has returned for an epoch; None if it was not called."""
        if self._finality is None:
            return None
        return self._refusals.get((self._era(self._finality), epoch.transcript))

    def has_left_office(self) -> bool:
        """Return whether the validator has handed the present round over to a later epoch (clause 3)."""
        view = self._chain.view
        return any(
            first_round <= view.round and _SUCCESSOR.unpack(entry)[0] > view.epoch.number
            for first_round, entry in self._entries(HANDED)
        )

    def _obstacle(self, epoch: Epoch, committee: bytes) -> Refusal | None:
        for _, entry in self._entries(HANDED):  # clause 2
            number, successor = _SUCCESSOR.unpack(entry)
            if number == epoch.number and successor != committee:
                return Refusal.OTHER_COMMITTEE
        for signed_round, entry in self._entries(BRANCH):  # clause 1
            signed_in = int.from_bytes(entry[len(EMPTY) :], "big")
            if signed_round >= epoch.round and signed_in < epoch.number:
                return Refusal.HAS_SIGNED
        return None

    def _entries(self, step: str) -> list[tuple[int, bytes]]:
        """Return round and bytes of this era's journal entries whose step begins with `step`."""
        if self._finality is None:
            return []
        chain, era = self._chain, self._era(self._finality).hex()
        return self._signing.journal.steps(chain.view.federation, step, chain.index, suffix=era)

    def _era(self, finality: Finality) -> bytes:
        """Return what journal entries are filed under: rounds that people gave up may be signed again."""
        return finality.era(self._chain.view.federation.contract).to_bytes(8, "big")
