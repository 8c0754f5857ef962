"""A member's node copies the chain that runs in the founder's, and hands it out."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
import rlp

from chain_devnet import DevnetServer
from chain_devnet.block import encode_block
from ledgerfed.compat.python.raw_copies import ChainCopy
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime.chain import replica
from ledgerfed.node.runtime.chain.replica import Part, question
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.store.block_copy import BlockCopy

pytestmark = pytest.mark.integration


@pytest.fixture
def founder() -> Iterator[DevnetServer]:
    with DevnetServer() as server:
        yield server


def _follow(copy: ChainCopy, founder: DevnetServer) -> None:
    copy.follow(founder.chain.head.header.number)


def _handed_out(copy: ChainCopy, first: int = 0) -> Part:
    return Part.from_bytes(copy.answer(0, question(first)))


def test_a_copy_follows_the_chain_and_goes_on_after_a_restart(founder: DevnetServer, tmp_path: Path) -> None:
    assert _handed_out(ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path))) == Part(0, EMPTY)
    founder.chain.mine(5)
    _follow(ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path)), founder)
    founder.chain.mine(5)
    copy = ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path))
    _follow(copy, founder)
    part = _handed_out(copy, 8)
    assert (part.count, part.newest, len(part.blocks)) == (11, founder.chain.head.hash, 3)
    newest = founder.chain.store.block(8)
    assert newest is not None
    assert part.blocks[0] == encode_block(newest.header, ())


def test_a_copy_takes_no_blocks_of_another_branch_however_long(founder: DevnetServer, tmp_path: Path) -> None:
    copy = ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path))
    before = founder.chain.snapshot()
    founder.chain.mine(6)
    _follow(copy, founder)
    kept = _handed_out(copy)
    founder.chain.revert(before)
    founder.chain.increase_time(60)
    founder.chain.mine(20)
    assert not copy.follow(20)
    assert _handed_out(copy) == kept


def test_a_chain_that_does_not_hand_out_its_blocks_is_an_error(founder: DevnetServer, tmp_path: Path) -> None:
    with pytest.raises(NotFoundError, match="does not hand out its blocks from 0 on"):
        ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path)).follow(3)  # it has one block


def test_an_answer_has_a_bounded_number_of_blocks(
    founder: DevnetServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    founder.chain.mine(20)
    copy = ChainCopy(JsonRpc(founder.url), BlockCopy(tmp_path))
    _follow(copy, founder)
    assert not _handed_out(copy).is_short(21)
    monkeypatch.setattr(replica, "PART_BLOCKS", 5)
    assert len(_handed_out(copy, 10).blocks) == 5
    monkeypatch.setattr(replica, "PART_BYTES", 1500)
    part = _handed_out(copy, 10)
    assert len(part.blocks) == 3
    assert not part.is_short(11)
    assert Part(21, part.newest, part.blocks[:2]).is_short(11)


@pytest.mark.parametrize(
    "answer", [b"", b"\xc0", b"\xc3\x01\x02\x03", b"\xff" * 9, rlp.encode([bytes(8), b"short", []])]
)
def test_a_malformed_answer_is_refused(answer: bytes) -> None:
    with pytest.raises(InvalidValueError):
        Part.from_bytes(answer)
