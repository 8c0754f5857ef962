"""A chain on which nothing happens makes no blocks, and nobody waits for them."""

from __future__ import annotations

import time

import pytest
from support.harness.waiting import PATIENCE, until
from web3 import HTTPProvider, Web3

from chain_devnet import DevnetServer, producer

pytestmark = pytest.mark.integration


@pytest.mark.slow
def test_blocks_stop_when_many_were_empty_until_a_transaction_comes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(producer, "IDLE_BLOCKS", 5)
    with DevnetServer(block_time=0.01, tempo=lambda _: producer.Tempo()) as server:
        web3 = Web3(HTTPProvider(server.url))
        for _ in range(2):
            before = server.chain.head.header.number
            sent = web3.eth.send_transaction({"from": web3.eth.accounts[0], "to": web3.eth.accounts[1]})
            mined = web3.eth.wait_for_transaction_receipt(sent, timeout=PATIENCE)["blockNumber"]
            assert mined > before
            until(lambda mined=mined: server.chain.head.header.number >= mined + 5)
            time.sleep(0.2)  # twenty blocks at the usual pace
            assert server.chain.head.header.number == mined + 5
