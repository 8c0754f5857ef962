"""Encodes calls of the federation's contract, RoundLedger, and decodes their results (Solidity ABI).

A call's bytes, its *calldata*, are the function's 4-byte selector and then the encoded arguments. Names and
types come from the ABI of the compiled contract that ships with ledgerfed, one for each released version.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.abi import decode, encode
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.logs import abi_type
from ledgerfed.protocol.versions import CONTRACTS, NEWEST_CONTRACT, Contract


class TransactionKind(StrEnum):
    """What a transaction does; all values but the first two are names of the contract's functions.

    DEPLOY creates a contract, and ANCHOR copies a round's certificate to a second chain. A round takes SEAL
    (or SEAL_LEAVES), which fixes the members' commitments to their updates; SCORES, which fixes the
    validators' commitments to their scores; and CERTIFY, with the outcome. FORCE adds a commitment that the
    seal left out, and ABORT ends an overdue round. The CHALLENGE calls prove a member's fault. The rest
    announce or open an epoch with other members or rules, or change the federation's owner.
    """

    DEPLOY = "deploy"
    ANCHOR = "anchor"
    SEAL = "seal"
    FORCE = "force"
    SCORES = "scores"
    CERTIFY = "certify"
    ABORT = "abort"
    SEAL_LEAVES = "seal_leaves"
    CHALLENGE_STATEMENTS = "challenge_statements"
    CHALLENGE_CERTIFICATES = "challenge_certificates"
    CHALLENGE_RECEIPT = "challenge_receipt"
    CHALLENGE_DOUBLED = "challenge_doubled"
    CHALLENGE_MEDIAN = "challenge_median"
    PROPOSE = "propose"
    OPEN_EPOCH = "open_epoch"
    PROPOSE_OWNER = "propose_owner"
    ACCEPT_OWNERSHIP = "accept_ownership"
    PROPOSE_BY_QUORUM = "propose_by_quorum"
    REPLACE_OWNER = "replace_owner"


@dataclass(frozen=True, slots=True)
class Function:
    """A function of the contract.

    Attributes:
        name: its name in the contract.
        selector: the first 4 bytes of the keccak-256 of its name and argument types.
        inputs: the ABI types of its arguments, such as `bytes32`.
        outputs: the ABI types of its results.
    """

    name: str
    selector: bytes
    inputs: tuple[str, ...]
    outputs: tuple[str, ...]

    def encode(self, *arguments: object) -> bytes:
        """Return the calldata; InvalidValueError: an argument does not fit its type."""
        return self.selector + encode_arguments(self.name, self.inputs, arguments)

    def decode(self, output: bytes) -> Any:
        """Return the one value that the function returns; a struct is a tuple."""
        (value,) = decode(self.outputs, output)
        return value


@cache
def functions(contract: Contract = NEWEST_CONTRACT) -> dict[str, Function]:
    """Return the functions of a released version of the contract, by name."""
    entries = (entry for entry in round_ledger(contract).abi if entry["type"] == "function")
    return {entry["name"]: _read_function(entry) for entry in entries}


def kind_of(calldata: bytes) -> TransactionKind | None:
    """Return the function of any released contract that a transaction calls; None if it is none of them."""
    for contract in reversed(CONTRACTS.values()):
        by_name = functions(contract)
        for kind in TransactionKind:
            if kind in by_name and by_name[kind].selector == calldata[:4]:
                return kind
    return None


@cache
def constructor_types() -> tuple[str, ...]:
    """Return the ABI types of the constructor's arguments."""
    (entry,) = (entry for entry in round_ledger().abi if entry["type"] == "constructor")
    return tuple(abi_type(parameter) for parameter in entry["inputs"])


def encode_arguments(what: str, types: tuple[str, ...], arguments: tuple[object, ...]) -> bytes:
    """Return the ABI encoding of `arguments`; raises InvalidValueError when one does not fit its type."""
    try:
        return encode(types, arguments)
    except InvalidValueError as error:
        raise InvalidValueError(f"{what} cannot be called with these arguments: {error}") from error


def _read_function(entry: dict[str, Any]) -> Function:
    """Return the function that an entry of the ABI's JSON describes."""
    inputs = tuple(abi_type(parameter) for parameter in entry["inputs"])
    outputs = tuple(abi_type(parameter) for parameter in entry["outputs"])
    signature = f"{entry['name']}({','.join(inputs)})"
    return Function(entry["name"], keccak(signature.encode())[:4], inputs, outputs)
