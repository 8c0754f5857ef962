"""Pulls the parts of large models and updates from peers, while the node goes on with its duties.

Each shard of a network's model or update is named by its hash (*digest*), and kept in the node's blob store.
The node's agent asks `has_all` at each step; the transfer, a *pull*, runs beside it.

Rules:
1. Each model or update is pulled by itself, one shard at a time: memory stays bounded, and a peer that stalls
   delays only what is asked of it.
2. A shard is checked by size and hash, and stored at once. So a pull goes on where it stopped, after a
   restart too, and no shard is fetched twice.
3. An update's author is asked first. Once a source fails, lies, or is much slower than most peers, all peers
   are asked who has the shard, and the fastest of those is the next source.
4. Nodes begin at different shards, so that peers soon have what a node lacks, and relieve a slow source.
5. A pull that finds no source for a shard ends, and begins again in the chain's next block.
6. A shard that is larger than the federation allows counts as missing even if it is stored here, so that all
   nodes decide alike.
7. A round reads a shard many times, so the first IN_MEMORY bytes that it reads stay in memory, decoded, until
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
"""Seconds for one shard; a peer that does not deliver within them gets twice as many next time."""
QUICK: Final = 0.25
"""Seconds for one shard that are no reason to look for another source."""
SLOWER: Final = 4
"""A source is slow if a shard took more than so many times the other peers' median."""
SEARCH_EVERY: Final = 3
"""A pull looks for a faster source once in so many shards, since the question goes to all peers."""
TOLD_EVERY: Final = 5.0
"""Seconds between two lines that tell the member how far a pull is."""
IN_MEMORY: Final = 1 << 25
"""Bounds the bytes of the shards that are cached in a round: 32 MiB."""


@dataclass(slots=True, eq=False)
class _Pull:
    """The transfer of one model or update.

    Attributes:
        what: its name in progress lines.
        author: the member whose update it is; None if there is none to ask first.
        reported_at: the time of the last progress line, or of the first request.
        arrived: how many of its shards are known to be here.
        tried_in: the block in which the last attempt began.
        is_wanted: whether `has_all` has asked for it in this round.
        is_dropped: tells the job to end after its present shard.
        job: the attempt that runs, or whose end `has_all` has not seen yet.
    """

    what: str
    author: int | None
    reported_at: float
    arrived: int = 0
    tried_in: int = -1
    is_wanted: bool = True
    is_dropped: bool = False
    job: Future[None] | None = None


