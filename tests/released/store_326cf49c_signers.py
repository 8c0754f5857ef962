"""Makes stored/326cf49c/signers-chain.tar.xz with that commit's own program: a chain of three signers.

    PYTHONPATH=tests python -m released.store_326cf49c_signers

The archive has the first signer's directory, `chain`, and what the release answered about it, in
`answers.json`. The chain has a contract with a log, blocks in and out of turn, and a transaction that waits
behind a gap of nonces. All keys are those of the public dev accounts.
"""

from __future__ import annotations

import json
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from eth_account import Account
from released.archives import STORED
from released.clinics import released
from released.storing import pack
from support.harness.node_processes import Running
from support.harness.ports import reserved_port
from support.harness.waiting import until

from chain_devnet import CHAIN_ID, dev_accounts
from ledgerfed.ledger.rpc import JsonRpc

RELEASE = "326cf49c"
PERIOD = 2
SIGNERS, SENDER = dev_accounts()[:3], dev_accounts()[10]
# Stores its argument in slot 0 and logs it under topic 7.
RUNTIME = bytes.fromhex("5f35805f555f52600760205fa100")
CREATION = b"\x6d" + RUNTIME + bytes.fromhex("5f52600e6012f3")


def start(stack: ExitStack, environment: dict[str, str], *options: object) -> tuple[Running, JsonRpc]:
    command = [sys.executable, "-P", "-m", "chain_devnet", "--json", "--period", PERIOD, *options]
    for signer in SIGNERS:
        command += ["--signer", signer.checksum_address]
    running = stack.enter_context(Running(*map(str, command), **environment))
    return running, JsonRpc(running.expect(lambda said: "url" in said)["url"])


def send(rpc: JsonRpc, nonce: int, data: bytes, to: str = "") -> str:
    fees = {"gas": 200_000, "maxFeePerGas": 10**11, "maxPriorityFeePerGas": 10**9}
    fields = {"chainId": CHAIN_ID, "nonce": nonce, "data": data, "to": bytes.fromhex(to[2:]), **fees}
    raw = Account.sign_transaction(fields, SENDER.key).raw_transaction
    return rpc.call("eth_sendRawTransaction", raw.to_0x_hex())


def mined(rpc: JsonRpc, tx_hash: str) -> dict[str, Any]:
    return until(lambda: rpc.call("eth_getTransactionReceipt", tx_hash))


def play(environment: dict[str, str], kept: Path, scratch: Path) -> str:
    """Let three signers seal, and then two; return the contract's address."""
    ports = [reserved_port() for _ in SIGNERS]
    directories = [kept, scratch / "second", scratch / "third"]
    with ExitStack() as stack:
        nodes = []
        for signer, port, directory in zip(SIGNERS, ports, directories, strict=True):
            key_file = scratch / f"{port}.key"
            key_file.write_text(signer.key.hex())
            peers = [f"--peer=http://127.0.0.1:{other}" for other in ports if other != port]
            options = ["--dir", directory, "--port", port, "--key-file", key_file, *peers]
            nodes.append(start(stack, environment, *options))
        (first, rpc), _, (third, _) = nodes
        contract = mined(rpc, send(rpc, 0, CREATION))["contractAddress"]
        assert third.end() == 0
        number = int(mined(rpc, send(rpc, 1, (42).to_bytes(32), contract))["blockNumber"], 16)
        send(rpc, 3, (44).to_bytes(32), contract)
        until(lambda: int(rpc.call("eth_blockNumber"), 16) >= number + 4)
        assert first.end() == 0
    return contract


def ask(environment: dict[str, str], kept: Path, contract: str) -> dict[str, Any]:
    """Return the release's answers, from a node that has no key and so makes no block."""
    with ExitStack() as stack:
        running, rpc = start(stack, environment, "--dir", kept, "--port", 0)
        head = rpc.call("eth_blockNumber")
        calls: list[tuple[str, list[object]]] = [
            ("eth_getLogs", [{"fromBlock": "0x0", "toBlock": head}]),
            ("eth_getProof", [contract, ["0x0"], head]),
            ("txpool_status", []),
        ]
        for number in map(hex, range(int(head, 16) + 1)):
            calls.append(("eth_getBlockByNumber", [number, True]))
            calls.append(("eth_getBlockReceipts", [number]))
            calls.append(("debug_getRawBlock", [number]))
        answers = [[method, params, rpc.call(method, *params)] for method, params in calls]
        assert running.end() == 0
    return {"head": int(head, 16), "contract": contract, "answers": answers}


def main() -> None:
    with tempfile.TemporaryDirectory() as place:
        scratch = Path(place)
        environment = released(RELEASE, scratch / "program").environment
        folder = scratch / "packed" / "signers-chain"
        contract = play(environment, folder / "chain", scratch)
        (folder / "answers.json").write_text(json.dumps(ask(environment, folder / "chain", contract)))
        pack(folder.parent, STORED / RELEASE / "signers-chain.tar.xz")


if __name__ == "__main__":
    main()
