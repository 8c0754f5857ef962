"""A node hears of the embedded chain's blocks from its stream, and polls where there is none."""

import threading
from unittest.mock import patch

import pytest
from support.harness.waiting import PATIENCE, until

from chain_devnet import DevnetServer
from ledgerfed.ledger.block_feed import Polling
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.shared_rpc import SharedRpc

LATEST = "eth_getBlockByNumber", "latest", False


@pytest.fixture
def chain():
    with DevnetServer(guarded=True) as server:
        yield server


def _fed(chain):
    """Return a connection whose feed is live."""
    rpc, woken = SharedRpc(chain.url, may_feed=True), threading.Event()
    assert rpc.watch(0, 0, woken.set)
    assert woken.wait(PATIENCE)
    return rpc


def test_head_and_ancestors_cost_no_call_and_are_the_chains(chain):
    rpc, woken, plain = _fed(chain), threading.Event(), JsonRpc(chain.url)
    rpc.watch(0, 3, woken.set)
    chain.chain.mine(3)
    assert woken.wait(PATIENCE)

    def told(one):
        blocks = one.call(*LATEST), one.call("eth_getBlockByNumber", "0x2", False)
        return [block | {"raw": 0} for block in blocks], one.call("eth_blockNumber")

    expected = told(plain)
    with patch.object(JsonRpc, "_connected", side_effect=AssertionError("a call")):
        assert told(rpc) == expected


def test_an_empty_block_before_the_due_one_wakes_nobody_but_a_transaction_does(chain):
    rpc, dozing, eager = _fed(chain), threading.Event(), threading.Event()
    rpc.watch(0, 10, dozing.set)
    rpc.watch(0, 1, eager.set)
    chain.chain.mine()
    assert eager.wait(PATIENCE)
    assert not dozing.is_set()
    account = chain.accounts[0].checksum_address
    JsonRpc(chain.url).call("eth_sendTransaction", {"from": account, "to": account})
    assert dozing.wait(PATIENCE)


def test_a_transaction_among_more_blocks_than_the_stream_tells_wakes_too(chain):
    rpc, woken = _fed(chain), threading.Event()
    rpc.watch(0, 1000, woken.set)
    chain.chain.mine(300)
    assert woken.wait(PATIENCE)
    until(lambda: rpc.call(*LATEST)["number"] == hex(300), "the newest block")
    assert rpc.batch([("debug_getRawBlock", ["0x1"])]) == [f"0x{chain.chain.raw_block(1).hex()}"]


def test_a_chain_that_stops_wakes_those_who_watch_again_and_again(chain, caplog):
    rpc, woken = _fed(chain), threading.Event()
    rpc.watch(0, 10, woken.set)
    chain.stop()
    assert woken.wait(PATIENCE)
    woken.clear()
    assert rpc.watch(0, 10, woken.set)
    assert woken.wait(PATIENCE)
    rpc.close_feed()
    assert not [record for record in caplog.records if record.levelname == "ERROR"]


@pytest.mark.parametrize("given", [{"may_feed": True}, {"polling": Polling(0.05, 0.05)}])
def test_a_chain_without_the_stream_is_polled_for_those_who_watch(given):
    with DevnetServer() as chain:
        rpc, woken = SharedRpc(chain.url, **given), threading.Event()
        chain.chain.mine()
        assert rpc.watch(0, 1, woken.set)
        assert woken.wait(PATIENCE)
        rpc.close_feed()
        assert not rpc.watch(1, 2, woken.set)
        assert rpc.call(*LATEST)["number"] == "0x1"


def test_a_transaction_wakes_only_those_who_watch_a_contract_of_its_events(chain):
    rpc, account = _fed(chain), chain.accounts[0].checksum_address
    plain, logging = JsonRpc(chain.url), "0x60006000a0"  # LOG0 of no bytes, in a constructor
    receipt = plain.call(
        "eth_getTransactionReceipt", plain.call("eth_sendTransaction", {"from": account, "data": logging})
    )
    own, other = threading.Event(), threading.Event()
    rpc.watch(0, 10, other.set, contract=bytes(20))
    rpc.watch(0, 10, own.set, contract=bytes.fromhex(receipt["contractAddress"][2:]))
    assert own.wait(PATIENCE)
    assert not other.is_set()
