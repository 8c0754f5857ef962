"""Chooses a transaction's fees, and the higher ones that replace it.

A transaction pays a price for each unit of *gas*, the measure of its work. Under EIP-1559 each block sets a
*base fee*, and the sender adds a *tip*. A chain without a base fee takes one gas price (EIP-155
transactions), and one whose gas is free takes zero.

A transaction that waits too long is replaced by one that offers more. Ethereum nodes accept that when every
fee is at least a tenth higher (the default of geth and Besu), so an eighth is enough.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.ledger.rpc import JsonRpc, quantity
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import to_hex

DEFAULT_TIP = 10**9
"""One gwei: the highest tip that is offered where the endpoint suggests none."""
DYNAMIC_FEE = 2
"""The type of an EIP-1559 transaction."""


@dataclass(frozen=True, slots=True)
class Fees:
    """A transaction's fees, in wei per gas.

    Attributes:
        most: the highest total price; where the chain has no base fee, the gas price.
        tip: the part for the block's producer; None where the chain has no base fee.
    """

    most: int
    tip: int | None = None

    def fields(self) -> dict[str, int]:
        """Return the fees as fields of a transaction."""
        if self.tip is None:
            return {"gasPrice": self.most}
        return {"type": DYNAMIC_FEE, "maxFeePerGas": self.most, "maxPriorityFeePerGas": self.tip}


def present_fees(rpc: JsonRpc, sender: bytes) -> Fees:
    """Return fees for a transaction now: twice the base fee and a tip, or the chain's gas price.

    A sender without money offers nothing where the base fee is zero, though nodes suggest a tip there too.
    """
    base_fee = rpc.call("eth_getBlockByNumber", "latest", False).get("baseFeePerGas")
    if base_fee is None:
        return Fees(quantity(rpc.call("eth_gasPrice")))
    if quantity(base_fee) == 0 and quantity(rpc.call("eth_getBalance", to_hex(sender), "latest")) == 0:
        return Fees(0, 0)
    tip = _ask_for_tip(rpc)
    return Fees(2 * quantity(base_fee) + tip, tip)  # room for the base fee to rise while it waits


def raised(old: Fees, present: Fees) -> Fees:
    """Return fees that replace a transaction with `old` fees, and are no lower than the present ones.

    Zero stays zero: on a chain where gas is free, no transaction waits for a higher fee.
    """
    most = max(_add_an_eighth(old.most), present.most if old.most else 0)
    if old.tip is None:
        return Fees(most)
    return Fees(most, min(max(_add_an_eighth(old.tip), present.tip or 0), most))


def _ask_for_tip(rpc: JsonRpc) -> int:
    """Return the tip that the endpoint suggests, or else its gas price up to DEFAULT_TIP."""
    try:
        return quantity(rpc.call("eth_maxPriorityFeePerGas"))
    except RpcError:
        pass  # the method is no part of the standard
    try:
        return min(DEFAULT_TIP, quantity(rpc.call("eth_gasPrice")))
    except RpcError:
        return DEFAULT_TIP


def _add_an_eighth(fee: int) -> int:
    """Return the fee and an eighth of it, rounded up."""
    return fee + -(-fee // 8)
