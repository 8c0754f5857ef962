"""Simulated nodes ask their chain each question once, and miss no block for that."""

from __future__ import annotations

from chain_devnet import DevnetServer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.simulation.lockstep_rpc import FRESH_SECONDS, LockstepRpc


def test_own_blocks_show_at_once_and_those_of_others_soon() -> None:
    now = 0.0
    with DevnetServer() as chain:
        shared, other = LockstepRpc(chain.url, lambda: now), JsonRpc(chain.url)
        assert shared.call("eth_blockNumber") == "0x0"
        shared.call("evm_mine")
        assert shared.call("eth_blockNumber") == "0x1"
        assert shared.call("eth_getBlockByNumber", "0x2", False) is None
        other.call("evm_mine")
        assert shared.call("eth_blockNumber") == "0x1", "it was not asked again"
        assert shared.call("eth_getBlockByNumber", "0x2", False) is not None
        now += FRESH_SECONDS
        assert shared.call("eth_blockNumber") == "0x2"
