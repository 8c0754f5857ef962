"""Every member's copy of the chain inside the founder's node, so that the founder can lose its disk.

Rules for a member:
- a node copies the blocks that are new on its endpoint after each look at the chain, so before it calls a
  round certified. It executes nothing;
- it gives up copied blocks only for a longer chain with others in their place;
- a `blocks` request holds the number of a block, 8 bytes; the answer (`Part`) says how far the copy reaches,
  and has the blocks from that number on: PART_BLOCKS of them, or fewer that have PART_BYTES, or all.

Rules for a founder whose chain lacks blocks. They are not signed, and a member may lie. Every block is
executed again, so nobody can forge a transaction or what it did; but a liar could leave some out, or tell
another time:
- the founder makes no block before all other validators have answered; the last f only have PATIENCE_SECONDS;
- each history that they tell is tried on a copy of the chain. The one with the most certified rounds holds,
  since a quorum has signed each: so one honest member is enough to bring every certified round back;
- after the last certified round, the founder takes only blocks that f + 1 validators have: one is honest.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from typing import Final, Protocol, TypeVar

import rlp
from rlp.sedes import BigEndianInt, Binary, CountableList, List, binary

from ledgerfed.errors import InvalidValueError, LedgerFedError, StoreError
from ledgerfed.ledger.rpc import METHOD_NOT_FOUND, JsonRpc, RpcError, data
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.store.block_copy import BlockCopy

BLOCKS: Final = "blocks"
PART_BLOCKS: Final = 2000
PART_BYTES: Final = 1 << 21
AT_ONCE: Final = 300
"""The most blocks that a node copies, or gives up, at one look at the chain."""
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


class ChainCopy:
    """Keeps up one member's copy, and hands it out."""

    def __init__(self, rpc: JsonRpc, blocks: BlockCopy) -> None:
        self._rpc, self._blocks = rpc, blocks
        self._newest = _hash(blocks.read(len(blocks) - 1, 1)[0]) if len(blocks) else EMPTY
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
            self._refused = error.number == METHOD_NOT_FOUND
            return
        if all(told):
            self._take([data(raw) for raw in told])

    def answer(self, _sender: int, asked: bytes) -> bytes:
        first, count = int.from_bytes(asked[:_COUNTED], "big"), len(self._blocks)
        kept = self._blocks.read(first, PART_BLOCKS) if first < count else []
        before = accumulate(map(len, kept), initial=0)
        found = [raw for raw, size in zip(kept, before, strict=False) if size < PART_BYTES]
        return Part(count, self._newest, tuple(found)).to_bytes()

    def _take(self, blocks: Sequence[bytes]) -> None:
        if self._newest not in (EMPTY, rlp.decode(blocks[0])[0][0]):  # another parent
            self._blocks.cut(max(0, len(self._blocks) - AT_ONCE))
        else:
            self._blocks.append(blocks)
        kept = self._blocks.read(len(self._blocks) - 1, 1)
        self._newest = _hash(kept[0]) if kept else EMPTY


def _hash(raw: bytes) -> bytes:
    return keccak(rlp.encode(rlp.decode(raw)[0]))


class Trial(Protocol):
    """A copy of the founder's chain on which a history is tried (`runtime.chain_recovery.History`).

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


def still_missing(answered: Collection[int], config: FederationConfig, own: int, quiet: float) -> int:
    """Return how many validators the founder still waits for, `quiet` seconds after the newest answer."""
    silent = len({*config.committee} - {own, *answered})
    return max(0, silent - config.faults) if quiet >= PATIENCE_SECONDS else silent


def best_history(
    own: T, copies: Mapping[int, Part], config: FederationConfig, ask: Ask, begin: Callable[[], T]
) -> T:
    """Return the best of the founder's own history and those that members tell.

    `copies` says what each member has; `begin` returns a copy of the founder's chain, a new one at each call.
    """
    tried = [own]
    for member, copy in sorted(copies.items(), key=lambda item: -item[1].count):
        if copy.count and not any(trial.knows(copy.newest) for trial in tried):
            tried.append(begin())
            try:
                _take(tried[-1], copy.count, partial(ask, member))
            except StoreError:  # the founder's own disk
                raise
            except LedgerFedError:
                continue  # what came before may hold
    voters = [copy for member, copy in copies.items() if member in config.committee]
    for trial in tried[1:]:
        trial.cut(max(len(own), _beyond_doubt(trial, voters, config.faults)))
    return max(tried, key=lambda trial: (len(trial.certificates()), len(trial)))


def _take(trial: Trial, count: int, ask: Callable[[int], Part]) -> None:
    """Extend a chain to `count` blocks; stop where a member hands out fewer than it could."""
    while (left := count - len(trial)) > 0:
        part = ask(len(trial))
        if part.is_short(left):
            return
        trial.extend(part.blocks)


def _beyond_doubt(trial: Trial, copies: Sequence[Part], faults: int) -> int:
    """Return how many blocks a quorum has signed, or more than `faults` validators have."""
    reaching = sorted((copy.count for copy in copies if trial.knows(copy.newest)), reverse=True)
    shared = min(reaching[faults], len(trial)) if len(reaching) > faults else 0
    signed = max(trial.certificates(), default=-1) + 1
    return max(signed, shared)
