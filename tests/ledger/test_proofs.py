"""Blocks with other people's transactions are proved from what every endpoint tells."""

from __future__ import annotations

from typing import Any

import pytest
from eth_account import Account
from support.chain.anvil_process import running_anvil
from support.chain.provider_proxy import BESU, provider
from support.transport.rewriting_proxy import Forward, rewritten

from ledgerfed.errors import UnprovableError
from ledgerfed.ledger.proofs import prove_block
from ledgerfed.ledger.rpc import JsonRpc, data
from ledgerfed.protocol.hashing import keccak

pytestmark = pytest.mark.integration


def test_transactions_of_each_type_are_encoded_from_their_block() -> None:
    sender = Account.from_key(keccak(b"sender"))
    fees = {"chainId": 31337, "maxFeePerGas": 10**10, "maxPriorityFeePerGas": 0}
    touched = [{"address": sender.address, "storageKeys": ["0x" + "00" * 32]}]
    allowed = sender.sign_authorization({"chainId": 0, "address": "0x" + "00" * 19 + "09", "nonce": 0})
    kinds = [
        {"gasPrice": 10**10, "chainId": 31337, "data": b"\0"},
        {"gasPrice": 10**10, "chainId": 31337, "to": sender.address, "accessList": touched},
        {**fees, "to": sender.address, "value": 1},
        {**fees, "to": sender.address, "authorizationList": [allowed]},
    ]

    def unknown_type(method: str, params: list[Any], forward: Forward) -> dict[str, Any]:
        told = forward()
        if method == "eth_getBlockByHash" and params[1]:
            told["result"]["transactions"][2]["type"] = "0x7e"
        return told

    with running_anvil("--hardfork", "prague", "--no-mining", "--order", "fifo") as url:
        rpc = JsonRpc(url)
        rpc.call("anvil_setBalance", sender.address, hex(10**20))
        raw = [
            sender.sign_transaction({"nonce": n, "gas": 10**5} | kind).raw_transaction
            for n, kind in enumerate(kinds)
        ]
        sent = [data(rpc.call("eth_sendRawTransaction", one.to_0x_hex())) for one in raw]
        rpc.call("evm_mine")
        block = data(rpc.call("eth_getBlockByNumber", "latest", False)["hash"])
        with provider(url, BESU) as besu:
            proofs = prove_block(JsonRpc(besu.url), block, sent)
            assert all(any(one in node for node in proofs.values()) for one in raw)
            besu.switch(without=("eth_getBlockReceipts",))
            assert prove_block(JsonRpc(besu.url), block, sent) == proofs
            with rewritten(besu.url, unknown_type) as rollup:
                with pytest.raises(UnprovableError, match="does not answer eth_getRawTransactionByHash"):
                    prove_block(JsonRpc(rollup), block, sent)
                besu.switch(raw_transactions=True)
                assert prove_block(JsonRpc(rollup), block, sent) == proofs
