"""A node's part in the rounds of a chain on which certified rounds are final (ADR 81).

A host can show a certificate to some members only, and serve the others a branch on which the round begins
anew. Their validators have signed the first outcome. If they signed again, the round would have two results.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final, Protocol

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.protocol.replay import FederationState

BRANCH: Final = "branch"
"""The journal step with the transcript on which a validator first signed an outcome of a round."""


class Finality(Protocol):
    """What an agent needs of `node.runtime.chain.finality`, which guards all contracts of a node."""

    times_given_up: int
    fork_depth: int
    """How many of its newest blocks the chain may replace; 0 for the embedded one."""

    def require(self, view: FederationState) -> None:
        """Raise a LedgerFedError if the node may not act on this state of a contract."""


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

    def bind(self) -> None:
        """Write the present transcript to the journal, unless this round has one; call it before signing."""
        if self._finality is not None:
            self._signing.remembered(BRANCH, _era(self._finality), lambda: self._chain.view.transcript)

    def is_another(self) -> bool:
        """Return whether the validator is bound to a transcript that this round has not passed through."""
        if self._finality is None:
            return False
        bound_to = self._signing.recalled(BRANCH, _era(self._finality))
        passed = [step.transcript for step in self._chain.view.current.steps]
        return bound_to is not None and bound_to not in passed


def _era(finality: Finality) -> bytes:
    """Return what the journal's entries are filed under: rounds that people gave up may be signed again."""
    return finality.times_given_up.to_bytes(8, "big")
