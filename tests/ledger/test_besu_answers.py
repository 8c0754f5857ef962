"""Answers as Besu 26.8.0 words them (`RpcErrorType`, `GetProofResult`), from a proxy; no Besu runs here."""

from contextlib import contextmanager

import pytest
from support.transport.rewriting_proxy import rewritten

from chain_devnet import DevnetServer
from ledgerfed.errors import ChainAwayError, ConfigurationError, ConflictError, UnprovableError
from ledgerfed.ledger.fitness import findings
from ledgerfed.ledger.proofs import prove_storage
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import transmit
from ledgerfed.protocol.federation import Federation

pytestmark = pytest.mark.integration
NO_POOL = "Transaction pool not enabled. (Either txpool explicitly disabled, or node not yet in sync)."
NO_SYNC = "Initial sync is still in progress"


@pytest.fixture(scope="module")
def behind():
    with DevnetServer() as server:
        yield server.url


@contextmanager
def _besu(behind, **answers):
    """Yield a connection that gets these answers by method; a function changes the chain's own result."""

    def rewrite(method, _params, forward):
        told = answers.get(method) or forward()
        return {"result": forward()["result"] | told()} if callable(told) else told

    with rewritten(behind, rewrite) as url:
        yield JsonRpc(url, sleep=lambda _: None)


def _error(code, message):
    return {"error": {"code": code, "message": message}}


def _found(rpc):
    return {one.check: (one.grade, one.detail) for one in findings(rpc, b"\x00")}


@pytest.mark.parametrize(
    ("code", "message", "kind", "remedy"),
    [
        (-32007, "Sender account not authorized to send transactions", ConfigurationError, "init --later"),
        (-32005, "Transaction gas limit exceeds block gas limit", ConfigurationError, "raise the gas limit"),
        (-32005, "Transaction gas limit cap exceeded", ConfigurationError, "fewer members"),
        (-32009, "Gas price below configured minimum gas price", ConfigurationError, "min-gas-price = 0"),
        (-32000, "Transaction fee cap exceeded", ConfigurationError, "rpc-tx-feecap"),
        (-32004, "Upfront cost exceeds account balance", ConfigurationError, "fund the account"),
        (-32602, "need 75, but have 0 (insufficient balance)", ConfigurationError, "fund the account"),
        (-32002, NO_POOL, ChainAwayError, "takes no transactions yet.*try again later"),
        (-32008, NO_SYNC, ChainAwayError, "takes no transactions yet.*try again later"),
        (-32001, "Nonce too low", ConflictError, "another program"),
        (-32000, "Replacement transaction underpriced", ConflictError, "another program"),
        (-32007, "100/second request limit reached", ChainAwayError, "limits requests"),
    ],
)
def test_a_refused_transaction_gets_its_remedy(behind, code, message, kind, remedy):
    with (
        _besu(behind, eth_sendRawTransaction=_error(code, message)) as rpc,
        pytest.raises(kind, match=remedy),
    ):
        transmit(rpc, "the seal", bytes(20), b"\x02\xc0")


@pytest.mark.parametrize(
    ("method", "code", "message", "limited", "passing"),
    [
        ("eth_getLogs", -32005, "Requested range exceeds maximum RPC range limit", False, False),
        ("eth_getLogs", -32005, "Number of requests exceeds max batch size", False, False),
        ("eth_newFilter", -32005, "Maximum number of active filters exceeded", False, False),
        ("eth_getLogs", -32005, "the filter describes more than 10000 logs", False, False),
        ("eth_call", -32005, "limit exceeded", True, True),
        ("eth_sendRawTransaction", -32002, "Invalid signature", False, False),
        ("eth_sendRawTransaction", -32002, NO_POOL, False, True),
        ("eth_estimateGas", -32008, NO_SYNC, False, True),
        ("eth_estimateGas", -32000, "World state unavailable", False, True),
        ("eth_getProof", -32000, "World state unavailable", False, False),
        ("eth_getLogs", 4444, "Pruned history unavailable", False, False),
        ("eth_call", -32000, "Block not found", False, True),
        ("eth_call", -32603, "Timeout expired", False, True),
    ],
)
def test_words_decide_whether_an_error_passes(method, code, message, limited, passing):
    error = RpcError(method, code, message, None)
    assert (error.limited, error.passing) == (limited, passing)


def test_another_endpoint_takes_the_transaction_while_one_catches_up(behind):
    with (
        _besu(behind, eth_sendRawTransaction=_error(-32002, NO_POOL)) as restarted,
        _besu(behind, eth_sendRawTransaction={"result": "0x" + "00" * 32}) as synced,
    ):
        rpc = JsonRpc(f"{restarted.url},{synced.url}", sleep=lambda _: None)
        transmit(rpc, "the seal", bytes(20), b"\x02\xc0")
        assert rpc.shown == synced.shown


def test_a_node_that_catches_up_is_not_taken_for_an_unfit_chain(behind):
    with _besu(behind, eth_estimateGas=_error(-32008, NO_SYNC)) as rpc:
        found = _found(rpc)
    assert found["rules"][0] == found["deployment"][0] == "warning"


def test_a_view_without_a_result_is_a_block_that_the_node_lacks(behind):
    with _besu(behind, eth_call={"result": None}) as rpc, pytest.raises(RpcError) as caught:
        LedgerReader(rpc, Federation(31337, bytes([1]) * 20)).transcript(7)
    assert caught.value.passing


def test_an_absent_account_needs_no_proof_of_storage_but_a_contract_does(behind):
    with _besu(behind, eth_getProof=lambda: {"storageProof": []}) as rpc:
        assert _found(rpc)["proofs"][0] == "ok"
    contract = {"storageProof": [], "codeHash": "0x" + "11" * 32}
    with (
        _besu(behind, eth_getProof=lambda: contract) as rpc,
        pytest.raises(UnprovableError, match="no storage"),
    ):
        prove_storage(rpc, bytes([1]) * 20, 0, 0)


def test_an_answer_of_another_form_is_a_finding(behind):
    with _besu(behind, eth_getProof={"result": {}}, eth_gasPrice={"result": None}) as rpc:
        found = _found(rpc)
    assert (found["proofs"][0], found["deployment"][0]) == ("warning", "failed")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("name", "base_fee", "grade"),
    [
        ("besu/v26.4.0/linux-x86_64/openjdk-java-25", "0x0", "warning"),
        ("besu/north/v26.7.0/linux-x86_64/openjdk-java-25", "0x0", "warning"),
        ("besu/v26.7.0/linux-x86_64/openjdk-java-25", "0x7", "ok"),
        ("besu/v26.7.1/linux-x86_64/openjdk-java-25", "0x0", "ok"),
        ("besu/v26.2.0/linux-x86_64/openjdk-java-25", "0x0", "ok"),
        ("other/v26.5.0", "0x0", "ok"),
        (None, "0x0", "ok"),
    ],
)
def test_a_besu_that_holds_back_accounts_without_money_is_named(behind, name, base_fee, grade):
    version = {"result": name} if name else _error(-32604, "Method not enabled")
    with _besu(
        behind, web3_clientVersion=version, eth_getBlockByNumber=lambda: {"baseFeePerGas": base_fee}
    ) as rpc:
        found = _found(rpc)["client"]
    assert (found[0], "tx-pool-enable-balance-check" in found[1]) == (grade, grade == "warning")
