"""Makes the embedded chain from copies: when it comes from a backup or is gone, after a move, and to read it.

The members' nodes have copies, and `runtime.chain.replica` decides which of them holds. The chain is
replaced in one step, once all blocks are there.
"""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from math import inf
from pathlib import Path
from typing import Final

from chain_devnet import CHAIN_ID, ChainConfig, open_chain
from chain_devnet.importing import decode_block
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.store import FILE_NAME, ChainStore, LogFilter
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError, WaitTimeoutError
from ledgerfed.files import sync_directory
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.awaited import Awaited
from ledgerfed.node.runtime.chain.embedded import BLOCK_SECONDS, EMBEDDED_ID
from ledgerfed.node.runtime.chain.forks import Entry, Kind, RivalsError, Told, judge
from ledgerfed.node.runtime.chain.replica import (
    BLOCKS,
    PART_BLOCKS,
    PATIENCE_SECONDS,
    Ask,
    Part,
    after_move,
    best_history,
    hand_out,
    question,
    reach_on,
    shared_blocks,
    still_missing,
)
from ledgerfed.node.runtime.chain.study_entries import entries_in
from ledgerfed.node.runtime.control import Pause
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import founded, listening
from ledgerfed.released import keep_released
from ledgerfed.store.block_copy import BlockCopy
from ledgerfed.store.chain_place import BEHIND, FORMER_CHAIN, OWN_CHAIN, WAIVER
from ledgerfed.transport import Links
from ledgerfed.transport.crowd import new_session
from ledgerfed.transport.peer import peer_url
from ledgerfed.transport.zenoh_transport import ZenohTransport

POLL_SECONDS: Final = 1.0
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
ARRIVING: Final = ".arriving"
"""The chain of a new host, until it has all blocks."""
MOVE_PATIENCE_SECONDS: Final = 10.0
"""How long a new host waits for the last f validators; the voters' nodes are known to run."""
CLOCKS_DIFFER_SECONDS: Final = 600
"""How far the clock of the former host may have been ahead of the new one's."""
PROGRESS_SECONDS: Final = 2.0


class History:
    """The chain in a directory, as `runtime.chain.replica` tries it.

    It takes no block that is later than both the clock and the Unix time `until`.
    """

    def __init__(self, directory: Path, contract: bytes, chain_id: int = CHAIN_ID, until: int = 0) -> None:
        self.directory, self._contract = directory, contract
        config = ChainConfig(chain_id, free=chain_id == EMBEDDED_ID)
        self._chain = open_chain(directory, config, PyEvmBackend(), lambda: max(until, int(time.time())))
        self.knows, self.extend, self.close = self._chain.knows, self._chain.extend, self._chain.close

    def __len__(self) -> int:
        return self._chain.head.header.number + 1

    def certificates(self) -> list[int]:
        """Return the numbers of the blocks in which rounds were certified."""
        wanted = LogFilter(0, len(self), (self._contract,), ((certificate_topic(),),))
        return [log.block_number for log in self._chain.store.logs(wanted)]

    def entries(self, file: FederationFile) -> tuple[Entry, ...]:
        """Return the events of a federation's contract and of its studies."""
        return tuple(entries_in(self._chain.store, file.federation, file.deployed_in))

    def cut(self, count: int) -> None:
        """Forget all but the first `count` blocks."""
        self._chain.cut(count - 1)


