"""Brings the chain inside a founder's node up to date when it comes from a backup, or is gone.

The members' nodes have copies, and `runtime.chain_replica` decides which of them holds. The chain is
replaced in one step, once all blocks are there.
"""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final

from chain_devnet import CHAIN_ID, ChainConfig, open_chain
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.store import FILE_NAME, LogFilter
from ledgerfed.errors import InvalidValueError, StoreError, WaitTimeoutError
from ledgerfed.files import sync_directory
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.network import Links
from ledgerfed.network.peer import peer_url
from ledgerfed.network.zenoh_transport import ZenohTransport
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.runtime.chain_replica import BLOCKS, Ask, Part, best_history, question, still_missing
from ledgerfed.runtime.control import Pause
from ledgerfed.runtime.directory import founded, listening
from ledgerfed.runtime.progress import Reporter
from ledgerfed.store.chain_place import BEHIND, OWN_CHAIN

LOOK_SECONDS: Final = 1.0
TELL_SECONDS: Final = 5.0
"""A founder that waits longer for members says so."""
ATTEMPTS: Final = 20
"""How often a member is asked for the same blocks: it may be the only one that has them."""
NO_BLOCK: Final = (1 << 63) - 1
WAITING: Final = (
    "waiting for {missing} other nodes, which may know certified rounds that this chain lacks; without them "
    "there could be no round anyway. To go on and give such rounds up, delete {mark}"
)
SCRATCH: Final = ".histories"
"""Beside the chain, while members' blocks are tried."""


class History:
    """The chain in a directory, as `runtime.chain_replica` tries it."""

    def __init__(self, directory: Path, contract: bytes) -> None:
        self.directory, self._contract = directory, contract
        self._chain = open_chain(directory, ChainConfig(), PyEvmBackend(), clock=lambda: int(time.time()))
        self.knows, self.extend, self.close = self._chain.knows, self._chain.extend, self._chain.close

    def __len__(self) -> int:
        return self._chain.head.header.number + 1

    def certificates(self) -> list[int]:
        """Return the numbers of the blocks in which rounds were certified."""
        wanted = LogFilter(0, len(self), (self._contract,), ((certificate_topic(),),))
        return [log.block_number for log in self._chain.store.logs(wanted)]

    def cut(self, count: int) -> None:
        """Forget all but the first `count` blocks."""
        self._chain.cut(count - 1)


def bring_back(
    home: Path, address: str, links: Links, signer: Signer, tell: Reporter, pause: Pause = time.sleep
) -> None:
    """Give the chain in a founder's directory the blocks that it lacks, if it may lack any."""
    file, mark = founded(home), home / BEHIND
    if file is None:  # nobody has a copy yet
        mark.unlink(missing_ok=True)
        return
    own = next((index for index, peer in enumerate(file.members) if peer.address == signer.address), None)
    is_whole = (home / OWN_CHAIN / FILE_NAME).exists() and not mark.exists()
    if is_whole or own is None or file.federation.chain_id != CHAIN_ID:
        return
    mark.touch()
    tell("catching up", "this chain may lack its newest blocks; asking the members for them")
    who = file.federation, own, signer, file.members, os.urandom(32), peer_url(address)
    with ZenohTransport(*who, bind=listening(address), links=links) as network:
        copies = _copies(network, own, file.config, mark, tell, pause)
        network.require_sound()
        ask = partial(_ask, network, own, pause)
        blocks, rounds = catch_up(home / OWN_CHAIN, file, copies, ask)
    mark.unlink(missing_ok=True)
    tell("caught up", f"blocks that the members gave back: {blocks:,}; certified rounds in them: {rounds}")


def _copies(
    network: ZenohTransport, own: int, config: FederationConfig, mark: Path, tell: Reporter, pause: Pause
) -> dict[int, Part]:
    """Return what each member has, once enough have answered or somebody has deleted the `mark`."""
    found: dict[int, Part] = {}
    began = newest = time.monotonic()
    while mark.exists():
        known = len(found)
        for member, answer in network.request_all(BLOCKS, question(NO_BLOCK), own):
            with suppress(InvalidValueError):
                found[member] = Part.from_bytes(answer)
        now = time.monotonic()
        newest = now if len(found) > known else newest
        missing = still_missing(found, config, own, now - newest)
        if not missing:
            break
        if now - began > TELL_SECONDS:
            tell.once("waiting", WAITING.format(missing=missing, mark=mark))
        pause(LOOK_SECONDS)
    return found


def _ask(network: ZenohTransport, own: int, pause: Pause, member: int, first: int) -> Part:
    """Return blocks of a member's copy; WaitTimeoutError: it does not answer, however often it is asked."""
    for _ in range(ATTEMPTS - 1):
        with suppress(WaitTimeoutError):
            return Part.from_bytes(network.request(member, BLOCKS, question(first), own))
        pause(LOOK_SECONDS)
    return Part.from_bytes(network.request(member, BLOCKS, question(first), own))


def catch_up(chain: Path, file: FederationFile, copies: Mapping[int, Part], ask: Ask) -> tuple[int, int]:
    """Replace the chain in a directory by the best that members have; return the blocks and rounds gained."""
    scratch = chain.with_name(SCRATCH)
    shutil.rmtree(scratch, ignore_errors=True)  # of a process that was killed
    with ExitStack() as stack:

        def opened(directory: Path) -> History:
            history = History(directory, file.federation.contract)
            stack.callback(history.close)
            return history

        def begin() -> History:
            try:
                return opened(shutil.copytree(chain, scratch / str(next(numbers))))
            except OSError as error:
                raise StoreError(f"cannot copy {chain}: {error}; make room and start again") from error

        own, numbers = opened(chain), count()
        best = best_history(own, copies, file.config, ask, begin)
        gained = len(best) - len(own), len(best.certificates()) - len(own.certificates())
    if best is not own:
        (best.directory / FILE_NAME).replace(chain / FILE_NAME)
        sync_directory(chain)
    shutil.rmtree(scratch, ignore_errors=True)
    return gained
