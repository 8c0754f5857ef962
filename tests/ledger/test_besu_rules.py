"""Rules of Besu 26.8.0 that differ from other clients', each imitated on the devnet; no Besu runs here."""

import json
from contextlib import closing, suppress

import pytest

from chain_devnet import Chain, ChainConfig
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.rpc.dispatch import respond
from chain_devnet.store import ChainStore
from ledgerfed.errors import ConflictError, WaitTimeoutError
from ledgerfed.ledger.calls import TransactionKind
from ledgerfed.ledger.keys import LocalSigner
from ledgerfed.ledger.logs import Logs
from ledgerfed.ledger.outbox import Outbox
from ledgerfed.ledger.outbox_file import OutboxFile
from ledgerfed.ledger.rpc import JsonRpc, answered_by, data
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.quorum import sealing_quorum

pytestmark = pytest.mark.integration
URL, CHAIN_ID, CONTRACT = "http://besu.invalid", 4242, 20 * b"\x42"
INVALID_PARAMS = {"error": {"code": -32602, "message": "Invalid params"}}


@pytest.fixture
def chain():
    with closing(Chain(ChainConfig(CHAIN_ID, free=True), ChainStore(None), PyEvmBackend())) as chain:
        chain.automine = False
        yield chain


def imitating(chain, rule):
    """Answer at URL by a rule, and by the chain where that returns None."""

    def answer(request):
        call = json.loads(request)
        return json.dumps(
            rule(call["method"], call["params"]) or respond(chain, call["method"], call["params"])
        )

    return answered_by(URL, answer)


def test_calls_are_mined_behind_a_gap_that_the_pool_does_not_show(chain):
    signer, refused = LocalSigner(32 * b"\7"), set()

    def sequenced_pool(method, params):
        if method == "eth_estimateGas":
            reverted = {"error": {"code": 3, "message": "Execution reverted"}}
            return reverted if params[0]["data"] in refused else {"result": hex(50_000)}
        if method == "eth_getTransactionCount" and params[1] == "pending" and chain.waiting:
            nonces = {waiting.nonce for waiting in chain.waiting}  # only gaps among these count
            return {"result": hex(min(nonce + 1 for nonce in nonces if nonce + 1 not in nonces))}
        if method == "eth_sendRawTransaction":
            (outcome,) = chain.submit_each([data(params[0])])
            if isinstance(outcome, bytes):
                return {"result": to_hex(outcome)}
            return {"error": {"code": -32000, "message": str(outcome)}}
        return None

    def is_mined(number):
        with suppress(WaitTimeoutError, ConflictError):
            return bool(outbox.send(signer, TransactionKind.CERTIFY, number, 4 * bytes([number])))
        return False

    with imitating(chain, sequenced_pool):
        outbox = Outbox(JsonRpc(URL), OutboxFile(None), Federation(CHAIN_ID, CONTRACT), receipt_timeout=0)
        assert (is_mined(1), is_mined(2)) == (False, False)
        assert chain.drop(chain.waiting[0].hash)
        refused.add("0x01010101")
        for _ in range(8):
            is_mined(3)
            chain.mine()
        assert (is_mined(2), is_mined(3)) == (True, True)


def test_logs_beyond_the_head_are_asked_for_again(chain):
    chain.mine(99)
    refusals = []

    def beyond_the_head(method, params):
        if method != "eth_getLogs" or int(params[0]["toBlock"], 16) <= chain.head.header.number:
            return None
        refusals.append(params)
        if len(refusals) == 2:
            chain.mine()
        return INVALID_PARAMS

    with imitating(chain, beyond_the_head):
        ((header, logs),) = Logs(JsonRpc(URL), CONTRACT, 2000).ranges(100, 100)
    assert (header["number"], logs, len(refusals)) == (hex(100), [], 2)


def test_the_same_refusal_of_a_block_that_stays_there_is_an_error(chain):
    refusing = imitating(chain, lambda method, _: INVALID_PARAMS if method == "eth_getLogs" else None)
    with refusing, pytest.raises(RpcError, match="Invalid params"):
        list(Logs(JsonRpc(URL), CONTRACT, 2000).ranges(0, 0))


def test_qbft_needs_two_thirds_of_its_validators_rounded_up():
    assert [sealing_quorum(range(count)).needed for count in range(1, 8)] == [1, 2, 2, 3, 4, 4, 5]
