"""A member's node copies the chain that runs in the founder's, and hands it out."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import rlp
from support.transport.rewriting_proxy import rewritten

from chain_devnet import CHAIN_ID, DevnetServer
from chain_devnet.block import encode_block
from ledgerfed.errors import ChainAwayError, InvalidValueError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime.chain import replica
from ledgerfed.node.runtime.chain.differences import ChainDiffersError
from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
from ledgerfed.node.runtime.chain.follower import Follower
from ledgerfed.node.runtime.chain.replica import Part, hand_out, question

pytestmark = pytest.mark.integration


@pytest.fixture
def founder() -> Iterator[DevnetServer]:
    with DevnetServer() as server:
        yield server


@pytest.fixture
def copy(tmp_path: Path) -> Iterator[ExecutedCopy]:
    with closing(ExecutedCopy(tmp_path, CHAIN_ID)) as opened:
        yield opened


def _follow(copy: ExecutedCopy, founder: DevnetServer) -> None:
    Follower(JsonRpc(founder.url), copy).follow()


def _handed_out(copy: ExecutedCopy, first: int = 0) -> Part:
    return Part.from_bytes(hand_out(copy, 0, question(first)))


def test_a_copy_follows_the_chain_and_goes_on_after_a_restart(
    founder: DevnetServer, copy: ExecutedCopy, tmp_path: Path
) -> None:
    assert _handed_out(copy) == Part(1, founder.chain.head.hash, (founder.chain.raw_block(0),))
    founder.chain.mine(5)
    _follow(copy, founder)
    copy.close()
    founder.chain.mine(5)
    with closing(ExecutedCopy(tmp_path, CHAIN_ID)) as restarted:
        assert len(restarted) == 6
        _follow(restarted, founder)
        part = _handed_out(restarted, 8)
    assert (part.count, part.newest, len(part.blocks)) == (11, founder.chain.head.hash, 3)
    newest = founder.chain.store.block(8)
    assert newest is not None
    assert part.blocks[0] == encode_block(newest.header, ())


def test_a_copy_takes_no_blocks_of_another_branch_however_long(
    founder: DevnetServer, copy: ExecutedCopy
) -> None:
    before = founder.chain.snapshot()
    founder.chain.mine(6)
    _follow(copy, founder)
    kept = _handed_out(copy)
    founder.chain.revert(before)
    founder.chain.increase_time(60)
    founder.chain.mine(20)
    with pytest.raises(ChainDiffersError):
        _follow(copy, founder)
    assert _handed_out(copy) == kept


def test_a_chain_that_does_not_hand_out_its_blocks_is_an_error(
    founder: DevnetServer, copy: ExecutedCopy
) -> None:
    def withhold_blocks(method, _params, forward):
        if method == "debug_getRawBlock":
            return {"error": {"code": -32601, "message": "no such method"}}
        return forward()

    founder.chain.mine(3)
    with (
        rewritten(founder.url, withhold_blocks) as url,
        pytest.raises(ChainAwayError, match="does not hand out its blocks from 1 on"),
    ):
        Follower(JsonRpc(url), copy).follow()


def test_an_answer_has_a_bounded_number_of_blocks(
    founder: DevnetServer, copy: ExecutedCopy, monkeypatch: pytest.MonkeyPatch
) -> None:
    founder.chain.mine(20)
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
