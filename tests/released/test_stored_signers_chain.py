"""The chain that three signers of 0.5.0 sealed opens whole, stays guarded, and goes on with one producer."""

import json

import pytest
import requests
from eth_account import Account
from released.archives import unpacked
from support.chain.devnet_history import replay
from support.harness.node_processes import PROGRAM, Running
from support.harness.waiting import PATIENCE, until
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from chain_devnet import CHAIN_ID, DevnetServer, dev_accounts
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.rpc import JsonRpc

pytestmark = pytest.mark.integration

NOTICE = "signers sealed this chain up to block"
NEVER = 3600
"""A block time with which no block is made during a test."""
SYNCHRONOUS_FULL = 2


@pytest.fixture
def directory(tmp_path):
    return unpacked("326cf49c", "signers-chain", tmp_path) / "chain"


@pytest.fixture
def released(directory):
    return json.loads(directory.with_name("answers.json").read_text("utf-8"))


def test_every_block_receipt_and_proof_is_as_the_release_told_it(directory, released):
    blocks = [result for method, _, result in released["answers"] if method == "eth_getBlockByNumber"]
    assert {block["difficulty"] for block in blocks[1:]} == {"0x1", "0x2"}  # out of turn, and in turn
    with DevnetServer(directory, block_time=NEVER) as server:
        rpc = JsonRpc(server.url)
        assert int(rpc.call("eth_blockNumber"), 16) == released["head"]
        for method, params, result in released["answers"]:
            assert rpc.call(method, *params) == result, (method, params)


def test_one_producer_goes_on_and_mines_what_waited(directory, released):
    contract = released["contract"]
    fields = {"chainId": CHAIN_ID, "nonce": 2, "to": bytes.fromhex(contract[2:]), "data": (43).to_bytes(32)}
    fees = {"gas": 200_000, "maxFeePerGas": 10**11, "maxPriorityFeePerGas": 10**9}
    fills_the_gap = Account.sign_transaction(fields | fees, dev_accounts()[10].key).raw_transaction
    with DevnetServer(directory, block_time=0.05) as server:
        rpc = JsonRpc(server.url)
        rpc.call("eth_sendRawTransaction", fills_the_gap.to_0x_hex())
        until(lambda: not server.chain.waiting)
        logs = rpc.call("eth_getLogs", {"address": contract, "fromBlock": "0x0"})
        assert [int(log["data"], 16) for log in logs] == [42, 43, 44]
    with DevnetServer(directory, block_time=NEVER) as server:
        replay(server.chain)


def test_it_is_guarded_and_durable_at_every_start(directory):
    call = {"jsonrpc": "2.0", "id": 1, "method": "evm_snapshot"}
    for _ in range(2):
        with DevnetServer(directory) as server:
            refused = requests.post(server.url, json=call, headers={"via": "1.1 proxy"}, timeout=PATIENCE)
            assert refused.json()["error"]["code"] == -32601
            with pytest.raises(InvalidStatus):
                connect(server.url.replace("http", "ws"), proxy=None)
            with server.chain.lock:
                assert server.chain.store._sql.execute("PRAGMA synchronous").fetchone() == (SYNCHRONOUS_FULL,)


def test_the_first_start_that_succeeds_says_so_and_no_later_one(directory, released, caplog):
    with pytest.raises(ConfigurationError, match="another chain id"):
        DevnetServer(directory, chain_id=5).start()
    assert NOTICE not in caplog.text
    for _ in range(2):
        with DevnetServer(directory):
            assert caplog.text.count(f"{NOTICE} {released['head']}.") == 1


@pytest.mark.ci
def test_the_command_prints_the_notice_and_makes_blocks_unasked(directory, released):
    with Running(*PROGRAM, "devnet", "--dir", str(directory), "--port", "0", "--json") as running:
        rpc = JsonRpc(running.expect(lambda said: "url" in said)["url"])
        until(lambda: int(rpc.call("eth_blockNumber"), 16) > released["head"])
        assert running.end() == 0
    assert "".join(running.errors).count(NOTICE) == 1
