"""The compiled contract, shipped with the package so that nobody needs a compiler to deploy or to audit.

Vyper appends the immutables to the runtime code, so a deployed contract is this one if its code is the
committed runtime code followed by exactly that many bytes.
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


@dataclass(frozen=True, slots=True)
class Artifact:
    """The file that `scripts/write_artifact.py` writes; its fields are explained there."""

    abi: tuple[dict[str, Any], ...]
    creation_code: bytes
    runtime_code: bytes
    layout: Mapping[str, Any]
    compiler: Mapping[str, str]
    sources: Mapping[str, str]

    def matches(self, code: bytes) -> bool:
        """Return whether `code`, read from a chain, is this contract with any immutables."""
        immutables = sum(entry["length"] for entry in self.layout["code_layout"].values())
        return len(code) == len(self.runtime_code) + immutables and code.startswith(self.runtime_code)


@cache
def round_ledger(contract: Contract = NEWEST_CONTRACT) -> Artifact:
    """Return the artifact of contracts/RoundLedger.vy that this package was built with, or a released one."""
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
    return next((found for found in reversed(CONTRACTS.values()) if round_ledger(found).matches(code)), None)


@cache
def event_layouts() -> Mapping[bytes, LogLayout]:
    """Return the layouts of the events by the first topic of their logs; releases only add events."""
    return log_layouts(round_ledger().abi)
