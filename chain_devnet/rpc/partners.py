"""The methods that a guarded chain answers for its partners, in groups by the reason for them.

A method that is not named here is refused. None of these keeps anything for the caller, as a filter would,
or signs with a key of the chain, and only a signed transaction changes the chain.
"""

from __future__ import annotations

from collections.abc import Mapping

METHODS_BY_REASON: Mapping[str, tuple[str, ...]] = {
    "A node checks that it has reached its federation's chain, at the present host.": (
        "eth_chainId",
        "web3_clientVersion",
    ),
    "A node follows the newest block, and executes each block into its copy.": (
        "eth_blockNumber",
        "eth_getBlockByNumber",
        "debug_getRawBlock",
    ),
    "A node prices and sends a transaction, and waits for its block.": (
        "eth_estimateGas",
        "eth_gasPrice",
        "eth_maxPriorityFeePerGas",
        "eth_getTransactionCount",
        "eth_sendRawTransaction",
        "eth_getTransactionByHash",
        "eth_getTransactionReceipt",
    ),
    "A node asks whether a member needs money for gas, and whether the chain has an account to pay from.": (
        "eth_getBalance",
        "eth_accounts",
    ),
    "Nodes, the indexer and web3.py read the contract's code, state and events.": (
        "eth_getCode",
        "eth_call",
        "eth_getLogs",
    ),
    "Nodes and the indexer look up an event's block and transaction.": (
        "eth_getBlockByHash",
        "eth_getTransactionByBlockHashAndIndex",
    ),
    "An audit's export proves the contract's storage, and each event's transaction and receipt.": (
        "eth_getProof",
        "eth_getBlockReceipts",
        "eth_getRawTransactionByHash",
    ),
}
