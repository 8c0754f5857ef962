"""Every member's copy of the embedded chain, so that its host can lose its disk, or be replaced.

Rules for a member:
- a node copies the blocks that are new on its endpoint after each poll of the chain, so before it calls a
  round certified. It executes nothing;
- it gives up copied blocks only for a longer chain with others in their place, or after a move;
- a `blocks` request holds the number of a block, 8 bytes; the answer (`Part`) says how far the copy reaches,
  and has the blocks from that number on: PART_BLOCKS of them, or fewer that have PART_BYTES, or all.

Rules for a founder whose chain lacks blocks, and for a new host. They are not signed, and a member may lie.
Every block is executed again, so nobody can forge a transaction or what it did; but a liar could leave some
out, or tell another time:
- the founder makes no block before all other validators have answered; the last f only have PATIENCE_SECONDS;
- each history that they tell is tried on a copy of the chain. The one with the most certified rounds holds,
  since a quorum has signed each: so one honest member is enough to bring every certified round back;
- after the last certified round, the founder takes only blocks that f + 1 validators have: one is honest.
  Of three, both others must have them;
- with studies, `runtime.chain.awaited` says who else must answer, and `node.runtime.chain.forks` which of the
  histories remain.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import Final, Protocol, TypeVar

import rlp
from rlp.codec import consume_length_prefix
from rlp.sedes import BigEndianInt, Binary, CountableList, List, binary

from ledgerfed.errors import InvalidValueError, LedgerFedError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.quorum import Threshold, at_least, corroborated
from ledgerfed.released import keep_released
from ledgerfed.store.block_copy import BlockCopy

BLOCKS: Final = "blocks"
PART_BLOCKS: Final = 2000
PART_BYTES: Final = 1 << 21
AT_ONCE: Final = 300
"""The most blocks that a node copies, or gives up, at one poll of the chain."""
PATIENCE_SECONDS: Final = 30.0
_COUNTED: Final = 8
_PART: Final = List([BigEndianInt(_COUNTED), Binary.fixed_length(len(EMPTY)), CountableList(binary)])


@dataclass(frozen=True, slots=True)
class Part:
    """How many blocks a member's copy has, the hash of the newest (EMPTY without any), and some of them."""

    count: int
    newest: bytes
    blocks: tuple[bytes, ...] = ()

    def to_bytes(self) -> bytes:
        """Return the parts as an RLP list."""
        encoded: bytes = rlp.encode((self.count, self.newest, self.blocks), _PART)
        return encoded

    def is_short(self, left: int) -> bool:
        """Return whether these are fewer blocks than a member hands out at once, if `left` are left."""
        size = sum(map(len, self.blocks))
        return len(self.blocks) < min(PART_BLOCKS, left) and size < PART_BYTES

    @staticmethod
    def from_bytes(answer: bytes) -> Part:
        """Parse an answer; InvalidValueError: it is malformed."""
        try:
            return Part(*rlp.decode(answer, _PART))
        except (rlp.exceptions.RLPException, RecursionError) as error:
            raise InvalidValueError(f"these bytes are no part of a copy: {error}") from error


def question(first: int) -> bytes:
    """Return the request for blocks from number `first` on."""
    return first.to_bytes(_COUNTED, "big")


def after_move(number: int) -> str:
    """Return the name of the request that only nodes answer which have left all chains before a move."""
    return f"{BLOCKS} {number}"


class Blocks(Protocol):
    """Raw blocks from number 0 on: a copy, or the chain itself."""

    def __len__(self) -> int: ...
    def read(self, first: int, count: int) -> list[bytes]: ...


def hand_out(blocks: Blocks, _sender: int, asked: bytes) -> bytes:
    """Answer a member's request for blocks."""
    first = int.from_bytes(asked[:_COUNTED], "big")
    count = len(blocks)
    kept = blocks.read(first, min(PART_BLOCKS, count - first)) if first < count else []
    before = accumulate(map(len, kept), initial=0)
    found = [raw for raw, size in zip(kept, before, strict=False) if size < PART_BYTES]
    newest = blocks.read(count - 1, 1) if count else []
    return Part(count, _hash(newest[0]) if newest else EMPTY, tuple(found)).to_bytes()


def shared_blocks(copy: Blocks, count: int, block: Callable[[int], bytes]) -> int:
    """Return how many blocks a copy shares with a chain of `count` blocks, which `block` reads by number."""
    return bisect_left(range(min(count, len(copy))), True, key=lambda n: [block(n)] != copy.read(n, 1))


