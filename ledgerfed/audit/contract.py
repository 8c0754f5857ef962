"""Computes the code that a released contract has on the chain with a given configuration.

Vyper appends the immutables to the runtime code, and every immutable of RoundLedger (depth, windows, leaves
on chain) follows from the configuration and holds for all epochs, so the whole code can be computed and
compared by hash. The artifact is read as package data: an auditor needs neither a compiler nor a chain.
"""

from __future__ import annotations

from dataclasses import astuple
from functools import cache

from ledgerfed.audit.history import FederationHistory
from ledgerfed.ledger.artifact import event_layouts, round_ledger
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.logs import LogLayout
from ledgerfed.protocol.versions import CONTRACTS, NEWEST_CONTRACT, Contract


def contract_code_hash(config: FederationConfig, contract: Contract = NEWEST_CONTRACT) -> bytes:
    """Return the keccak-256 of the code that a RoundLedger deployed with `config` has on the chain."""
    values = {
        "DEPTH": word(config.depth),
        "WINDOWS": b"".join(word(window) for window in astuple(config.windows)),
        "LEAVES_ON_CHAIN": word(config.leaves_on_chain),
    }
    layout = round_ledger(contract).layout["code_layout"]
    ordered = sorted(layout, key=lambda name: int(layout[name]["offset"]))
    return keccak(round_ledger(contract).runtime_code + b"".join(values[name] for name in ordered))


def contract_of(config: FederationConfig, code_hash: bytes) -> Contract:
    """Return the released contract that has this hash of its code; for any other code, the newest."""
    known = (
        found for found in reversed(CONTRACTS.values()) if contract_code_hash(config, found) == code_hash
    )
    return next(known, NEWEST_CONTRACT)


def unread_state(history: FederationHistory) -> FederationState:
    """Return the state before the first event of a history, which is replayed under its own contract."""
    contract = contract_of(FederationConfig.from_bytes(history.config), history.code_hash)
    return FederationState(history.federation, contract=contract)


@cache
def contract_logs() -> dict[str, LogLayout]:
    """Return the log layouts of the contract's events, by event name."""
    return {layout.event.__name__: layout for layout in event_layouts().values()}


def transcript_slot() -> int:
    """Return the storage slot in which the contract keeps its transcript, the same in every release."""
    slot: int = round_ledger().layout["storage_layout"]["history"]["transcript"]["slot"]
    return slot


def contract_source(contract: Contract = NEWEST_CONTRACT) -> str:
    """Return compiler version and source hashes of a packaged contract, for a report."""
    compiler = round_ledger(contract).compiler
    sources = ", ".join(f"{name} {digest}" for name, digest in sorted(round_ledger(contract).sources.items()))
    return f"{compiler['name']} {compiler['version']} of {sources}"
