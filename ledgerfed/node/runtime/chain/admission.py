"""Which transactions the chain inside a node takes: every member executes them, so none runs other code.

It takes from a member:
- the creation of a released contract;
- a call to such a contract;
- a plain transfer, with which an outbox cancels a call. It has no gas left for any code.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from chain_devnet import Chain
from chain_devnet.transaction import Transaction
from ledgerfed.ledger.artifact import contract_with, round_ledger
from ledgerfed.protocol.versions import CONTRACTS

TRANSFER_GAS: Final = 21_000
_ONLY_OURS: Final = (
    "this chain takes only ledgerfed's contracts and calls to them; use `ledgerfed devnet` for others"
)


def refusal(may_send: Callable[[bytes], bool], chain: Chain, sent: Transaction) -> str | None:
    """Return why the chain does not take a transaction; None if it does."""
    if not may_send(sent.sender):
        return f"0x{sent.sender.hex()} may not send on this chain; only members may"
    if sent.authorizations:  # they would give code to an account (EIP-7702)
        return _ONLY_OURS
    if sent.to is None:
        released = (round_ledger(contract).creation_code for contract in CONTRACTS.values())
        is_ours = sent.data.startswith(tuple(released))
    else:
        is_ours = sent.gas == TRANSFER_GAS or contract_with(chain.code_at(sent.to)) is not None
    return None if is_ours else _ONLY_OURS
