"""A workspace on disk, and the chain that belongs to it."""

from __future__ import annotations

import errno
import logging
import re
import socket
from collections.abc import Collection, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, shown_url
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc, answered_by
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.chain.differences import ChainDiffersError
from ledgerfed.node.runtime.chain.embedded import is_current, is_host, known_place
from ledgerfed.node.runtime.chain.lacking_rounds import lacking_in_words
from ledgerfed.node.runtime.chain.round_check import lacking_at
from ledgerfed.node.runtime.chain.stopped import stopped_chain
from ledgerfed.node.runtime.storage.directory import founded, require_founded
from ledgerfed.node.runtime.storage.upgrades.raw_copy import upgrade_raw_copy
from ledgerfed.store.chain_place import CHAIN_COPY, OWN_CHAIN, ChainPlace, remembered_chain
from ledgerfed.store.final_rounds import Certificate
from ledgerfed.store.privacy import is_private
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.transport.tunnel.session import last_failure

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

ANSWER_SECONDS: Final = 5.0
_LOOPBACK: Final = re.compile(r"http://127\.0\.0\.1:(\d{1,5})")
_log = logging.getLogger(__name__)


@contextmanager
def chain_of(directory: Path, rpc: str | None, *, or_copy: bool = False) -> Iterator[str]:
    """Yield the URL of the chain that holds the workspace's federation.

    It is `rpc`, or the URL that was used last; if the chain does not answer there but lives in the workspace,
    it runs for as long as needed. A chain that lacks a certified round of this member counts as away; one
    that `rpc` names is checked for that only with `or_copy`.

    `or_copy` is for readers. A member of an embedded chain then reads only its own copy, which first executes
    the host's new blocks if it can. That URL answers only in this process, and takes no transaction.
    """
    home = consortium_home(directory)  # a study is on its consortium's chain
    if rpc is not None and or_copy and (lacking := lacking_at(JsonRpc(rpc), home)):
        raise _lacks(home, lacking)
    file = founded(home) if or_copy else None
    copy_home = home if file is None else upgrade_raw_copy(home, file)
    place = None if file is None else known_place(copy_home, file)
    with ExitStack() as stack:
        if file is None or place is None:
            url = rpc or stack.enter_context(_endpoint_of(home))
        elif not is_host(home, place):
            url = stack.enter_context(_own_copy(home, copy_home, file, place, rpc))
        else:
            try:
                url = rpc or stack.enter_context(_endpoint_of(home))
            except ChainUnreachableError:
                if not (home / CHAIN_COPY).exists():  # else it has a copy from before it became the host
                    raise
                url = stack.enter_context(_own_copy(home, copy_home, file, place, None))
        yield url


@contextmanager
def chain_to_sign_on(directory: Path, rpc: str | None) -> Iterator[JsonRpc]:
    """Yield the connection of a command that signs; `rpc` is as in `chain_of`.

    A member of an embedded chain reads only its own copy, and sends through the host. Nothing is signed while
    the host's chain differs from that copy.
    """
    home = consortium_home(directory)
    file = require_founded(home)
    place = known_place(home, file)
    if place is None or is_host(home, place):
        with chain_of(directory, rpc) as url:
            yield JsonRpc(url)
        return
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
    from ledgerfed.node.runtime.chain.full_node import FullNode

    url = rpc or _present_host(home, place)
    with closing(ExecutedCopy(upgrade_raw_copy(home, file), file.federation.chain_id)) as copy:
        try:
            _catch_up(copy, url)
        except ChainDiffersError as error:
            raise ChainUnreachableError(
                f"the chain {error.difference}, so nothing was signed; `ledgerfed status` has the way out "
                "while the node runs"
            ) from error
        if lacking := lacking_at(copy, home):
            raise _lacks(home, lacking)
        yield FullNode(url, copy)