class ChainCopy:
    """Keeps up one member's copy, and hands it out."""

    def __init__(self, rpc: JsonRpc, blocks: BlockCopy) -> None:
        self._rpc, self._blocks = rpc, blocks
        self._newest = EMPTY
        self._note_newest()
        self._refused = False

    def follow(self, head: int) -> None:
        """Copy what is new up to block `head`; an endpoint that hands out no blocks is not asked again."""
        first = len(self._blocks)
        if self._refused or first > head:
            return
        wanted = range(first, min(head + 1, first + AT_ONCE))
        try:
            told = self._rpc.batch([("debug_getRawBlock", [hex(number)]) for number in wanted])
        except RpcError as error:  # or the chain has become shorter
            self._refused = error.unavailable
            return
        if all(told):
            self._take([data(raw) for raw in told])

    def align(self, aside: Path) -> int:
        """Give up the blocks that the endpoint's chain lacks; return how many of them have transactions.

        Those are written to the file `aside` first, one after the other.
        """

        def block(number: int) -> bytes:
            return data(self._rpc.call("debug_getRawBlock", hex(number)))

        shared = shared_blocks(self._blocks, block_number(self._rpc) + 1, block)
        starts = range(shared, len(self._blocks), PART_BLOCKS)
        full = [raw for at in starts for raw in self._blocks.read(at, PART_BLOCKS) if rlp.decode(raw)[1]]
        if full:
            write_whole(aside, b"".join(full))
        self._blocks.cut(shared)
        self._note_newest()
        return len(full)

    def answer(self, _sender: int, asked: bytes) -> bytes:
        return hand_out(self._blocks, _sender, asked)

    def _take(self, blocks: Sequence[bytes]) -> None:
        if self._newest not in (EMPTY, _parent(blocks[0])):  # another parent
            self._blocks.cut(max(0, len(self._blocks) - AT_ONCE))
            self._note_newest()
        else:
            self._blocks.append(blocks)
            self._newest = _hash(blocks[-1])

    def _note_newest(self) -> None:
        kept = self._blocks.read(len(self._blocks) - 1, 1)
        self._newest = _hash(kept[0]) if kept else EMPTY


def _hash(raw: bytes) -> bytes:
    return keccak(_first_item(raw))


def _parent(raw: bytes) -> bytes:
    return _first_item(_first_item(raw))[1:]


def _first_item(encoded: bytes) -> bytes:
    """Return the first item of an RLP list, still encoded; decoding a whole block takes far longer."""
    start = consume_length_prefix(encoded, 0)[3]
    _, _, length, content = consume_length_prefix(encoded, start)
    return encoded[start : content + length]


class Trial(Protocol):
    """A copy of the founder's chain on which a history is tried (`runtime.chain.recovery.History`).

    `certificates` are the numbers of the blocks in which rounds were certified, ascending. `extend` raises a
    LedgerFedError if a block does not follow, or if executing it gives another.
    """

    def __len__(self) -> int: ...
    def knows(self, block_hash: bytes) -> bool: ...
    def certificates(self) -> Sequence[int]: ...
    def extend(self, blocks: Sequence[bytes]) -> None: ...
    def cut(self, count: int) -> None: ...


Ask = Callable[[int, int], Part]
"""Returns blocks of a member's copy, by its registry index and the first block's number."""
T = TypeVar("T", bound=Trial)


def still_missing(
    answered: Collection[int],
    config: FederationConfig,
    index: int,
    quiet: float,
    patience: float = PATIENCE_SECONDS,
) -> int:
    """Return how many validators the founder still waits for, `quiet` seconds after the newest answer."""
    spared = config.faults if quiet >= patience else 0
    return at_least(len(config.committee) - spared, config.committee).missing([index, *answered])


def best_history(
    present: T,
    copies: Mapping[int, Part],
    config: FederationConfig,
    ask: Ask,
    begin: Callable[[], T],
    narrow: Callable[[Sequence[T]], Mapping[int, int]] = lambda tried: dict.fromkeys(range(len(tried)), 0),
) -> T:
    """Return the best of the founder's own history and those that members tell.

    `copies` says what each member has; `begin` returns a copy of the founder's chain, a new one at each call.
    `narrow` returns the positions of the histories that may hold, each with the blocks that it must keep.
    """
    tried = [present]
    for member, copy in sorted(copies.items(), key=lambda item: -item[1].count):
        if copy.count and not any(trial.knows(copy.newest) for trial in tried):
            tried.append(begin())
            try:
                _take(tried[-1], copy.count, partial(ask, member))
            except StoreError:  # the founder's own disk
                raise
            except LedgerFedError:
                continue  # what came before may hold
    remaining = [(tried[position], kept) for position, kept in narrow(tried).items()]
    for trial, kept in remaining:
        if trial is not present:
            trial.cut(max(len(present), kept, _beyond_doubt(trial, copies, corroborated(config.committee))))
    return max((trial for trial, _ in remaining), key=lambda trial: (len(trial.certificates()), len(trial)))


def reach_on(trial: Trial, copies: Mapping[int, Part]) -> dict[int, int]:
    """Return how many blocks of a history each member has whose copy is a part of it."""
    return {member: copy.count for member, copy in copies.items() if trial.knows(copy.newest)}


def _take(trial: Trial, count: int, ask: Callable[[int], Part]) -> None:
    """Extend a chain to `count` blocks; stop where a member hands out fewer than it could."""
    while (left := count - len(trial)) > 0:
        part = ask(len(trial))
        if part.is_short(left):
            return
        trial.extend(part.blocks)


def _beyond_doubt(trial: Trial, copies: Mapping[int, Part], enough: Threshold[int]) -> int:
    """Return how many blocks a quorum has signed, or `enough` members have in their copies."""
    reach = reach_on(trial, copies)
    held = (n for n in {*reach.values()} if enough.is_met(member for member in reach if reach[member] >= n))
    shared = min(max(held, default=0), len(trial))
    signed = max(trial.certificates(), default=-1) + 1
    return max(signed, shared)


keep_released(__name__)
