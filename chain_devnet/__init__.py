"""A durable one-producer Ethereum chain for development: py-evm behind JSON-RPC over HTTP.

Embed it with `DevnetServer`, or run it with `python -m chain_devnet`.

Importing it sets the environment variable ECC_BACKEND_CLASS, unless that is set already. It lets eth-keys,
which signs and recovers for py-evm and eth-account, use libsecp256k1 (docs/architecture.md).
"""

import os

from chain_devnet.accounts import DevAccount, dev_accounts
from chain_devnet.chain import Chain
from chain_devnet.config import CHAIN_ID, GENESIS_TIME, ChainConfig
from chain_devnet.opening import open_chain
from chain_devnet.server import DevnetServer

os.environ.setdefault("ECC_BACKEND_CLASS", "chain_devnet.secp256k1.Libsecp256k1Backend")

__all__ = [
    "CHAIN_ID",
    "GENESIS_TIME",
    "Chain",
    "ChainConfig",
    "DevAccount",
    "DevnetServer",
    "dev_accounts",
    "open_chain",
]
