"""The chain inside a node runs no code but that of a released contract, and no transaction stops it."""

from contextlib import closing

import pytest
from support.faults.lying_branches import Branch
from support.faults.lying_members import key
from support.harness.ports import reserved_port
from support.harness.waiting import until

from chain_devnet import pyevm
from ledgerfed.ledger.calls import TransactionKind, functions
from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.fees import Fees
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import next_nonce, receipt_of, sign
from ledgerfed.membership.plain_rules import plain_configuration
from ledgerfed.node.runtime.chain.embedded import EMBEDDED_ID
from ledgerfed.node.runtime.chain.hosting import Hosting
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.protocol.hashing import keccak, to_hex

pytestmark = pytest.mark.integration
CALLS_ITSELF = bytes.fromhex("685f5f5f5f5f305af1005f5260096017f3")
KZG_PRECOMPILE = (10).to_bytes(20)


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    """The URL of a host's chain, and its key."""
    home = tmp_path_factory.mktemp("host")
    signer = own_signer(home)
    hosting = Hosting(home, f"127.0.0.1:{reserved_port()}", number=0, file=None, signer=signer)
    hosting.start()
    yield hosting.own_url, signer
    hosting.stop()


def send(host, to, data, gas=1_000_000, signer=None):
    """Return the receipt of a transaction, once it is mined."""
    rpc, signer = JsonRpc(host[0]), signer or host[1]
    raw = sign(signer, EMBEDDED_ID, next_nonce(rpc, signer.address, "pending"), gas, to, data, Fees(0, 0))
    rpc.call("eth_sendRawTransaction", to_hex(raw))
    return until(lambda: receipt_of(rpc, keccak(raw)))


@pytest.mark.parametrize(("to", "data"), [(None, CALLS_ITSELF), (KZG_PRECOMPILE, bytes(192))])
def test_a_member_cannot_run_other_code(host, to, data):
    with pytest.raises(RpcError, match="takes only ledgerfed's contracts"):
        send(host, to, data)


def test_a_released_contract_a_call_to_it_and_a_cancellation_are_taken(host):
    url, signer = host
    members = (signer.address, *(key(index).address for index in range(3)))
    config = plain_configuration("four", len(members))
    made = deploy(url, signer, config, members, keccak(b"model"), keccak(b"root"), owner=signer.address)
    offer = functions()[TransactionKind.PROPOSE_OWNER].encode(members[1])
    assert send(host, made.federation.contract, offer).succeeded
    assert send(host, signer.address, b"", gas=21_000).succeeded
    with pytest.raises(RpcError, match="only members may"):
        send(host, made.federation.contract, offer, signer=key(5))


def test_a_transaction_that_raises_is_dropped_and_the_others_are_mined(monkeypatch):
    applied = pyevm._applied

    def raising(state, transaction):
        result = applied(state, transaction)  # so the state is changed already
        if transaction.sender == key(1).address:
            raise RecursionError
        return result

    with closing(Branch()) as chain:
        chain.automine = False
        transfers = [sign(key(k), EMBEDDED_ID, 0, 21_000, key(k).address, b"", Fees(0, 0)) for k in range(3)]
        chain.submit_each(transfers)
        with monkeypatch.context() as patch:
            patch.setattr(pyevm, "_applied", raising)
            chain.mine()
        assert (chain.transactions_after(0), chain.waiting) == ([transfers[0], transfers[2]], ())
        with closing(Branch()) as copy:
            copy.extend([chain.raw_block(1)])
            assert copy.head.hash == chain.head.hash
