"""Signs with a node's key, and keeps what it signed in the journal.

Rules:
- a message is written to the journal before it is sent; after a restart the same bytes are sent again;
- while the journal may lack something that the key has signed, the node repeats what the journal holds and
  signs nothing new;
- the blob store answers anybody: a secret stays in the journal until it is opened.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.keys import Signer
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import Signed, digest_of
from ledgerfed.protocol.hashing import keccak, word

if TYPE_CHECKING:
    from ledgerfed.store.journal import Journal, Restored
    from ledgerfed.transport import InProcessTransport


class SilentError(LedgerFedError):
    """The node signs nothing new in this round; `node.rounds.recovery` has reported why."""


class Signing:
    """The key and the journal of one node; `transport` knows whether another process uses the key.

    `silent`: the journal may lack something that the node has signed in this round (`node.rounds.recovery`).
    """

    def __init__(
        self, chain: ChainView, journal: Journal, transport: InProcessTransport, signer: Signer
    ) -> None:
        self._chain = chain
        self.journal = journal
        self._transport = transport
        self.signer = signer
        self.silent = False
        self._written: dict[tuple[int, str], bytes | None] = {}

    def begin_round(self) -> None:
        """Drop the cached journal entries."""
        self._written = {}

    def remembered(
        self, step: str, about: bytes, make: Callable[[], bytes], round_number: int | None = None
    ) -> bytes:
        """Return what the journal holds under `step`; the first time, write what `make` returns there.

        `about` is the transcript that the entry refers to: after a reorganisation to another one, a new entry
        is made. SilentError: there is no entry, and the node must not sign anything new.
        """
        data = self.recalled(step, about, round_number)
        if data is None:
            if self.silent:
                raise SilentError(f"round {self._chain.view.round}: this node signs nothing new")
            data = make()
            if self._transport.has_twin:
                raise SilentError("another process uses this node's key")
            self.record(step, about, data, round_number)
        return data

    def record(self, step: str, about: bytes, data: bytes, round_number: int | None = None) -> None:
        """Write an entry to the journal, once; `recalled` finds it."""
        key = self._key(step, about, round_number)
        self.journal.record(self._chain.view.federation, self._chain.index, *key, data)
        self._written[key] = data

    def recalled(self, step: str, about: bytes, round_number: int | None = None) -> bytes | None:
        """Return the journal's entry for a step, transcript and round (by default this one), or None."""
        key = self._key(step, about, round_number)
        if key not in self._written:
            self._written[key] = self.journal.recall(self._chain.view.federation, self._chain.index, *key)
        return self._written[key]

    def restored(self) -> Restored | None:
        """Return when the journal was last restored from a backup, None if it never was."""
        return self.journal.restored(self._chain.view.round)

    def signed(self, item: Signed) -> Signed:
        """Return a leaf, score commitment or receipt of this node with its signature."""
        return replace(item, signature=self.signer.sign_digest(digest_of(self._chain.view, item)))

    def secret_salt(self, purpose: str) -> bytes:
        """Return 32 secret bytes, always the same (RFC 6979): the hash of an unpublished signature."""
        binding = (
            self._chain.view.federation.words() + word(self._chain.view.round) + self._chain.view.opened_at
        )
        return keccak(self.signer.sign_digest(keccak(b"ledgerfed salt " + purpose.encode() + binding)))

    def lasting_secret(self, purpose: str) -> bytes:
        """Return 32 secret bytes that stay the same while the member has this key."""
        subject = b"ledgerfed secret " + purpose.encode() + self._chain.view.federation.words()
        return keccak(self.signer.sign_digest(keccak(subject)))

    def _key(self, step: str, about: bytes, round_number: int | None = None) -> tuple[int, str]:
        return round_number or self._chain.view.round, f"{step}:{about.hex()[:16]}"
