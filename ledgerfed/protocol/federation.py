"""Identifies a federation in hashes and signatures: one contract on one chain."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import MAX_NUMBER, Account, word


def require_address(name: str, value: bytes) -> bytes:
    """Return `value` if it is a 20-byte address other than zero; InvalidValueError: it is not."""
    if not isinstance(value, bytes) or len(value) != 20:
        raise InvalidValueError(f"{name} must be a 20-byte address, got {value!r}")
    if not any(value):
        raise InvalidValueError(f"{name} is the zero address, which ecrecover returns on failure")
    return value


@dataclass(frozen=True, slots=True)
class Federation(Record):
    """A deployed contract. Hashes and signatures cover it, so that none serves in another federation.

    Attributes:
        chain_id: the number of the Ethereum-compatible chain.
        contract: the contract's address, of 20 bytes.
    """

    chain_id: Annotated[int, 1, MAX_NUMBER]
    contract: Account

    def words(self) -> bytes:
        """Return the chain id and the address, each padded to 32 bytes as the EVM does."""
        return word(self.chain_id) + bytes(12) + self.contract