class Shards:
    """The shards that a node has or can get. Only `get` may be called from other threads than the agent's.

    Peers are named by their index in the contract's registry.

    Attributes:
        loose: the list of shards that may be deleted later. Whoever stores shards for a round that is not
            certified yet adds them to it.
    """

    def __init__(self, chain: ChainView, transport: InProcessTransport, blobs: BlobStore, work: Work) -> None:
        self._chain = chain
        self._transport = transport
        self._blobs = blobs
        self._work = work
        self.loose = blobs.loose()
        self._cache: dict[bytes, bytes] = {}  # rule 7
        self._cache_room = IN_MEMORY
        self._cache_lock = threading.Lock()
        self._pulls: dict[tuple[bytes, ...], _Pull] = {}  # by the digests of all its shards
        self._shard_seconds: dict[int, float] = {}  # how long each peer took for its last shard
        self._timeouts: dict[int, float] = {}  # how long each peer gets for the next
        self._requests: set[tuple[bytes, int]] = set()  # digest and peer of the requests under way
        self._request_ended = threading.Condition()

    def has_all(self, digests: tuple[bytes, ...], what: str, author: int | None = None) -> bool:
        """Return whether all shards of a model or an update are here; begin to pull those that are not.

        Args:
            digests: the hashes of its shards.
            what: its name in progress lines.
            author: the member to ask first.

        Raises:
            StoreError: a shard could not be written.
        """
        pull = self._pulls.setdefault(digests, _Pull(what, author, self._work.clock()))
        pull.is_wanted = True
        if pull.job is None and pull.arrived < len(digests) and pull.tried_in != self._chain.head:
            pull.tried_in = self._chain.head
            if all(map(self._is_here, digests)):
                pull.arrived = len(digests)
            else:
                pull.job = self._work.start(lambda: self._run_pull(pull, digests, author))
        if pull.job is not None and pull.job.done():
            job, pull.job = pull.job, None
            job.result()  # raises the job's error, if it had one
        return pull.arrived == len(digests)

    def arrived(self, author: int) -> int:
        """Return how many shards of a member's updates are here, of those asked for in this round."""
        return sum(pull.arrived for pull in self._pulls.values() if pull.author == author)

    def is_pulling(self, digests: tuple[bytes, ...]) -> bool:
        """Return whether the pull of these shards was under way at the last `has_all`."""
        return digests in self._pulls and self._pulls[digests].job is not None

    def get(self, digest: bytes) -> bytes:
        """Return a shard; wait for a peer's if it is missing or damaged. NotFoundError: nobody has it."""
        if (data := self._cache.get(digest)) is None:
            from ledgerfed.consensus.aggregation.sharded import KeptShard  # it loads numpy

            data = self._load_or_fetch(digest)
            with self._cache_lock:
                if len(data) <= self._cache_room and digest not in self._cache:
                    data = self._cache[digest] = KeptShard(data)  # bytes that keep their decoded form
                    self._cache_room -= len(data)
        return data

    def _load_or_fetch(self, digest: bytes) -> bytes:
        """Return a shard from the store, or else from a peer; NotFoundError: nobody has it."""
        with suppress(NotFoundError, StoreError):
            if self._is_here(digest):
                return self._blobs.get(digest)
        # If it is here all the same, it could not be read.
        data = self._fetch(digest, set(), is_damaged=self._is_here(digest))
        if data is None:
            raise NotFoundError(f"no peer has the shard {to_hex(digest)}; wait for one that does")
        return data

    def begin_round(self) -> None:
        """End the pulls that nobody has asked for in a whole round, and forget those that are over."""
        with self._cache_lock:
            self._cache, self._cache_room = {}, IN_MEMORY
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
            if pull.job is not None and pull.arrived < len(digests) and now - pull.reported_at >= TOLD_EVERY:
                pull.reported_at = now
                yield f"fetching {pull.what}: {pull.arrived} of {len(digests)} shards"

    def _is_here(self, digest: bytes) -> bool:
        """Return whether a shard is in the store, and of an allowed size (rule 6)."""
        size = self._blobs.size(digest)
        return size is not None and size <= shard_limit(self._chain.config)

    def _run_pull(self, pull: _Pull, digests: Sequence[bytes], author: int | None) -> None:
        """Fetch the missing shards one by one; end early if one cannot be had, or the pull is dropped."""
        sources = set() if author is None or author == self._chain.index else {author}
        # Rule 4: there are as many evenly spaced starting points as validators.
        validators = len(self._chain.config.committee)
        first = self._chain.index % validators * len(digests) // validators
        for done, digest in enumerate([*digests[first:], *digests[:first]]):
            if pull.is_dropped:
                return
            may_switch = done % SEARCH_EVERY == 1  # from the second on: the first shows the source's speed
            if not self._is_here(digest) and self._fetch(digest, sources, may_switch=may_switch) is None:
                return
            pull.arrived = done + 1

    def _fetch(
        self, digest: bytes, sources: set[int], *, is_damaged: bool = False, may_switch: bool = False
    ) -> bytes | None:
        """Fetch, store and return a shard; None if no peer gives it (rule 3).

        Args:
            digest: the shard's hash.
            sources: the peers to try. Those that fail are removed and those that offer the shard are added,
                so that the next shard profits.
            is_damaged: whether the stored copy must be replaced.
            may_switch: whether to look for other sources if the fastest one is slow.
        """
        tried: set[int] = set()
        has_searched = False
        while True:
            peer = self._pick_fastest(sources - tried)
            if not has_searched and (peer is None or (may_switch and self._is_slow(peer))):
                has_searched = True
                if (data := self._ask_all_peers(digest, sources)) is not None:
                    return data
                continue
            if peer is None:
                return None
            with self._exclusive_request(digest, peer):
                if self._is_here(digest) and not is_damaged:  # another pull has just fetched it
                    return self._blobs.get(digest)
                if (data := self._ask_peer(peer, digest)) is not None:
                    return data
            tried.add(peer)
            sources.discard(peer)

    def _ask_all_peers(self, digest: bytes, sources: set[int]) -> bytes | None:
        """Add the peers that have a shard to `sources`; return the shard if one of them has sent it.

        To a question that goes to ANYBODY, a peer answers with a short shard itself, or else with its hash.
        """
        for peer, answer in self._transport.request_all(BLOB, digest + ANYBODY, self._chain.index):
            if answer == digest:
                sources.add(peer)
            elif self._store_if_valid(digest, answer):
                sources.add(peer)
                return answer
        return None

    def _ask_peer(self, peer: int, digest: bytes) -> bytes | None:
        """Request a shard from one peer, and note how long it took; a failure counts as very long."""
        began, timeout = self._work.clock(), self._timeouts.get(peer, FIRST_WAIT)
        try:
            answer = self._transport.request_bulk(peer, BLOB, digest, self._chain.index, timeout)
        except LedgerFedError:
            self._shard_seconds[peer] = LONGEST_WAIT
            return None
        finally:
            took = self._work.clock() - began
            self._timeouts[peer] = min(max(FIRST_WAIT, 2 * took), LONGEST_WAIT)
        if self._store_if_valid(digest, answer):
            self._shard_seconds[peer] = took
            return answer
        if answer:  # it has sent other bytes than the shard
            self._shard_seconds[peer] = LONGEST_WAIT
        else:  # it lacks the shard, and must not seem faster for saying so quickly
            self._shard_seconds[peer] = max(took, self._shard_seconds.get(peer, QUICK))
        return None

    def _store_if_valid(self, digest: bytes, data: bytes) -> bool:
        """Store the bytes if they are the shard; return whether they are."""
        return len(data) <= shard_limit(self._chain.config) and self._blobs.put_as(digest, data)

    def _pick_fastest(self, peers: Collection[int]) -> int | None:
        """Return the peer that was fastest; one that was never asked comes first.

        Among equals it is the next after this node's own index, so that nodes choose different ones.
        """
        own = self._chain.index
        return min(
            peers, key=lambda peer: (self._shard_seconds.get(peer, 0.0), peer < own, peer), default=None
        )

    def _is_slow(self, peer: int) -> bool:
        """Return whether a peer is much slower than most; on a slow line of this node's, none is."""
        others = dict(self._shard_seconds)
        seconds = others.pop(peer, 0.0)
        return seconds > max(QUICK, SLOWER * median_low(others.values() or [QUICK]))

    @contextmanager
    def _exclusive_request(self, digest: bytes, peer: int) -> Iterator[None]:
        """Wait while another pull asks for the same shard: models share those that did not change.

        A request to another peer is waited for only briefly, as that peer may stall on purpose.
        """
        with self._request_ended:
            self._request_ended.wait_for(
                lambda: all(requested != digest for requested, _ in self._requests), QUICK
            )
            self._request_ended.wait_for(lambda: (digest, peer) not in self._requests)
            self._requests.add((digest, peer))
        try:
            yield
        finally:
            with self._request_ended:
                self._requests.remove((digest, peer))
                self._request_ended.notify_all()
