"""The members and committee of an epoch, and the changes to them that the contract accepts.

An *epoch* is a run of rounds with the same members, committee and configuration.

Rules of a change (contracts/registry.vy), for the present registry:
- an index in use gets a new key or is vacated, or the next free index is given to a new member; a vacated
  index is never used again;
- nobody is registered twice, and the zero address never;
- all members fit the Merkle trees, the committee is not empty and all its members are registered;
- `min_updates` is not larger than the number of members.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.configuration_checks import MAX_COMMITTEE
from ledgerfed.protocol.quorum import Threshold, at_least, quorum_among

MAX_MEMBERS = 1024


@dataclass(frozen=True, slots=True)
class Epoch:
    """An epoch: the hash of its configuration, the settings that the contract enforces, and the members.

    `committee` are registry indices by seat, `members` addresses by registry index, VACANT where a node has
    left. It began in `block` with `round` and `transcript`, through `change`; epoch 0 has none.
    `signers` are the quorum of the previous committee that announced the change; empty if the owner did.
    """

    number: int
    config_hash: bytes
    committee: tuple[int, ...]
    min_updates: int
    members: tuple[bytes, ...]
    round: int
    block: int
    transcript: bytes
    change: Change | None = None
    signers: tuple[int, ...] = ()

    @property
    def quorum(self) -> int:
        """The number of committee members that must sign an outcome."""
        return quorum_among(len(self.committee))

    @property
    def holders(self) -> tuple[bytes, ...]:
        """The addresses of the committee, by seat."""
        return tuple(self.members[index] for index in self.committee)

    @property
    def present(self) -> tuple[int, ...]:
        """The registry indices of the members that have not left."""
        return tuple(index for index, address in enumerate(self.members) if address != VACANT)

    @property
    def enough_updates(self) -> Threshold[int]:
        """The threshold of members whose updates a round needs."""
        return at_least(self.min_updates, self.present)

    def index_of(self, address: bytes) -> int | None:
        """Return the registry index of a committee member's address; None for anybody else."""
        return next((index for index in self.committee if self.members[index] == address), None)


def enrolments(change: Change, members: Sequence[bytes]) -> tuple[tuple[str, int, bytes], ...]:
    """Return the events (name, index, address) that the contract emits for a change, in their order."""
    found = []
    for index, address in zip(change.indices, change.addresses, strict=True):
        if index < len(members):
            found.append(("MemberLeft", index, members[index]))
        if address != VACANT:
            found.append(("MemberRegistered", index, address))
    return tuple(found)


def require_applicable(change: Change, members: Sequence[bytes], capacity: int) -> None:
    """Check the rules above; VerificationError: the contract refuses the change."""
    given_out = len(members)
    for index, address in zip(change.indices, change.addresses, strict=True):
        given_out = _require_entry(members, given_out, index, address)
    if given_out > min(capacity, MAX_MEMBERS):
        raise VerificationError(f"{given_out} members do not fit trees of {capacity} leaves")
    new = [address for address in change.addresses if address != VACANT]
    if len(set(new)) != len(new):
        raise VerificationError("an address is registered twice")
    after = change.apply(members)
    present = [address for address in after if address != VACANT]
    if len(change.committee) not in range(1, MAX_COMMITTEE + 1):
        raise VerificationError(f"a committee of {len(change.committee)}")
    for index in change.committee:
        if index >= len(after) or after[index] == VACANT:
            raise VerificationError(f"committee member {index} is not there")
    if change.min_updates > len(present):
        raise VerificationError(f"{change.min_updates} updates are demanded of {len(present)} members")


def _require_entry(members: Sequence[bytes], given_out: int, index: int, address: bytes) -> int:
    """Return the number of indices in use after an entry of a change."""
    if index > given_out:
        raise VerificationError(f"index {index} is given out before {given_out}")
    if index == given_out and address == VACANT:
        raise VerificationError(f"nobody joins at index {index}")
    if index < len(members) and members[index] == VACANT:
        raise VerificationError(f"the node at index {index} has left")
    # Also a key that the same change removes from another index: the contract checks the registry as it was.
    if address != VACANT and address in members:
        raise VerificationError(f"0x{address.hex()} is registered twice")
    return max(given_out, index + 1)
