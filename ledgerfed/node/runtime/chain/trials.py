"""Tries the histories that members tell on copies of the host's chain, and replaces the chain by the best.

`runtime.chain.replica` and `runtime.chain.forks` rank the histories. Before that, the host rules out any for
which it would give up:
- a certificate of its own chain, unless that history has it too;
- an event that f + 1 validators have copied. Else a member could undo its conviction with a certificate that
  it has held back.

The chain is replaced in one step, once all blocks are there. No clock has a say.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path
from typing import Final

from chain_devnet import CHAIN_ID, open_chain
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.store import FILE_NAME, ChainStore, LogFilter
from ledgerfed.errors import InvalidValueError
from ledgerfed.files import sync_directory
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.embedded import genesis_of
from ledgerfed.node.runtime.chain.forks import Entry, Kind, Told, judge
from ledgerfed.node.runtime.chain.raw_blocks import hash_of, parent_of
from ledgerfed.node.runtime.chain.replica import PART_BLOCKS, Ask, Part, best_history, held_by, reach_on
from ledgerfed.node.runtime.chain.study_entries import entries_in
from ledgerfed.protocol.quorum import corroborated

SCRATCH: Final = ".histories"
"""Beside the chain, while members' blocks are tried."""


class History:
    """The chain in a directory, as `runtime.chain.replica` tries it; `until` has no effect.

    `untouched` is the number of its first blocks that no `cut` has reached.
    """

    def __init__(self, directory: Path, contract: bytes, chain_id: int = CHAIN_ID, until: int = 0) -> None:
        del until
        self.directory, self._contract = directory, contract
        # With any clock at all, the times of the blocks that it takes do not shift those of later ones.
        self._chain = open_chain(directory, genesis_of(chain_id), PyEvmBackend(), clock=lambda: 0)
        self.knows, self.extend, self.close = self._chain.knows, self._chain.extend, self._chain.close
        self.untouched = len(self)

    def __len__(self) -> int:
        return self._chain.head.header.number + 1

    def certificates(self) -> list[int]:
        """Return the numbers of the blocks in which rounds were certified."""
        wanted = LogFilter(0, len(self), (self._contract,), ((certificate_topic(),),))
        return [log.block_number for log in self._chain.store.logs(wanted)]

    def outcomes_from(self, first: int) -> set[tuple[bytes, bytes]]:
        """Return contract and content of the certificates of all contracts, from a block on."""
        wanted = LogFilter(first, len(self), (), ((certificate_topic(),),))
        return {(stored.log.address, stored.log.data) for stored in self._chain.store.logs(wanted)}

    def has_events(self, blocks: range) -> bool:
        """Return whether any contract has an event in these blocks."""
        return bool(blocks and self._chain.store.logs(LogFilter(blocks[0], blocks[-1]), 1))

    def entries(self, file: FederationFile) -> tuple[Entry, ...]:
        """Return the events of a federation's contract and of its studies."""
        return tuple(entries_in(self._chain.store, file.federation, file.deployed_in))

    def rounds(self, file: FederationFile) -> int:
        """Return how many rounds a federation's contract and its studies have certified."""
        of_studies = [entry for entry in self.entries(file) if entry.kind is Kind.CERTIFICATE]
        return len(self.certificates()) + len(of_studies)

    def copy_to(self, directory: Path) -> None:
        """Make a chain with the same blocks in another directory."""
        with closing(ChainStore(directory)) as target:
            self._chain.store.copy_to(target)

    def cut(self, count: int) -> None:
        """Forget all but the first `count` blocks."""
        self._chain.cut(count - 1)
        self.untouched = min(self.untouched, count)


def catch_up(
    chain: Path,
    file: FederationFile,
    copies: Mapping[int, Part],
    ask: Ask,
    until: int = 0,
    *,
    host: int | None = None,
    is_copy: bool = False,
    started: Collection[tuple[bytes, int]] = (),
    on_studies: Callable[[], None] = lambda: None,
    on_dropped: Callable[[Collection[Entry]], None] = lambda _: None,
) -> tuple[int, int]:
    """Replace the chain in a directory by the best that members have; return the blocks and rounds gained.

    The rounds include those of studies. If a history has any, `on_studies` is called before one is chosen,
    and `on_dropped` with the certificates that are not taken. `host` and `started` are as in `forks.judge`;
    `until` has no effect. A chain that `is_copy`, a new host's, is ranked like any other history.

    Raises:
        RivalsError: people must decide between histories; the chain is as it was.
    """
    del until
    committee = file.config.committee

    def may_replace(trial: History) -> bool:
        if is_copy:  # the former host may have shown it a branch of its own
            return True
        fork = trial.untouched
        followed = range(fork, held_by(corroborated(committee), present, copies))
        return present.outcomes_from(fork) <= trial.outcomes_from(fork) and not present.has_events(followed)

    def narrow(tried: Sequence[History]) -> Mapping[int, int]:
        allowed = {position: trial for position, trial in enumerate(tried) if may_replace(trial)}
        told = [
            Told(one.entries(file), len(one.certificates()), reach_on(one, copies))
            for one in allowed.values()
        ]
        if not any(entry.kind is Kind.DEPLOYMENT for one in told for entry in one.entries):
            return dict.fromkeys(allowed, 0)
        on_studies()
        verdict = judge(told, members=file.addresses, committee=committee, host=host, started=started)
        if verdict.dropped:
            on_dropped(verdict.dropped)
        positions = list(allowed)
        return {positions[number]: kept for number, kept in verdict.kept.items()}

    def shared(member: int) -> int:
        return _shared_blocks(present, copies[member].count, lambda first: ask(member, first))

    scratch = chain.with_name(SCRATCH)
    shutil.rmtree(scratch, ignore_errors=True)  # of a process that was killed
    with ExitStack() as stack:

        def opened(directory: Path) -> History:
            history = History(directory, file.federation.contract, file.federation.chain_id)
            stack.callback(history.close)
            return history

        def begin() -> History:
            directory = scratch / str(next(numbers))
            present.copy_to(directory)
            return opened(directory)

        numbers = count()
        present = opened(chain)
        best = best_history(present, copies, file.config, ask, begin, narrow, shared)
        gained = (
            (0, 0)
            if best is present
            else (len(best) - best.untouched, best.rounds(file) - present.rounds(file))
        )
    if best is not present:
        (best.directory / FILE_NAME).replace(chain / FILE_NAME)
        sync_directory(chain)
    shutil.rmtree(scratch, ignore_errors=True)
    return gained


def _shared_blocks(chain: History, length: int, ask: Callable[[int], Part]) -> int:
    """Return how many blocks a chain shares with a member's copy of this `length`, which it lacks some of.

    Raises:
        InvalidValueError: they share none, or the member does not hand its blocks out.
    """
    # Back to a block of the copy that follows one of the chain, in steps that double.
    first, step = max(1, min(len(chain), length - 1)), PART_BLOCKS
    part = ask(first)
    while not part.blocks or not chain.knows(parent_of(part.blocks[0])):
        if first == 1:
            raise InvalidValueError("this copy is of another chain")
        first, step = max(1, first - step), 2 * step
        part = ask(first)

    # Forward to the first block that the chain lacks.
    while first < len(chain):
        for raw in part.blocks:
            if first == len(chain) or not chain.knows(hash_of(raw)):
                return first
            first += 1
        if part.is_short(length - first + len(part.blocks)) or first >= length:
            raise InvalidValueError("this copy does not have the blocks that its member has named")
        part = ask(first)
    return first
