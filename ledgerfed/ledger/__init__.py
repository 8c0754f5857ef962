"""Adapter to the chain: the contract, keys, transactions that are sent exactly once, and events."""

from ledgerfed import _keep_released

_keep_released(__name__)
