"""A remembered call gives what running it again would, whatever has happened to the chain since."""

import random

import pytest
from web3 import Web3

from chain_devnet.pyevm import PyEvmBackend

CONTRACT = Web3.to_checksum_address("0x" + "ab" * 20)
# Returns slot 0, the timestamp, the parent's hash and the first word of its input.
CODE = "0x5f545f524260205260014303406040525f3560605260805ff3"
NO_OVERRIDES = {}  # a call that has the parameter always runs


def ask(web3, method, *params):
    return web3.provider.make_request(method, list(params))["result"]


@pytest.mark.parametrize("seed", range(2))
def test_edits_blocks_and_reverts_leave_no_stale_output(web3, seed):
    rng = random.Random(seed)
    ask(web3, "anvil_setCode", CONTRACT, CODE)
    snapshot = ask(web3, "evm_snapshot")
    outputs = set()
    for _ in range(40):
        event = rng.choice(["edit", "mine", "revert"])
        if event == "edit":
            ask(web3, "anvil_setStorageAt", CONTRACT, "0x0", f"{rng.randrange(3):#066x}")
        elif event == "mine":
            ask(web3, "evm_increaseTime", rng.randrange(1, 1000))
            ask(web3, "evm_mine")
        else:
            ask(web3, "evm_revert", snapshot)
            snapshot = ask(web3, "evm_snapshot")
        call = {"to": CONTRACT, "data": rng.choice(["0x01", "0x02"])}
        output = ask(web3, "eth_call", call, "latest")
        assert output == ask(web3, "eth_call", call, "latest", NO_OVERRIDES)
        outputs.add(output)
    assert len(outputs) > 10


def test_a_repeated_call_runs_once(web3, monkeypatch):
    runs, run = [], PyEvmBackend.call
    monkeypatch.setattr(PyEvmBackend, "call", lambda *arguments: runs.append(1) or run(*arguments))
    ask(web3, "anvil_setCode", CONTRACT, CODE)
    assert len({ask(web3, "eth_call", {"to": CONTRACT}, "latest") for _ in range(3)}) == 1
    assert len(runs) == 1
