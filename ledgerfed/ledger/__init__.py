"""Adapter to the chain: the contract, keys, transactions that are sent exactly once, and events."""

from ledgerfed.released import keep_released

keep_released(__name__)
