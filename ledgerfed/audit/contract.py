"""What an audit knows of the federation's smart contract, RoundLedger: its code, its events and its storage.

The package holds an artifact (`ledger.artifact`) for each released version of the contract. So an auditor
needs neither a compiler nor a chain to tell which version a federation runs.

Vyper appends a contract's immutable values to its runtime code. RoundLedger has three, which follow from the
federation's configuration and never change. So the whole code can be computed, and compared by hash:

- DEPTH, the depth of the Merkle trees, which have a place for each member;
- WINDOWS, how many blocks each phase of a round may last;
- LEAVES_ON_CHAIN, whether the chain gets each member's commitment to its update, or only their Merkle root.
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
    """Return the keccak-256 of the code that this version of the contract has, if deployed with `config`."""
    immutables = {  # each number as one word of 32 bytes
        "DEPTH": word(config.depth),
        "WINDOWS": b"".join(word(window) for window in astuple(config.windows)),
        "LEAVES_ON_CHAIN": word(config.leaves_on_chain),
    }
    artifact = round_ledger(contract)
    layout = artifact.layout["code_layout"]  # where the compiler puts each immutable
    names_in_order = sorted(layout, key=lambda name: int(layout[name]["offset"]))
    return keccak(artifact.runtime_code + b"".join(immutables[name] for name in names_in_order))


def contract_of(config: FederationConfig, code_hash: bytes) -> Contract:
    """Return the released version of the contract whose code has this hash under `config`.

    For any other code it is the newest version. Step 3 of an audit refuses such code, unless the auditor
    names its hash.
    """
    for contract in reversed(CONTRACTS.values()):
        if contract_code_hash(config, contract) == code_hash:
            return contract
    return NEWEST_CONTRACT


def unread_state(history: FederationHistory) -> FederationState:
    """Return the empty state from which a history is replayed, under its version of the contract."""
    contract = contract_of(FederationConfig.from_bytes(history.config), history.code_hash)
    return FederationState(history.federation, contract=contract)


@cache
def contract_logs() -> dict[str, LogLayout]:
    """Return how each of the contract's events is encoded as a log's topics and data, by its name."""
    return {layout.event.__name__: layout for layout in event_layouts().values()}


def transcript_slot() -> int:
    """Return the storage slot of the transcript, the running hash over all changes, in every version."""
    slot: int = round_ledger().layout["storage_layout"]["history"]["transcript"]["slot"]
    return slot


def contract_source(contract: Contract = NEWEST_CONTRACT) -> str:
    """Return compiler version and source hashes of a packaged contract, for a report."""
    artifact = round_ledger(contract)
    sources = ", ".join(f"{name} {digest}" for name, digest in sorted(artifact.sources.items()))
    return f"{artifact.compiler['name']} {artifact.compiler['version']} of {sources}"
