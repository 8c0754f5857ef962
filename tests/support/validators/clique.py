"""The validator that stands in for Besu: a patched EthereumJS client, which seals by Clique (EIP-225).

It has the key, the peers, the chain id and the block time that `chain key` and `chain init` wrote for Besu.
Unlike there, blocks can be replaced, gas is paid, and no allowlist holds.
"""

from __future__ import annotations

import json
import os
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ledgerfed.membership.besu import GAS_LIMIT, GENESIS, KEY, P2P_PORT, Validator

HERE = Path(__file__).parent
FORKS = "homestead eip150 eip155 eip158 byzantium constantinople petersburg istanbul berlin london"
BALANCE = 10**24
VANITY_BYTES, SEAL_BYTES = 32, 65


def genesis(lines: Sequence[str], chain_id: int, block_seconds: int) -> dict[str, Any]:
    """Return the genesis for the lines of `chain key`. Every account has money, with a validator or not."""
    signers = sorted(Validator.from_text(line).address for line in lines if "enode://" in line)
    forks = {f"{fork}Block": 0 for fork in FORKS.split()}
    return {
        "config": {"chainId": chain_id, "clique": {"period": block_seconds, "epoch": 30_000}, **forks},
        "nonce": "0x0",
        "timestamp": "0x614b3731",
        "gasLimit": hex(GAS_LIMIT),
        "difficulty": "0x1",
        "mixHash": f"0x{bytes(32).hex()}",
        "coinbase": f"0x{bytes(20).hex()}",
        "baseFeePerGas": 7,
        "extraData": f"0x{(bytes(VANITY_BYTES) + b''.join(signers) + bytes(SEAL_BYTES)).hex()}",
        "alloc": {line.partition(":")[0]: {"balance": hex(BALANCE)} for line in lines},
    }


def clique_command(chain: Path, data: Path, lines: Sequence[str]) -> list[str]:
    """Prepare the folder `data` from Besu's folder `chain`; return the command that is to run in `data`."""
    assert (HERE / "node_modules").exists(), (
        f"the client is missing; `make test-faults` installs it in {HERE}"
    )
    config = json.loads((chain / GENESIS).read_text())["config"]
    document = genesis(lines, config["chainId"], config["qbft"]["blockperiodseconds"])
    (data / "clique.json").write_text(json.dumps(document))
    (data / "clique.key").write_text((chain / KEY).read_text().strip().removeprefix("0x"))
    shutil.copy(chain / "static-nodes.json", data)
    return [
        # Four of these share the cores with five nodes: no helper threads, and fewer collections.
        *(_node(), "--v8-pool-size=1", "--single-threaded-gc", "--min-semi-space-size=32"),
        *(str(HERE / "validator.mjs"), "--gethGenesis=clique.json", "--dataDir=."),
        *("--mine", "--unlock=clique.key", f"--port={P2P_PORT}", "--discDns=false", "--discV4=false"),
        *("--rpc", "--rpcAddr=127.0.0.1", "--rpcPort=8545", "--saveReceipts"),
        *("--logFile=false", "--logLevel=warn"),
    ]


def _node() -> str:
    node = shutil.which("node", path=f"{Path(sys.prefix, 'programs', 'bin')}{os.pathsep}{os.environ['PATH']}")
    assert node, "Node.js is missing; `make test-faults` installs it"
    return node