@contextmanager
def _own_copy(
    home: Path, copy_home: Path, file: FederationFile, place: ChainPlace, rpc: str | None
) -> Iterator[str]:
    """Yield the URL of a member's copy, after it has executed what the host at `rpc`, or anywhere, has.

    The copy lies in `copy_home`, which is `home` unless that is read-only.
    """
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

    with closing(ExecutedCopy(copy_home, file.federation.chain_id)) as copy:
        try:
            _catch_up(copy, rpc or _present_host(home, place))
        except ChainUnreachableError as error:
            is_named_wrongly = rpc is not None and not isinstance(error, ChainDiffersError)
            if is_named_wrongly or len(copy) <= file.deployed_in:
                raise
            trouble = error.difference if isinstance(error, ChainDiffersError) else "does not answer"
            _log.warning(
                "the chain %s; reading this member's copy, which ends at block %d", trouble, len(copy) - 1
            )
        if lacking := lacking_at(copy, home):
            raise _lacks(home, lacking)
        with answered_by(copy.url, copy.answer):
            yield copy.url


def _catch_up(copy: ExecutedCopy, url: str) -> None:
    from ledgerfed.node.runtime.chain.follower import CatchingUpError, Follower

    while True:
        try:
            return Follower(JsonRpc(url), copy).follow()
        except CatchingUpError as progress:
            _log.warning("%s", progress)


def _present_host(home: Path, place: ChainPlace) -> str:
    """Return the URL at which the embedded chain's present host answers; else raise ChainUnreachableError."""
    known = remembered_chain(home)
    urls = (known, place.url) if place.built else (place.url,)  # during a move, `known` is the former host's
    for url in filter(None, dict.fromkeys(urls)):
        if not _is_closed_here(url) and is_current(url, place):
            return url
    raise _away(home, known, place)


@contextmanager
def _endpoint_of(directory: Path) -> Iterator[str]:
    """Yield the URL that was used last if it answers, or that of the workspace's own chain."""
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
    if lacking:
        raise _lacks(directory, lacking)
    if not (directory / OWN_CHAIN).exists() or (place is not None and not place.built):
        raise _away(directory, known, place)
    if place is not None:
        running = stopped_chain(directory, file, place.number)
    elif is_private(directory):
        running = stopped_chain(directory, file, number=0)
    else:
        running = own_chain(directory)
    with running as url:
        yield url


def _away(directory: Path, known: str | None, place: ChainPlace | None) -> ChainUnreachableError:
    if known is None:
        return ChainUnreachableError(f"no chain is known for {directory}; say where it is with --rpc URL")
    if why := last_failure(known):
        return ChainUnreachableError(f"the chain of {directory} does not answer: {why}")
    remedy = ""
    if place is not None:
        remedy = "; if its host is lost, a quorum moves it with `ledgerfed chain move NAME`"
    return ChainUnreachableError(
        f"the chain of {directory} does not answer at {shown_url(known)}; start it again, or say where it is "
        f"now with --rpc URL{remedy}"
    )


def _lacks(home: Path, lacking: Collection[Certificate]) -> ChainUnreachableError:
    return ChainUnreachableError(
        f"the chain lacks {lacking_in_words(home, lacking)}, which this site has as certified; "
        "`ledgerfed status` has the way out while the node runs"
    )


def _holds(url: str, file: FederationFile) -> bool:
    """Return whether the federation is on the chain behind a URL; it is asked once."""
    if _is_closed_here(url):  # a call would first load web3, which takes seconds
        return False
    try:
        connected_chain_id(JsonRpc(url, attempts=1, timeout=ANSWER_SECONDS), file.federation.chain_id)
        connect(url, file)
    except ChainUnreachableError, ConfigurationError:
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


def connect(url: str | JsonRpc, file: FederationFile) -> LedgerGateway:
    """Return a read-only gateway to the workspace's federation; ChainUnreachableError: it is not there."""
    return LedgerGateway.connect(url, file.federation.contract, chain_id=file.federation.chain_id)
