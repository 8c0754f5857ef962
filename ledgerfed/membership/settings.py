"""What the founder of a federation decides; the configuration on the chain follows from it.

A partner receives the decisions with its invitation and checks its own table against them before it joins.
"""

from __future__ import annotations

from dataclasses import MISSING, fields, replace
from math import ceil
from typing import Any, Final, Self

from ledgerfed.errors import InvalidValueError, shown_url
from ledgerfed.ledger.endpoint import is_endpoint
from ledgerfed.membership.defaults import WINDOWS
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.network.links import Links
from ledgerfed.protocol.configuration import FederationConfig, Windows
from ledgerfed.protocol.document import Record, field_names, plain, without_unset
from ledgerfed.protocol.hashing import require_range
from ledgerfed.released import keep_released

FEWEST_MEMBERS: Final = 4
"""A committee of four tolerates one faulty member; a smaller one tolerates none."""
MOST_MEMBERS: Final = 1024
"""The contract's limit."""
MOST_FOUNDERS: Final = 200
"""The most that fit into the transaction that founds a federation: 15.2 M gas, where public chains allow
16.7 M (EIP-7825). Others join later, 64 at a time."""
ROOM: Final = 2
"""Levels of the Merkle trees beyond what the founding members need, so that four times as many fit."""
DEEPEST_FORK: Final = 256
"""A member that was left out proves it within the fork's depth, and the EVM knows so many blocks' hashes."""
FEWEST_BLOCKS: Final = 12
"""The shortest window: a transaction may take several blocks."""
LONGEST: Final = {"name": 64, "target": 32_767}
"""In characters; a column's name may fill a cell of Excel."""


class Settings(Record):
    """The decisions that federations of every task have: on members, network and chains."""

    __slots__ = ()
    name: str
    target: str
    members: int
    most: int
    topology: str
    degree: int
    anchor_every: int
    anchor_chain: str
    fork_depth: int
    closed: bool
    leaves_on_chain: bool
    privacy: SecureSettings | None

    def require_terms(self) -> None:
        """Raise InvalidValueError unless these decisions are valid."""
        for what, longest in LONGEST.items():
            value = getattr(self, what)
            if not isinstance(value, str) or not value.strip() or len(value) > longest:
                raise InvalidValueError(f"{what} is a text of 1 to {longest} characters, got {value!r:.200}")
        for what in ("closed", "leaves_on_chain"):
            if not isinstance(getattr(self, what), bool):
                raise InvalidValueError(f"{what} is true or false, got {getattr(self, what)!r}")
        require_range("fork_depth", self.fork_depth, 1, DEEPEST_FORK)
        Links(self.topology, self.degree)
        require_range("anchor_every", self.anchor_every, 0, 1 << 16)
        url = self.anchor_chain
        if not isinstance(url, str) or is_endpoint(url) != bool(self.anchor_every):
            raise InvalidValueError(
                "anchor_chain is the URL of a chain if anchor_every is not 0, else empty; got "
                f"{shown_url(str(url))!r}"
            )
        if not FEWEST_MEMBERS <= self.members <= MOST_FOUNDERS:
            raise InvalidValueError(
                f"a federation is founded with {FEWEST_MEMBERS} to {MOST_FOUNDERS} members, got "
                f"{self.members}; with fewer, nobody can tell which one is faulty, and more can join later"
            )
        require_range("most", self.most, FEWEST_MEMBERS, MOST_MEMBERS)
        if self.privacy is not None:
            self.privacy.require_fit(self.members)

    def in_force(self, config: FederationConfig, members: int) -> Self:
        """Return the decisions with the privacy of a founded federation, which has so many members now."""
        record: Any = self
        found: Self = replace(record, privacy=None)
        if config.privacy is not None:
            members = min(members, MOST_FOUNDERS)
            privacy = SecureSettings.in_force(config, config.privacy, members)
            found = replace(record, privacy=privacy, members=members)
        return found

    def document(self) -> dict[str, Any]:
        """Return the JSON object; earlier releases refuse the key `privacy`, so only secure sums have it."""
        return without_unset(Record.document(self), ("privacy",))

    def applied(self, config: FederationConfig, block_seconds: float) -> FederationConfig:
        """Return a default configuration with these decisions, on a chain with this block time."""
        wanted = max((self.most - 1).bit_length(), config.depth + ROOM)
        return replace(
            config,
            depth=min(wanted, (MOST_MEMBERS - 1).bit_length()),
            windows=windows(block_seconds, self.fork_depth),
            leaves_on_chain=self.leaves_on_chain,
        )

    @classmethod
    def unknown_keys(cls, document: object) -> list[str]:
        """Return the keys of a JSON object that are no decisions; a later release may know them."""
        known = {*field_names(cls), *cls.CONSTANTS}
        return sorted(document.keys() - known) if isinstance(document, dict) else []

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read a JSON object, in which keys with a default may be missing."""
        record: Any = cls
        usual = {field.name: plain(field.default) for field in fields(record) if field.default is not MISSING}
        return cls.completed(usual | document if isinstance(document, dict) else document)


def windows(block_seconds: float, fork_depth: int = WINDOWS.challenge) -> Windows:
    """Return a round's windows in blocks, as many seconds long as those of `terms.WINDOWS`.

    The windows in which a member can object, after the seal and after the certificate, are as long as forks
    are deep: an objection may be on a branch of the chain that is given up.
    """

    def blocks(seconds: int) -> int:
        return max(FEWEST_BLOCKS, ceil(seconds / block_seconds))

    return replace(
        WINDOWS,
        commit=blocks(WINDOWS.commit),
        score=blocks(WINDOWS.score),
        certify=blocks(WINDOWS.certify),
        force=fork_depth,
        challenge=fork_depth,
    )


keep_released(__name__)
