"""One connection for many contracts: what it asks the chain, and that it tells no block of a lost branch."""

import pytest

from ledgerfed.ledger.chain import read_block
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.shared_rpc import FRESH_SECONDS, SharedRpc


class Chain:
    """Blocks whose hashes are their branch's letter and their number, behind a SharedRpc."""

    def __init__(self, monkeypatch):
        self.hashes, self.calls, self.now = [f"a{number}" for number in range(6)], [], 0.0
        self.meanwhile = lambda: None
        self.rpc = SharedRpc("http://127.0.0.1:1", lambda: self.now)
        monkeypatch.setattr(JsonRpc, "call", lambda rpc, method, *params: rpc.batch([(method, params)])[0])
        monkeypatch.setattr(JsonRpc, "batch", lambda _, calls: self.answer_all(calls))

    def answer_all(self, calls):
        self.calls.append([params[0] for _, params in calls])
        self.meanwhile()
        return [self.answer(method, params[0]) for method, params in calls]

    def answer(self, method, wanted):
        if method == "eth_getTransactionReceipt":
            return {"status": "0x1"}
        number = len(self.hashes) - 1 if wanted == "latest" else int(wanted, 16)
        if number >= len(self.hashes):
            return None
        return {"number": hex(number), "hash": self.hashes[number], "parentHash": self.hashes[number - 1]}

    def read(self):
        return [read_block(self.rpc, block)["hash"] for block in ("latest", 2, 3, 4)]


@pytest.fixture
def chain(monkeypatch):
    return Chain(monkeypatch)


def test_a_reader_catches_up_in_two_round_trips_and_a_second_one_in_none(chain):
    assert chain.read() == chain.read() == ["a5", "a2", "a3", "a4"]
    assert chain.calls == [["latest"], ["0x2", "0x3", "0x4"]]
    assert read_block(chain.rpc, 9) is None


def test_a_new_head_shows_soon_and_at_once_after_a_receipt(chain):
    chain.read()
    chain.hashes.append("a6")
    assert chain.read()[0] == "a5"
    chain.now += 2 * FRESH_SECONDS
    assert chain.read()[0] == "a6"
    chain.hashes.append("a7")
    chain.rpc.call("eth_getTransactionReceipt", "0x00")
    assert chain.read()[0] == "a7"


def test_blocks_of_a_lost_branch_are_not_told_after_the_next_head(chain):
    chain.read()
    chain.hashes[3:] = ["b3", "b4", "b5"]
    chain.now += 2 * FRESH_SECONDS
    assert chain.read() == chain.read() == ["b5", "a2", "b3", "b4"]


@pytest.fixture
def busy_chain(chain):
    """A chain of 61 blocks that takes three seconds for each answer, and makes a block meanwhile."""

    def go_on():
        chain.now += 3
        chain.hashes.append(f"a{len(chain.hashes)}")

    chain.hashes, chain.meanwhile = [f"a{number}" for number in range(61)], go_on
    return chain


def test_a_reader_60_blocks_behind_a_busy_host_needs_two_round_trips(busy_chain):
    for number in range(1, 61):
        assert read_block(busy_chain.rpc, number)["hash"] == f"a{number}"
    assert [len(calls) for calls in busy_chain.calls] == [1, 60]


def test_no_block_is_fetched_twice_while_another_reader_moves_the_head(busy_chain):
    for number in range(40, 61):
        read_block(busy_chain.rpc, "latest")
        assert read_block(busy_chain.rpc, number)["hash"] == f"a{number}"
    fetched = [block for calls in busy_chain.calls for block in calls if block != "latest"]
    assert len(fetched) == len(set(fetched))