def bring_back(
    home: Path, address: str | None, links: Links, signer: Signer, tell: Reporter, pause: Pause = time.sleep
) -> None:
    """Give the chain in a host's directory the blocks that it lacks, if it may lack any.

    `address` is where its node listens, as HOST:PORT or a URL; None if it only dials.
    """
    file = founded(home)
    mark = home / BEHIND
    if file is None:  # nobody has a copy yet
        mark.unlink(missing_ok=True)
        return
    is_whole = (home / OWN_CHAIN / FILE_NAME).exists() and not mark.exists()
    if is_whole or signer.address not in file.addresses or file.federation.chain_id not in BLOCK_SECONDS:
        return
    mark.touch()
    tell("catching up", "this chain may lack its newest blocks; asking the members for them")

    def on_waiting(missing: int) -> None:
        tell.once("waiting", WAITING.format(missing=missing, mark=mark))

    index = file.addresses.index(signer.address)
    with ZenohTransport(
        federation=file.federation,
        index=index,
        signer=signer,
        peers=file.members,
        session=new_session(),
        url=address and peer_url(address),
        bind=address and listening(address.split("://")[-1]),
        links=links,
    ) as network:
        members = _MemberCopies(
            network=network,
            index=index,
            file=file,
            awaited=Awaited(home, file, index),
            protocol=BLOCKS,
            patience=PATIENCE_SECONDS,
            tell=tell,
            pause=pause,
            on_waiting=on_waiting,
            is_wanted=mark.exists,
        )
        blocks, rounds = members.make(home / OWN_CHAIN)
    mark.unlink(missing_ok=True)
    (home / WAIVER).unlink(missing_ok=True)
    tell("caught up", f"blocks that the members gave back: {blocks:,}; certified rounds in them: {rounds}")


def take_over(
    home: Path,
    number: int,
    copy: BlockCopy,
    file: FederationFile,
    index: int,
    network: ZenohTransport,
    tell: Reporter,
    pause: Pause,
) -> None:
    """Make the chain of the move `number` in its new host's directory, from its `copy` and the members'.

    `index` is the new host's registry index. NotFoundError: the copies end before the founding.
    """

    def on_waiting(missing: int) -> None:
        tell.once("waiting", f"waiting for the copies of {missing} more committee members; start their nodes")

    members = _MemberCopies(
        network=network,
        index=index,
        file=file,
        awaited=Awaited(home, file, index),
        protocol=after_move(number),
        patience=MOVE_PATIENCE_SECONDS,
        tell=tell,
        pause=pause,
        on_waiting=on_waiting,
        own_copy=copy,
    )
    tell("catching up", "asking the members for their copies of the chain")
    arriving = home / ARRIVING
    shutil.rmtree(arriving, ignore_errors=True)  # of a process that was killed
    blocks, rounds = members.make(arriving)
    if blocks < file.deployed_in:
        raise NotFoundError(
            f"the members' copies agree on {blocks:,} blocks, and the federation was founded in block "
            f"{file.deployed_in:,}; start this node again when more members' nodes run"
        )
    arriving.replace(home / OWN_CHAIN)
    (home / WAIVER).unlink(missing_ok=True)
    sync_directory(home)
    tell("caught up", f"blocks from the members' copies: {blocks:,}; certified rounds in them: {rounds}")


def set_aside(home: Path, number: int, copy: BlockCopy) -> Path:
    """Put the chain that a node ran before the move `number` into its `copy`; return where it is kept."""
    with closing(open_chain(home / OWN_CHAIN, _stored_config(home), PyEvmBackend())) as chain:
        length = chain.head.header.number + 1
        shared = shared_blocks(copy, length, chain.raw_block)
        if shared < length:
            copy.cut(shared)
        for first in range(shared, length, PART_BLOCKS):
            copy.append([*map(chain.raw_block, range(first, min(length, first + PART_BLOCKS)))])
    aside = _move_away(home, f"{FORMER_CHAIN}{number}")
    (home / BEHIND).unlink(missing_ok=True)
    return aside


def clear_for_founding(home: Path) -> None:
    """Set aside a chain of the earlier kind on which nothing was founded."""
    if (home / OWN_CHAIN / FILE_NAME).exists() and _stored_config(home).chain_id != EMBEDDED_ID:
        _move_away(home, f"{FORMER_CHAIN}0")


