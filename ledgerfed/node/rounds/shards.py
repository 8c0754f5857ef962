"""Pulls the shards of models and updates from peers, while the node goes on with its duties.

Rules:
- each model or update is pulled by itself, one shard at a time: memory stays bounded, and a peer that stalls
  delays only what is asked of it;
- a shard is checked by size and hash, and stored at once. So a pull goes on where it stopped, after a restart
  too, and no shard is fetched twice;
- an update's author is asked first. Once a source fails, lies, or is much slower than most peers, all peers
  are asked who has the shard, and the fastest of those is the next source;
- each node begins at another shard, so that peers soon have what it lacks, and relieve a slow source;
- a pull that finds no source for a shard ends, and begins again in the next block;
- a shard beyond the limit counts as missing even if it is stored here, so that all nodes decide alike;
- a round reads a shard many times, so the first IN_MEMORY bytes that it reads stay in memory, decoded, until
  it ends.
"""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from statistics import median_low
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus import shard_limit
from ledgerfed.errors import LedgerFedError, NotFoundError, StoreError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.messages import ANYBODY, BLOB
from ledgerfed.node.rounds.work import Work
from ledgerfed.protocol.hashing import to_hex

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.transport import InProcessTransport

FIRST_WAIT, LONGEST_WAIT = 60.0, 240.0
"""Seconds for one shard; a peer that does not deliver within them gets twice as many next time.

A node of 0.2.0 still answers a request that is given up, so a short wait would fill a slow line."""
QUICK: Final = 0.25
"""Seconds for one shard that are no reason to look for another source."""
SLOWER: Final = 4
SEARCH_EVERY: Final = 3
"""A pull looks for a faster source once in so many shards, since the question goes to all peers."""
TOLD_EVERY: Final = 5.0
"""Seconds between two lines about a pull."""
IN_MEMORY: Final = 1 << 25


@dataclass(slots=True, eq=False)
class _Pull:
    """The transfer of one model or update; `here` of its shards have arrived."""

    what: str
    author: int | None
    told_at: float
    here: int = 0
    tried_in: int = -1
    is_wanted: bool = True
    is_dropped: bool = False
    job: Future[None] | None = None


