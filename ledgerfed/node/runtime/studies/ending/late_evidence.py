"""Fetches the evidence that a site lacks when a study is closed, from any member that still has it.

All is fetched by the hashes on the chain, so one member suffices, and none is trusted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from ledgerfed.consensus import scheme_of
from ledgerfed.consensus.message_parts import read_messages
from ledgerfed.errors import NotFoundError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.round_marks import UNRECORDED
from ledgerfed.node.rounds.service import documents_of
from ledgerfed.node.rounds.stray_shards import held_updates
from ledgerfed.protocol.messages import Message
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.moved_rounds import read_moved
from ledgerfed.transport import InProcessTransport


def fetch_evidence(
    folder: Path, chain: ChainView, transport: InProcessTransport, check_stop: Callable[[], None]
) -> int:
    """Fetch the certified rounds' evidence, oldest first, and return how many of them are now whole.

    The caller holds the study's lock. `check_stop` is called between requests, and may raise.
    """
    blobs, moved_through = BlobStore(folder / "blobs"), read_moved(folder).round
    fetcher, certified = Fetcher(chain, transport, blobs), chain.view.certified

    def fetch_missing(digests: Iterable[bytes], fetch: Callable[[bytes], bytes]) -> None:
        for digest in digests:
            check_stop()
            if not blobs.has(digest):
                fetch(digest)

    def fetch_parts(messages: Mapping[int, Message]) -> None:
        for sender, message in messages.items():
            try:
                fetch_missing(message.parts, fetcher.shards.get)
            except NotFoundError:  # what a member had sent before it was lost may be at no peer
                if fetcher.archive.config(chain.view.configs[-1]).size_of(sender):
                    raise

    for count, done in enumerate(certified):
        try:
            config = fetcher.archive.config(done.config_hash)
            documents = [*documents_of(config, fetcher.archive.manifest(done.manifest), fetcher.fetch)]
            fetcher.prefetch(documents)
            fetch_missing([chain.view.configs[0], *documents], fetcher.fetch)
            fetch_missing(config.genesis_model().shards, fetcher.shards.get)
            if scheme_of(config).has_shards and done.round > moved_through:
                for _, shards in held_updates(fetcher, done):
                    fetch_missing(shards, fetcher.shards.get)
            if config.message_plan is not None:
                fetch_parts(read_messages(config, fetcher.archive.evidence(done.manifest), fetcher.fetch))
        except NotFoundError:
            return count
    if certified:
        blobs.put(UNRECORDED + certified[-1].manifest)
        with suppress(NotFoundError):  # no audit needs the last model's shards: it computes them
            fetch_missing(fetcher.archive.model(certified[-1].model).shards, fetcher.shards.get)
    return len(certified)
