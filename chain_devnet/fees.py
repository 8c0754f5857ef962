"""EIP-1559: the base fee of a block follows from its parent."""

from __future__ import annotations

from chain_devnet.block import Header

INITIAL_BASE_FEE = 1_000_000_000
SUGGESTED_TIP = 1_000_000_000
ELASTICITY = 2
MAX_CHANGE_DENOMINATOR = 8


def suggested_tip(parent: Header) -> int:
    """The tip per gas, in wei, to offer for the child of `parent`."""
    return SUGGESTED_TIP if parent.base_fee else 0


def next_base_fee(parent: Header) -> int:
    """Base fee per gas, in wei, that the child of `parent` must carry (EIP-1559).

    EIP-1559 never lowers it to zero. Zero marks a chain whose gas is free, and stays.
    """
    target = parent.gas_limit // ELASTICITY
    if parent.gas_used == target or not parent.base_fee:
        return parent.base_fee
    if parent.gas_used > target:
        rise = parent.base_fee * (parent.gas_used - target) // target // MAX_CHANGE_DENOMINATOR
        return parent.base_fee + max(rise, 1)
    fall = parent.base_fee * (target - parent.gas_used) // target // MAX_CHANGE_DENOMINATOR
    return parent.base_fee - fall