class Shards:
    """The shards that a node has or can get. Only `get` may be called from other threads than the agent's.

    Whoever stores shards for a round that is not certified yet lists them as `loose`.
    """

    def __init__(self, chain: ChainView, transport: InProcessTransport, blobs: BlobStore, work: Work) -> None:
        self._chain = chain
        self._transport = transport
        self._blobs = blobs
        self._work = work
        self.loose = blobs.loose()
        self._read: dict[bytes, bytes] = {}
        self._room = IN_MEMORY
        self._reading = threading.Lock()
        self._pulls: dict[tuple[bytes, ...], _Pull] = {}
        self._took: dict[int, float] = {}
        self._waits: dict[int, float] = {}
        self._asked: set[tuple[bytes, int]] = set()
        self._answered = threading.Condition()

    def has_all(self, digests: tuple[bytes, ...], what: str, author: int | None = None) -> bool:
        """Return whether all these shards are here, and pull those that are not; `what` they are a part of.

        StoreError: one could not be written.
        """
        pull = self._pulls.setdefault(digests, _Pull(what, author, self._work.clock()))
        pull.is_wanted = True
        if pull.job is None and pull.here < len(digests) and pull.tried_in != self._chain.head:
            pull.tried_in = self._chain.head
            if all(map(self._is_here, digests)):
                pull.here = len(digests)
            else:
                pull.job = self._work.start(lambda: self._pull(pull, digests, author))
        if pull.job is not None and pull.job.done():
            job, pull.job = pull.job, None
            job.result()
        return pull.here == len(digests)

    def arrived(self, author: int) -> int:
        """Return how many shards of a member's updates are here, of those asked for in this round."""
        return sum(pull.here for pull in self._pulls.values() if pull.author == author)

    def is_pulling(self, digests: tuple[bytes, ...]) -> bool:
        """Return whether the pull of these shards was under way at the last `has_all`."""
        return digests in self._pulls and self._pulls[digests].job is not None

    def get(self, digest: bytes) -> bytes:
        """Return a shard; wait for a peer's if it is missing or damaged. NotFoundError: nobody has it."""
        if (data := self._read.get(digest)) is None:
            from ledgerfed.consensus.aggregation.sharded import KeptShard  # it loads numpy

            data = self._stored_or_fetched(digest)
            with self._reading:
                if len(data) <= self._room and digest not in self._read:
                    data = self._read[digest] = KeptShard(data)
                    self._room -= len(data)
        return data

    def _stored_or_fetched(self, digest: bytes) -> bytes:
        with suppress(NotFoundError, StoreError):
            if self._is_here(digest):
                return self._blobs.get(digest)
        data = self._fetch(digest, set(), is_damaged=self._is_here(digest))
        if data is None:
            raise NotFoundError(f"no peer has the shard {to_hex(digest)}; wait for one that does")
        return data

    def begin_round(self) -> None:
        """End the pulls that nobody has asked for in a whole round, and forget those that are over."""
        with self._reading:
            self._read, self._room = {}, IN_MEMORY
        for digests, pull in tuple(self._pulls.items()):
            if pull.job is None or not pull.is_wanted:
                pull.is_dropped = True
                del self._pulls[digests]
            pull.is_wanted = False

    def close(self) -> None:
        """End all pulls after their present shard."""
        for pull in self._pulls.values():
            pull.is_dropped = True

    def wanted(self) -> set[bytes]:
        """Return the shards that were asked for in this round."""
        return {digest for digests in self._pulls for digest in digests}

    def progress(self) -> Iterator[str]:
        """Yield a line for each long pull that is due to say how far it is."""
        now = self._work.clock()
        for digests, pull in self._pulls.items():
            if pull.job is not None and pull.here < len(digests) and now - pull.told_at >= TOLD_EVERY:
                pull.told_at = now
                yield f"fetching {pull.what}: {pull.here} of {len(digests)} shards"

    def _is_here(self, digest: bytes) -> bool:
        size = self._blobs.size(digest)
        return size is not None and size <= shard_limit(self._chain.config)

    def _pull(self, pull: _Pull, digests: Sequence[bytes], author: int | None) -> None:
        sources = set() if author is None or author == self._chain.index else {author}
        seats = len(self._chain.config.committee)
        first = self._chain.index % seats * len(digests) // seats
        for done, digest in enumerate([*digests[first:], *digests[:first]]):
            if pull.is_dropped:
                return
            may_switch = done % SEARCH_EVERY == 1
            if not self._is_here(digest) and self._fetch(digest, sources, may_switch=may_switch) is None:
                return
            pull.here = done + 1

    def _fetch(
        self, digest: bytes, sources: set[int], *, is_damaged: bool = False, may_switch: bool = False
    ) -> bytes | None:
        """Store and return a shard, None if nobody gives it; `sources` are updated for the next one."""
        tried: set[int] = set()
        has_searched = False
        while True:
            peer = self._fastest(sources - tried)
            if not has_searched and (peer is None or (may_switch and self._is_slow(peer))):
                has_searched = True
                if (data := self._search(digest, sources)) is not None:
                    return data
                continue
            if peer is None:
                return None
            with self._alone(digest, peer):
                if self._is_here(digest) and not is_damaged:
                    return self._blobs.get(digest)
                if (data := self._ask(peer, digest)) is not None:
                    return data
            tried.add(peer)
            sources.discard(peer)

    def _search(self, digest: bytes, sources: set[int]) -> bytes | None:
        """Add the peers that say they have a shard to `sources`; return it if it was short enough to come."""
        for peer, answer in self._transport.request_all(BLOB, digest + ANYBODY, self._chain.index):
            if answer == digest:
                sources.add(peer)
            elif self._keep(digest, answer):
                sources.add(peer)
                return answer
        return None

    def _ask(self, peer: int, digest: bytes) -> bytes | None:
        """Request a shard from one peer, and note how long it took; a failure counts as very long."""
        began, wait = self._work.clock(), self._waits.get(peer, FIRST_WAIT)
        try:
            answer = self._transport.request_bulk(peer, BLOB, digest, self._chain.index, wait)
        except LedgerFedError:
            self._took[peer] = LONGEST_WAIT
            return None
        finally:
            took = self._work.clock() - began
            self._waits[peer] = min(max(FIRST_WAIT, 2 * took), LONGEST_WAIT)
        if self._keep(digest, answer):
            self._took[peer] = took
            return answer
        self._took[peer] = LONGEST_WAIT if answer else max(took, self._took.get(peer, QUICK))
        return None

    def _keep(self, digest: bytes, data: bytes) -> bool:
        """Store the bytes if they are the shard; return whether they are."""
        return len(data) <= shard_limit(self._chain.config) and self._blobs.put_as(digest, data)

    def _fastest(self, peers: Collection[int]) -> int | None:
        """Return the peer that was fastest; one that was never asked comes first, for each node another."""
        own = self._chain.index
        return min(peers, key=lambda peer: (self._took.get(peer, 0.0), peer < own, peer), default=None)

    def _is_slow(self, peer: int) -> bool:
        """Return whether a peer is much slower than most; on a slow line of this node's, none is."""
        took = dict(self._took)
        seconds = took.pop(peer, 0.0)
        return seconds > max(QUICK, SLOWER * median_low(took.values() or [QUICK]))

    @contextmanager
    def _alone(self, digest: bytes, peer: int) -> Iterator[None]:
        """Wait while another pull asks for the same shard: models share those that did not change.

        A request to another peer is waited for only briefly, as that peer may stall on purpose.
        """
        with self._answered:
            self._answered.wait_for(lambda: all(asked != digest for asked, _ in self._asked), QUICK)
            self._answered.wait_for(lambda: (digest, peer) not in self._asked)
            self._asked.add((digest, peer))
        try:
            yield
        finally:
            with self._answered:
                self._asked.remove((digest, peer))
                self._answered.notify_all()
