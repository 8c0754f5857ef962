"""Gives members money for their transactions on a development chain, where money is worth nothing.

Such a chain has *unlocked* accounts: it holds their keys, and signs for whoever asks. The first one pays.
Amounts are in wei, of which 10^18 make one ether. On any other chain, members must be paid by hand.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Final

from ledgerfed.errors import ConfigurationError, WaitTimeoutError
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS
from ledgerfed.ledger.rpc import JsonRpc, quantity
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import to_hex

GRANT: Final = 10**19
"""What each account gets to pay its transactions: 10 ether."""
FUNDING_SECONDS: Final = 60.0
"""So long `fund` waits for the transfers to be mined."""


def is_development(rpc: JsonRpc) -> bool:
    """Return whether this is a development chain, whose money is worth nothing."""
    return connected_chain_id(rpc, None) in DEMO_CHAIN_IDS


def grant(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Send each address GRANT wei from the first unlocked account, without waiting until that is mined.

    Raises:
        ConfigurationError: the chain has no unlocked account.
    """
    accounts = _list_unlocked_accounts(rpc)
    if not accounts:
        raise ConfigurationError(f"{rpc.shown} has no unlocked account to pay from; use a development chain")
    payer = accounts[0]
    for address in addresses:
        nonce = rpc.call("eth_getTransactionCount", payer, "pending")
        transfer = {"from": payer, "to": to_hex(address), "value": hex(GRANT), "nonce": nonce}
        rpc.call("eth_sendTransaction", transfer)


def fund_unpaid(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Fund the addresses that need money, if this is a development chain that offers an unlocked account.

    The client Besu offers none, even under a development chain's id. Raises as `fund`.
    """
    if not is_development(rpc):
        return
    unpaid_addresses = unpaid(rpc, addresses)
    if unpaid_addresses and _list_unlocked_accounts(rpc):
        fund(rpc, unpaid_addresses)


def _list_unlocked_accounts(rpc: JsonRpc) -> list[str]:
    """Return the addresses for which the endpoint signs; none if it lacks the method."""
    try:
        return list(rpc.call("eth_accounts") or ())
    except RpcError as error:
        if error.unavailable:
            return []
        raise


def unpaid(rpc: JsonRpc, addresses: Sequence[bytes]) -> list[bytes]:
    """Return the addresses without money; none if gas is free."""
    if not quantity(rpc.call("eth_gasPrice")):
        return []
    return [address for address, wei in zip(addresses, balances(rpc, addresses), strict=True) if not wei]


def balances(rpc: JsonRpc, addresses: Sequence[bytes]) -> list[int]:
    """Return what each address owns, in wei."""
    answers = rpc.batch([("eth_getBalance", (to_hex(address), "latest")) for address in addresses])
    return list(map(quantity, answers))


def fund(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Give each address money of a development chain, and wait until it has it.

    Raises:
        ConfigurationError: the chain is no development chain.
        WaitTimeoutError: no block comes.
    """
    chain_id = connected_chain_id(rpc, None)
    if chain_id not in DEMO_CHAIN_IDS:
        raise ConfigurationError(
            f"chain {chain_id} is no development chain (chain ids {' and '.join(map(str, DEMO_CHAIN_IDS))}), "
            "where accounts can be filled for nothing; pay the members yourself"
        )
    grant(rpc, addresses)
    deadline = time.monotonic() + FUNDING_SECONDS
    while not all(balances(rpc, addresses)):
        if time.monotonic() >= deadline:
            raise WaitTimeoutError(
                f"the members were not paid within {FUNDING_SECONDS:g} s; does the chain mine?"
            )
        time.sleep(0.1)
