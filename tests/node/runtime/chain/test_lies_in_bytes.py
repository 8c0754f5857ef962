"""Whatever bytes a host hands out, a member gets an error that it can wait out."""

import subprocess
import sys
from contextlib import closing

import pytest
import rlp
from support.faults.lying_branches import Branch
from support.faults.lying_members import key
from support.harness.waiting import PATIENCE

from chain_devnet.backend import Call
from chain_devnet.chain import LAST_SECOND, Chain
from chain_devnet.errors import InvalidBlockError
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.state import StateEdit
from chain_devnet.store import ChainStore
from chain_devnet.transaction import decode_transaction
from ledgerfed.ledger.fees import Fees
from ledgerfed.ledger.rpc import reverted
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import sign
from ledgerfed.node.runtime.chain.embedded import EARLIER_ID, genesis_of

pytestmark = [pytest.mark.integration, pytest.mark.threat("C9")]
READ_DEEP_JSON = """
import json
import ledgerfed.node.runtime.chain.executed_copy
from ledgerfed.ledger.libraries import imported

imported("web3")
try:
    json.loads(1_000_000 * "[")
except RecursionError:
    print("refused")
"""


@pytest.fixture
def branch():
    with closing(Branch()) as empty:
        yield empty


@pytest.mark.ci
def test_deeply_nested_json_does_not_kill_a_process_that_executes_blocks():
    command = [sys.executable, "-c", READ_DEEP_JSON]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert (ended.returncode, ended.stdout) == (0, "refused\n")


@pytest.mark.ci
def test_the_deepest_calls_of_the_evm_fit_the_recursion_limit(branch):
    calls_itself = bytes.fromhex("5f5fa05f5f5f5f5f305af100")  # LOG0, CALL, STOP
    branch.edit(key(1).address, StateEdit(code=calls_itself))
    view = branch.pending_view()
    call = Call(sender=key(0).address, to=key(1).address, gas=1 << 50)
    assert len(branch.backend.call(view.nodes, view.state_root, view.environment, call).logs) == 1025


def test_a_header_with_any_field_of_any_size_is_an_invalid_block(branch):
    branch.mine()
    header, *rest = rlp.decode(branch.raw_block(1))
    branch.cut(0)
    for position in range(len(header)):
        for field in (b"\7", 9 * b"\xff", 257 * b"\xff", 2000 * b"\xff", [[]]):
            changed = [*header[:position], field, *header[position + 1 :]]
            with pytest.raises(InvalidBlockError):
                branch.extend([rlp.encode([changed, *rest])])


def test_a_refusal_with_deeply_nested_data_is_a_refusal_without_a_reason():
    nested = "0x"
    for _ in range(sys.getrecursionlimit()):
        nested = {"data": nested}
    refusal = RpcError("eth_estimateGas", 3, "execution reverted", nested)
    assert "seal was refused without a reason" in str(reverted(refusal, "seal"))


def test_a_chain_with_paid_gas_goes_on_after_a_block_of_the_last_second():
    """Each later block must be a second later, also those of an honest host after a move."""

    def chain():
        return closing(Chain(genesis_of(EARLIER_ID), ChainStore(None), PyEvmBackend(), clock=lambda: 0))

    with chain() as former_host, chain() as new_host, chain() as member:
        former_host.set_next_timestamp(LAST_SECOND)
        former_host.mine()
        new_host.extend([former_host.raw_block(1)])
        new_host.mine(2)
        member.extend([*map(new_host.raw_block, (1, 2, 3))])
        assert member.head == new_host.head

        new_host.increase_time(2 * LAST_SECOND)
        new_host.mine()
        with pytest.raises(InvalidBlockError, match="which cannot be"):
            member.extend([new_host.raw_block(4)])


def test_a_block_with_a_transaction_for_another_chain_is_invalid(branch):
    """A member's key also signs elsewhere, as for anchors."""
    elsewhere = decode_transaction(sign(key(1), 1, 0, 21_000, key(2).address, b"", Fees(0, 0)))
    with closing(branch.fork()) as forged:
        forged._mine_waiting([elsewhere])
        assert forged.transactions_after(0) == [elsewhere.raw]
        with pytest.raises(InvalidBlockError, match="signed for chain 1"):
            branch.extend([forged.raw_block(1)])
