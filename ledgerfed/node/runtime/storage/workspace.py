"""A workspace on disk, and the chain that belongs to it."""

from __future__ import annotations

import errno
import re
import socket
from collections.abc import Collection, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, shown_url
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.chain.embedded import is_current, known_place
from ledgerfed.node.runtime.chain.lacking_rounds import rounds_in_words
from ledgerfed.node.runtime.chain.round_check import lacking_at
from ledgerfed.node.runtime.chain.stopped import copied_chain, stopped_chain
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import OWN_CHAIN, remembered_chain
from ledgerfed.store.final_rounds import Certificate
from ledgerfed.store.privacy import is_private
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.transport.tunnel.session import last_failure

ANSWER_SECONDS: Final = 5.0
_LOOPBACK: Final = re.compile(r"http://127\.0\.0\.1:(\d{1,5})")


@contextmanager
def chain_of(directory: Path, rpc: str | None, *, or_copy: bool = False) -> Iterator[str]:
    """Yield the URL of the chain that holds the workspace's federation.

    It is `rpc`, or the URL that was used last; if the chain does not answer there but lives in the workspace,
    it runs for as long as needed. With `or_copy`, a member's copy of an embedded chain that is away will do:
    it can only be read, and ends where the member's node last saw the chain. A chain that lacks a certified
    round of this member counts as away; one that `rpc` names is checked for that only with `or_copy`.
    """
    if rpc is not None:
        if or_copy and (lacking := lacking_at(JsonRpc(rpc), directory)):
            raise _lacks(consortium_home(directory), lacking)
        yield rpc
        return
    directory = consortium_home(directory)  # a study is on its consortium's chain
    file = require_founded(directory)
    known = remembered_chain(directory)
    place = known_place(directory, file)
    lacking = []
    for url in filter(None, dict.fromkeys((known, None if place is None else place.url))):
        if (place is None or is_current(url, place)) and _holds(url, file):
            lacking = lacking_at(JsonRpc(url), directory)
            if not lacking:
                yield url
                return
    with ExitStack() as stack:
        if not lacking and (directory / OWN_CHAIN).exists() and (place is None or place.built):
            if place is not None:
                yield stack.enter_context(stopped_chain(directory, file, place.number))
            elif is_private(directory):
                yield stack.enter_context(stopped_chain(directory, file, number=0))
            else:
                yield stack.enter_context(own_chain(directory))
            return
        if or_copy and place is not None:
            copy = stack.enter_context(closing(BlockCopy(directory / FOLDER)))
            if len(copy) > file.deployed_in:
                yield stack.enter_context(copied_chain(directory, file, copy))
                return
    if lacking:
        raise _lacks(directory, lacking)
    if known is None:
        raise ChainUnreachableError(f"no chain is known for {directory}; say where it is with --rpc URL")
    if why := last_failure(known):
        raise ChainUnreachableError(f"the chain of {directory} does not answer: {why}")
    remedy = ""
    if place is not None:
        remedy = "; if its host is lost, a quorum moves it with `ledgerfed chain move NAME`"
    raise ChainUnreachableError(
        f"the chain of {directory} does not answer at {shown_url(known)}; start it again, or say where it is "
        f"now with --rpc URL{remedy}"
    )


def _lacks(home: Path, lacking: Collection[Certificate]) -> ChainUnreachableError:
    return ChainUnreachableError(
        f"the chain lacks {rounds_in_words(home, lacking)}, which this site has as certified; "
        "`ledgerfed status` has the way out while the node runs"
    )


def _holds(url: str, file: FederationFile) -> bool:
    """Return whether the federation is on the chain behind a URL; it is asked once."""
    if _is_closed_here(url):  # a call would first load web3, which takes seconds
        return False
    try:
        connected_chain_id(JsonRpc(url, attempts=1, timeout=ANSWER_SECONDS), file.federation.chain_id)
        connect(url, file)
    except (ChainUnreachableError, ConfigurationError):
        return False
    return True


def _is_closed_here(url: str) -> bool:
    """Return whether a URL is a plain port of this machine at which nothing listens."""
    port = _LOOPBACK.fullmatch(url)
    if port is None or int(port[1]) >= 1 << 16:
        return False
    with socket.socket() as probe:
        probe.settimeout(ANSWER_SECONDS)
        return probe.connect_ex(("127.0.0.1", int(port[1]))) == errno.ECONNREFUSED


def connect(url: str, file: FederationFile) -> LedgerGateway:
    """Return a read-only gateway to the workspace's federation; ChainUnreachableError: it is not there."""
    return LedgerGateway.connect(url, file.federation.contract, chain_id=file.federation.chain_id)
