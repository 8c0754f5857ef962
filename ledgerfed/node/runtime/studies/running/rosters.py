"""A note from the chain: with which members each study has sealed rounds, and who is in it now.

A removal is no signed document of the consortium. A site that was removed, took no part, or has erased the
study learns of it only from the study's contract. Rules:
- shares leave only after a seal, so a roster without a sealed round has opened no sum;
- commands read the note, and need no chain. It has only public facts, and the node replaces a damaged one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.document import Document, Record
from ledgerfed.protocol.hashing import Address
from ledgerfed.protocol.replay.events import EpochOpened, LedgerEvent, MemberLeft, MemberRegistered, Sealed

FILE: Final = "rosters.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class Rosters(Record):
    """The `members` of a `contract` in an `epoch`, and all rosters under which a round was `sealed`.

    A roster has addresses by registry index, VACANT where a member has gone.
    """

    contract: Address
    epoch: int
    members: tuple[Address, ...]
    sealed: tuple[tuple[Address, ...], ...] = ()

    @classmethod
    def of(cls, contract: bytes, events: Iterable[LedgerEvent]) -> Rosters:
        """Return what all events of a contract say, in the chain's order."""
        epoch, registry, sealed = 0, dict[int, bytes](), dict[tuple[bytes, ...], None]()
        for event in events:
            if isinstance(event, MemberRegistered):
                registry[event.index] = event.member
            elif isinstance(event, MemberLeft) and registry.get(event.index) == event.member:
                registry[event.index] = VACANT
            elif isinstance(event, EpochOpened):
                epoch = event.epoch
            elif isinstance(event, Sealed):
                sealed[tuple(registry.values())] = None
        return cls(contract=contract, epoch=epoch, members=tuple(registry.values()), sealed=tuple(sealed))


@dataclass(frozen=True, slots=True)
class _Note(Document):
    contracts: tuple[Rosters, ...]


def read_rosters(home: Path) -> dict[bytes, Rosters]:
    """Return what a node has noted, by contract; StoreError: the note is damaged."""
    try:
        return {one.contract: one for one in _Note.from_bytes((home / FILE).read_bytes()).contracts}
    except FileNotFoundError:
        return {}
    except (OSError, InvalidValueError) as error:
        raise StoreError(
            f"{home / FILE} cannot be read: {error}; restart the node, which writes it again from the chain"
        ) from error


def write_rosters(home: Path, rosters: Mapping[bytes, Rosters]) -> None:
    """Replace the note of a node's directory."""
    write_whole(home / FILE, _Note(tuple(rosters.values())).to_bytes())