def replay(copy: BlockCopy, directory: Path, file: FederationFile, tell: Callable[[str], None]) -> None:
    """Make a chain in an empty directory by executing a member's own copy again."""
    length = len(copy)

    def read(_member: int, first: int) -> Part:
        return Part(length, b"", tuple(copy.read(first, 200)))

    ask = _with_progress(read, tell, pause=lambda _: None)
    place = file.federation
    with closing(History(directory, place.contract, place.chain_id, until=_newest_time(copy))) as chain:
        while len(chain) < length and (blocks := ask(0, len(chain)).blocks):
            chain.extend(blocks)


def _stored_config(home: Path) -> ChainConfig:
    with closing(ChainStore(home / OWN_CHAIN)) as store:
        text = store.meta("config")
    return ChainConfig() if text is None else ChainConfig.from_json(text)


def _move_away(home: Path, name: str) -> Path:
    """Rename a directory's chain, replacing nothing; return its new path."""
    aside = next(path for n in count() if not (path := home / (f"{name}.{n}" if n else name)).exists())
    (home / OWN_CHAIN).rename(aside)
    sync_directory(home)
    return aside


def _newest_time(copy: BlockCopy) -> int:
    return max((decode_block(raw)[0].timestamp for raw in copy.read(len(copy) - 1, 1)), default=0)


def _with_progress(ask: Ask, tell: Callable[[str], None], pause: Pause) -> Ask:
    """Return `ask`, which now says how far the execution has come, and can be stopped."""
    told = -inf

    def asking(member: int, first: int) -> Part:
        nonlocal told
        pause(0)
        part = ask(member, first)
        if time.monotonic() - told >= PROGRESS_SECONDS:
            told = time.monotonic()
            tell(f"executing the chain's blocks again: {first:,} of {part.count:,}")
        return part

    return asking


class _UnheardError(Exception):
    """The chain has studies of which the directory knew nothing, so more members must answer."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _MemberCopies:
    """Makes the chain from the members' copies, as the member with the registry `index`.

    They are asked by `protocol`, as long as their answers are wanted. `on_waiting` is called with the number
    of validators that are missing, if that takes long. A new host has an `own_copy`.
    """

    network: ZenohTransport
    index: int
    file: FederationFile
    awaited: Awaited
    protocol: str
    patience: float
    tell: Reporter
    pause: Pause
    on_waiting: Callable[[int], None]
    is_wanted: Callable[[], bool] = lambda: True
    own_copy: BlockCopy | None = None
    _found: dict[int, Part] = field(default_factory=dict)

    def make(self, chain: Path) -> tuple[int, int]:
        """Replace the chain in a directory by the best that members have; returns as `catch_up`."""
        ask = _with_progress(self._blocks, partial(self.tell, "catching up"), self.pause)
        while True:
            self._await_answers()
            self.network.require_sound()
            left_out, until = self.awaited.left_out(), 0
            copies = {member: part for member, part in self._found.items() if member not in left_out}
            if self.own_copy is not None:
                copies = {self.index: self._blocks(self.index, NO_BLOCK), **copies}
                until = max(_newest_time(self.own_copy), int(time.time()) + CLOCKS_DIFFER_SECONDS)
            try:
                return catch_up(
                    chain,
                    self.file,
                    copies,
                    ask,
                    until,
                    host=self.index,
                    started=self.awaited.started,
                    on_studies=self._require_all_heard,
                    on_dropped=lambda dropped: self.tell("warning", self.awaited.loss(dropped)),
                )
            except _UnheardError:
                continue
            except RivalsError as error:
                self.tell("waiting", self.awaited.rivalry(error.sides))
                while self.awaited.left_out() == left_out:
                    self.pause(POLL_SECONDS)

    def _require_all_heard(self) -> None:
        self.awaited.has_studies = True
        if self.is_wanted() and self.awaited.unheard(self._found):
            raise _UnheardError

    def _await_answers(self) -> None:
        """Return once enough members have said what they have, or their answers are no longer wanted."""
        found, config = self._found, self.file.config
        began = newest = time.monotonic()
        while self.is_wanted():
            known = len(found)
            for member, answer in self.network.request_all(self.protocol, question(NO_BLOCK), self.index):
                with suppress(InvalidValueError):
                    found[member] = Part.from_bytes(answer)
            now = time.monotonic()
            if len(found) > known:
                newest = now
            missing = still_missing(found, config, self.index, quiet=now - newest, patience=self.patience)
            unheard = self.awaited.unheard(found)
            if not missing and not unheard:
                return
            if now - began > TELL_SECONDS and missing:
                self.on_waiting(missing)
            elif now - began > TELL_SECONDS:
                names = [self.file.names[member] for member in unheard]
                self.tell.once("waiting", self.awaited.waiting(unheard), members=names)
            self.pause(POLL_SECONDS)

    def _blocks(self, member: int, first: int) -> Part:
        """Return blocks of a member's copy; WaitTimeoutError: it answers none of the ATTEMPTS."""
        if member == self.index and self.own_copy is not None:
            return Part.from_bytes(hand_out(self.own_copy, member, question(first)))
        for _ in range(ATTEMPTS - 1):
            with suppress(WaitTimeoutError):
                return Part.from_bytes(self.network.request(member, BLOCKS, question(first), self.index))
            self.pause(POLL_SECONDS)
        return Part.from_bytes(self.network.request(member, BLOCKS, question(first), self.index))


