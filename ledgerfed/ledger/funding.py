"""Pays accounts on a development chain, from the account that such a chain has unlocked."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Final

from ledgerfed.errors import ConfigurationError, WaitTimeoutError
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS
from ledgerfed.ledger.rpc import JsonRpc, RpcError, quantity
from ledgerfed.protocol.hashing import to_hex

GRANT: Final = 10**19
"""Wei that each account gets, to pay its transactions."""
FUNDING_SECONDS: Final = 60.0


def is_development(rpc: JsonRpc) -> bool:
    """Return whether this is a development chain, whose money is worth nothing."""
    return connected_chain_id(rpc, None) in DEMO_CHAIN_IDS


def grant(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Give each address GRANT wei from the development chain's first unlocked account, one after the other.

    Raises:
        ConfigurationError: the chain has no unlocked account.
    """
    accounts = _unlocked(rpc)
    if not accounts:
        raise ConfigurationError(f"{rpc.shown} has no unlocked account to pay from; use a development chain")
    for address in addresses:
        nonce = rpc.call("eth_getTransactionCount", accounts[0], "pending")
        transfer = {"from": accounts[0], "to": to_hex(address), "value": hex(GRANT), "nonce": nonce}
        rpc.call("eth_sendTransaction", transfer)


def fund_unpaid(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Fund the addresses that need money, if this is a development chain that offers an unlocked account.

    Besu has none, also under a development chain's id. Raises as `fund`.
    """
    if is_development(rpc) and (poor := unpaid(rpc, addresses)) and _unlocked(rpc):
        fund(rpc, poor)


def _unlocked(rpc: JsonRpc) -> list[str]:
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
    found = rpc.batch([("eth_getBalance", (to_hex(address), "latest")) for address in addresses])
    return list(map(quantity, found))


def fund(rpc: JsonRpc, addresses: Sequence[bytes]) -> None:
    """Give each address money of a development chain, and wait until it has it.

    Raises:
        ConfigurationError: the chain is no development chain.
        WaitTimeoutError: no block comes.
    """
    found = connected_chain_id(rpc, None)
    if found not in DEMO_CHAIN_IDS:
        raise ConfigurationError(
            f"chain {found} is no development chain (chain ids {' and '.join(map(str, DEMO_CHAIN_IDS))}), "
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
