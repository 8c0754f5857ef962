"""The holder of a committee member: it fetches its share of each update, checks it, and gives receipts.

Rules:
- a receipt is given only for a valid entry, and only after its share is on disk;
- the key to which shares are encrypted is made for one batch and lives in memory alone;
- shares are erased when their batch is over, so that later access to f + 1 directories shows no update.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain
from typing import Final

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.secagg import add_shares, valid_shares
from ledgerfed.consensus.secagg.hpke import HolderKey
from ledgerfed.consensus.summed_round import examined
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.messages import SHARE, ShareRequest
from ledgerfed.node.rounds.secure.batches import Batch, Batches
from ledgerfed.protocol.opened_sum import key_digest
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.store.shares import ShareStore

KEPT_SHARE: Final = "share"


@dataclass(slots=True, eq=False)
class _Received:
    """The key of one round, and the shares that have come under it, unchecked, by member."""

    sealed: bytes
    key: HolderKey = field(default_factory=HolderKey)
    shares: dict[int, bytes] = field(default_factory=dict)
    asked: object = None


class Holder:
    """Holds one share of each update; `own_dealer` answers as the other members' dealers do."""

    def __init__(
        self,
        node: NodeContext,
        shares: ShareStore,
        batches: Batches,
        own_dealer: Callable[[int, bytes], bytes],
    ) -> None:
        self._node = node
        self._chain = node.chain
        self._signing = node.signing
        self._shares = shares
        self._batches = batches
        self._own_dealer = own_dealer
        self._received: _Received | None = None

    def collect(self) -> bool:
        """Ask for the missing shares of opened entries, once a block; return whether all are here.

        A request goes to all members, so it first waits an eighth of the window for the other openings.
        """
        pool = self._node.inbox.pool
        if len(pool.openings) < len(pool.effective_leaves()) and self._node.timing.should_wait(eighths=1):
            return False
        batch = self._batches.current()
        received = self._inbox()
        if (wanted := self._missing(batch)) and received.asked != (wanted, self._chain.head):
            received.asked = wanted, self._chain.head
            for member, letter in self._ask(batch, received.key, wanted):
                if member in wanted and letter:
                    with suppress(InvalidValueError):  # as if none had come: the entry gets no receipt
                        seat = batch.seat(self._chain.index)
                        received.shares[member] = received.key.open(batch.terms, member, seat, letter)
                if received.shares.keys() >= {*wanted}:  # a member that hangs holds no request up
                    break
        if self._missing(batch):
            self._chain.retry_next_block()
            return False
        return True

    def receipts(self, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return ONE at each position whose share is right and on disk, as a score vector."""
        batch = self._batches.current()
        received = self._inbox().shares
        found = examined(given, held)
        publics = {i: entry.public for i, entry in found.entries.items() if i not in found.refused}
        hashes = {o.index: o.update_hash for o in given.evidence.openings if o.index in publics}
        new = {i: received[i] for i in publics if i in received and not self._has(batch, i, hashes[i])}
        seat = batch.seat(self._chain.index)
        for index in valid_shares(batch.terms, seat, {i: publics[i] for i in new}, new):
            self._shares.put(KEPT_SHARE, batch.number, _name(index, hashes[index]), new[index])
        right = {index for index in publics if self._has(batch, index, hashes[index])}
        scores = dict.fromkeys(held, GATED) | dict.fromkeys(right, ONE)
        return tuple(scores.get(index, NOT_HELD) for index in range(given.config.capacity))

    def share_of_sum(self, batch: Batch, roster: Mapping[int, bytes]) -> bytes | None:
        """Return the sum of the shares of these entries, by member and hash; None if one is missing."""
        shares = [self._shares.get(KEPT_SHARE, batch.number, _name(*entry)) for entry in roster.items()]
        return add_shares(batch.terms, filter(None, shares)) if all(shares) else None

    def forget(self, before: int) -> None:
        """Erase the shares of the batches before this one, and the key."""
        self._received = None
        self._shares.erase(KEPT_SHARE, before)

    def _inbox(self) -> _Received:
        sealed = self._chain.view.sealed_transcript
        if self._received is None or self._received.sealed != sealed:
            self._received = _Received(sealed)
        return self._received

    def _missing(self, batch: Batch) -> tuple[int, ...]:
        openings = self._node.inbox.pool.openings
        received = self._inbox().shares
        lacking = (i for i, o in openings.items() if not self._has(batch, i, o.update_hash))
        return tuple(sorted(index for index in lacking if index not in received))

    def _has(self, batch: Batch, index: int, entry: bytes) -> bool:
        return self._shares.has(KEPT_SHARE, batch.number, _name(index, entry))

    def _ask(self, batch: Batch, key: HolderKey, wanted: tuple[int, ...]) -> Iterable[tuple[int, bytes]]:
        own_index = self._chain.index
        digest = key_digest(self._chain.view.federation, batch.name, key.public)
        request = ShareRequest(
            index=own_index,
            terms=batch.name,
            key=key.public,
            wanted=wanted,
            signature=self._signing.signer.sign_digest(digest),
        )
        data = request.to_bytes()
        others: Iterable[tuple[int, bytes]] = ()
        if wanted != (own_index,):
            others = self._node.ports.transport.request_all(SHARE, data, own_index)
        return chain([(own_index, self._own_dealer(own_index, data))], others)


def _name(member: int, entry: bytes) -> bytes:
    return member.to_bytes(4) + entry
