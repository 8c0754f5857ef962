"""Signs with a node's key, and keeps what it signs in the journal, so that it never equivocates.

The contract removes a member that signs two conflicting statements, such as commitments to two updates in one
round. An honest node could do that by accident, if it restarted and trained again. The journal
(`store.journal`) prevents it, since its entries are written once. An entry is named by its round, its step
(such as "commit") and the transcript that it is about, which differs between forks of the chain.

Rules:
- a message is written to the journal before it is sent; after a restart the same bytes are sent again.
  `remembered` loads an entry or creates it, `recalled` only loads, and `record` only writes;
- while the journal may lack something that the key has signed, as after a restore from a backup, the node is
  silent (`node.rounds.recovery`): `remembered` repeats what the journal holds, and creates nothing new. The
  roles call `signed` through it, or to renew what the journal holds;
- a node that knows that it sits a round out still relays in it. The contract takes one set of scores and one
  certificate, and a second attempt is no fault. Else the others would wait half a window for their turns;
- the blob store answers any peer, so a secret, such as an unrevealed update, stays in the journal.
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
    """The key and the journal of one node; `transport` knows whether another process uses the same key.

    Attributes:
        journal: the entries on disk.
        signer: the member's key.
        silent: whether the journal may lack something that the node has signed in this round;
            `node.rounds.recovery` sets it.
        sits_out: it is silent although peers have answered, and so until another round begins.
    """

    def __init__(
        self, chain: ChainView, journal: Journal, transport: InProcessTransport, signer: Signer
    ) -> None:
        self._chain = chain
        self.journal = journal
        self._transport = transport
        self.signer = signer
        self.silent = self.sits_out = False
        self._cached_entries: dict[tuple[int, str], bytes | None] = {}  # by round and name; None: no entry

    def begin_round(self) -> None:
        """Drop the cached journal entries."""
        self._cached_entries = {}

    def remembered(
        self,
        step: str,
        about: bytes,
        make: Callable[[], bytes],
        round_number: int | None = None,
        *,
        only_relays: bool = False,
    ) -> bytes:
        """Load the journal's entry for a step, or create it from what `make` returns.

        `about` is the transcript that the entry refers to: after the chain has changed to a fork with another
        one, a new entry is made. The round is by default the current one. An entry that `only_relays` what
        others have signed is also made in a round that the node sits out.

        Raises:
            SilentError: there is no entry, and the node must not sign anything new.
        """
        data = self.recalled(step, about, round_number)
        if data is None:
            if self.silent and not (only_relays and self.sits_out):
                raise SilentError(f"round {self._chain.view.round}: this node signs nothing new")
            data = make()
            # A twin is another process with this key. Ask after `make`, which may train for a long time.
            if self._transport.has_twin:
                raise SilentError("another process uses this node's key")
            self.record(step, about, data, round_number)
        return data

    def record(self, step: str, about: bytes, data: bytes, round_number: int | None = None) -> None:
        """Write an entry to the journal, once; `recalled` finds it."""
        key = self._entry_key(step, about, round_number)
        self.journal.record(self._chain.view.federation, self._chain.index, *key, data)
        self._cached_entries[key] = data

    def recalled(self, step: str, about: bytes, round_number: int | None = None) -> bytes | None:
        """Load the journal's entry for a step, transcript and round (by default this one); None if absent."""
        key = self._entry_key(step, about, round_number)
        if key not in self._cached_entries:
            self._cached_entries[key] = self.journal.recall(
                self._chain.view.federation, self._chain.index, *key
            )
        return self._cached_entries[key]

    def restored(self) -> Restored | None:
        """Return the mark of the journal's last restore from a backup, with its round; None without one."""
        return self.journal.restored(self._chain.view.round)

    def signed(self, item: Signed) -> Signed:
        """Return a commitment to an update or to scores, or a receipt for one, signed with this key."""
        return replace(item, signature=self.signer.sign_digest(digest_of(self._chain.view, item)))

    def secret_salt(self, purpose: str) -> bytes:
        """Return 32 secret bytes for a purpose in this round, the same after a restart.

        They are the hash of a signature that is never published. Only the key can make it, and signing is
        deterministic (RFC 6979), so the salt need not be stored.
        """
        view = self._chain.view
        # Chain and contract, the round's number, and the transcript at which the round opened.
        this_round = view.federation.words() + word(view.round) + view.opened_at
        return keccak(self.signer.sign_digest(keccak(b"ledgerfed salt " + purpose.encode() + this_round)))

    def lasting_secret(self, purpose: str) -> bytes:
        """Return 32 secret bytes that stay the same while the member has this key."""
        subject = b"ledgerfed secret " + purpose.encode() + self._chain.view.federation.words()
        return keccak(self.signer.sign_digest(keccak(subject)))

    def _entry_key(self, step: str, about: bytes, round_number: int | None = None) -> tuple[int, str]:
        """Return the round and the name of an entry: its step, and the first 8 bytes of what it is about."""
        return round_number or self._chain.view.round, f"{step}:{about.hex()[:16]}"