def catch_up(
    chain: Path,
    file: FederationFile,
    copies: Mapping[int, Part],
    ask: Ask,
    until: int = 0,
    *,
    host: int | None = None,
    started: Collection[tuple[bytes, int]] = (),
    on_studies: Callable[[], None] = lambda: None,
    on_dropped: Callable[[Collection[Entry]], None] = lambda _: None,
) -> tuple[int, int]:
    """Replace the chain in a directory by the best that members have; return the blocks and rounds gained.

    Blocks may be later than the clock up to the Unix time `until`. The rounds include those of studies. If
    a history has any, `on_studies` is called before one is chosen, and `on_dropped` with the certificates
    that are not taken; `host` and `started` are as in `rivals.judge`.
    Raises:
        RivalsError: people must decide between histories; the chain is as it was.
    """

    def narrow(tried: Sequence[History]) -> Mapping[int, int]:
        told = [Told(one.entries(file), len(one.certificates()), reach_on(one, copies)) for one in tried]
        if not any(entry.kind is Kind.DEPLOYMENT for one in told for entry in one.entries):
            return dict.fromkeys(range(len(tried)), 0)
        on_studies()
        committee = file.config.committee
        verdict = judge(told, members=file.addresses, committee=committee, host=host, started=started)
        if verdict.dropped:
            on_dropped(verdict.dropped)
        return verdict.kept

    def rounds(history: History) -> int:
        of_studies = [entry for entry in history.entries(file) if entry.kind is Kind.CERTIFICATE]
        return len(history.certificates()) + len(of_studies)

    scratch = chain.with_name(SCRATCH)
    shutil.rmtree(scratch, ignore_errors=True)  # of a process that was killed
    with ExitStack() as stack:

        def opened(directory: Path) -> History:
            history = History(directory, file.federation.contract, file.federation.chain_id, until)
            stack.callback(history.close)
            return history

        def begin() -> History:
            try:
                return opened(shutil.copytree(chain, scratch / str(next(numbers))))
            except OSError as error:
                raise StoreError(f"cannot copy {chain}: {error}; make room and start again") from error

        numbers = count()
        present = opened(chain)
        best = best_history(present, copies, file.config, ask, begin, narrow)
        gained = len(best) - len(present), rounds(best) - rounds(present)
    if best is not present:
        (best.directory / FILE_NAME).replace(chain / FILE_NAME)
        sync_directory(chain)
    shutil.rmtree(scratch, ignore_errors=True)
    return gained


keep_released(__name__)
