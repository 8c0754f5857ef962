"""Loads the federation's compiled contract, which ships with the package, so that nobody needs a compiler.

An *artifact* is the compiler's output for contracts/RoundLedger.vy, as a JSON file. Running federations keep
the contract with which they were founded, so there is one for each released version (`Contract`).

*Immutables* are the values that a deployment fixes for good, such as the lengths of a round's phases. Vyper
appends them to the runtime code. So a deployed contract is this one if its code is the artifact's runtime
code, followed by exactly as many bytes as the immutables take.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import Any

from ledgerfed.protocol.replay.logs import LogLayout, log_layouts
from ledgerfed.protocol.versions import CONTRACTS, NEWEST_CONTRACT, Contract

ARTIFACT_NAME = "RoundLedger.json"
"""The newest version's file; those of earlier ones have their number in the name."""


@dataclass(frozen=True, slots=True)
class Artifact:
    """One version of the compiled contract, as `scripts/write_artifact.py` writes it.

    Attributes:
        abi: the names and types of its functions and events.
        creation_code: what a deploying transaction runs: the constructor.
        runtime_code: what stays on the chain, without the immutables.
        layout: where its variables are: `storage_layout` has their slots, and `code_layout` the immutables
            with their lengths.
        compiler: the compiler's name, version and settings.
        sources: the keccak-256 of each source file, by its name.
    """

    abi: tuple[dict[str, Any], ...]
    creation_code: bytes
    runtime_code: bytes
    layout: Mapping[str, Any]
    compiler: Mapping[str, str]
    sources: Mapping[str, str]

    def matches(self, code: bytes) -> bool:
        """Return whether `code`, read from a chain, is this contract with any immutables."""
        immutable_bytes = sum(entry["length"] for entry in self.layout["code_layout"].values())
        return len(code) == len(self.runtime_code) + immutable_bytes and code.startswith(self.runtime_code)


@cache
def round_ledger(contract: Contract = NEWEST_CONTRACT) -> Artifact:
    """Return the artifact of a released version of the contract, by default the newest."""
    name = ARTIFACT_NAME if contract == NEWEST_CONTRACT else f"RoundLedger-{contract.version}.json"
    text = resources.files("ledgerfed.ledger").joinpath("artifacts", name).read_text("utf-8")
    document = json.loads(text)
    return Artifact(
        abi=tuple(document["abi"]),
        creation_code=bytes.fromhex(document["creation_bytecode"][2:]),
        runtime_code=bytes.fromhex(document["runtime_bytecode"][2:]),
        layout=document["layout"],
        compiler=document["compiler"],
        sources=document["sources"],
    )


def contract_with(code: bytes) -> Contract | None:
    """Return the released contract whose code this is on a chain; None if it is another program."""
    for contract in reversed(CONTRACTS.values()):  # the newest first
        if round_ledger(contract).matches(code):
            return contract
    return None


@cache
def event_layouts() -> Mapping[bytes, LogLayout]:
    """Return each event's class and field types, by the hash of its signature (the first topic of its logs).

    The newest contract's serve for all versions, since releases only add events.
    """
    return log_layouts(round_ledger().abi)
