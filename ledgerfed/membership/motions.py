"""Motions: the changes of a federation that members vote for (ADR 68).

Rules:
- a motion says what is wanted, not the bytes of a transaction. A node derives these in each epoch and signs
  them anew, so a vote outlasts other changes. Only a whole file holds for one epoch alone;
- the owner's vote is enough, except to give away its own power. Else a quorum of the committee is needed;
- an owner that names the contract as its successor renounces: the committee's nodes then vote for that;
- a key that leaves the registry keeps no power: first the ownership goes to the member's new key, or to the
  contract itself, whose key nobody has;
- a study gains no member and no key.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import ClassVar, Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConflictError, InvalidValueError
from ledgerfed.membership.epochs import change_to, require_holders, with_new_key, with_newcomer, without_place
from ledgerfed.membership.exemptions import exempt_in, new_keys_exemption_in_words, scoring_changes_in_words
from ledgerfed.membership.federation_file import FederationFile, is_name
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.network_sizes import approves_sizes, change_in_words, newcomers_size_in_words
from ledgerfed.membership.owner_limits import needs_quorum
from ledgerfed.protocol.canonical import document_hash
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import MemberIndex, to_hex
from ledgerfed.protocol.replay import FederationState
from ledgerfed.transport import Peer

RENOUNCED: Final = "the owner has asked for it, so the committee's running nodes vote by themselves"


@dataclass(frozen=True, slots=True)
class Admission(Record):
    """Lets an invitee join."""

    CONSTANTS: ClassVar = {"kind": "admission"}
    peer: Peer

    def __post_init__(self) -> None:
        _require_invitee(self.peer)

    def words(self, file: FederationFile) -> str:
        admission = f"admit {self.peer.name} with the key {fingerprint(self.peer.address)}"
        if not approves_sizes(file.config):
            return admission
        return f"{admission} ({newcomers_size_in_words(file, self.peer.name or '', self.peer.stake)})"

    def command(self, _file: FederationFile) -> str:
        return _command("approve", self.peer.name or "")

    def is_over(self, view: FederationState) -> bool:
        return _was_registered(self.peer, view)

    def applied(self, file: FederationFile) -> FederationFile:
        _require_chartered(file, self.peer.address)
        return with_newcomer(file, self.peer)


@dataclass(frozen=True, slots=True)
class NewKey(Record):
    """Gives the member at `index` the key of an invitee; it keeps its name and reputation."""

    CONSTANTS: ClassVar = {"kind": "new key"}
    index: MemberIndex
    peer: Peer

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        _require_invitee(self.peer)

    def words(self, file: FederationFile) -> str:
        replacement = f"replace the key of {_name(file, self.index)} by {fingerprint(self.peer.address)}"
        if self.index not in exempt_in(file.config):
            return replacement
        return f"{replacement} ({new_keys_exemption_in_words(file.config)})"

    def command(self, file: FederationFile) -> str:
        return _command("approve", _name(file, self.index))

    def is_over(self, view: FederationState) -> bool:
        return _is_empty(self.index, view) or _was_registered(self.peer, view)

    def applied(self, file: FederationFile) -> FederationFile:
        _require_chartered(file, self.peer.address)
        return with_new_key(file, self.index, self.peer)


@dataclass(frozen=True, slots=True)
class Removal(Record):
    """Removes the member at `index`."""

    CONSTANTS: ClassVar = {"kind": "removal"}
    index: MemberIndex

    def words(self, file: FederationFile) -> str:
        return f"remove {_name(file, self.index)}"

    def command(self, file: FederationFile) -> str:
        return _command("remove", _name(file, self.index))

    def is_over(self, view: FederationState) -> bool:
        return _is_empty(self.index, view)

    def applied(self, file: FederationFile) -> FederationFile:
        return without_place(file, self.index)


@dataclass(frozen=True, slots=True)
class NewOwner(Record):
    """Makes the member at `index` the owner."""

    CONSTANTS: ClassVar = {"kind": "new owner"}
    index: MemberIndex

    def words(self, file: FederationFile) -> str:
        return f"make {_name(file, self.index)} the owner"

    def command(self, file: FederationFile) -> str:
        return _command("owner replace", _name(file, self.index))

    def is_over(self, view: FederationState) -> bool:
        return _is_empty(self.index, view) or view.members[self.index] == view.owner

    def applied(self, file: FederationFile) -> FederationFile:
        return file


@dataclass(frozen=True, slots=True)
class NoOwner(Record):
    """Makes the contract its own owner, so that only a quorum can change the federation."""

    CONSTANTS: ClassVar = {"kind": "no owner"}

    def words(self, _file: FederationFile) -> str:
        return "end the owner's powers"

    def command(self, _file: FederationFile) -> str:
        return "ledgerfed owner renounce"

    def is_over(self, view: FederationState) -> bool:
        return view.owner == view.federation.contract

    def applied(self, file: FederationFile) -> FederationFile:
        return file


@dataclass(frozen=True, slots=True)
class Amendment(Record):
    """Lets the epoch of a federation file follow the epoch `after`. Later, it would undo other changes."""

    CONSTANTS: ClassVar = {"kind": "amendment"}
    after: int
    file: FederationFile

    def words(self, file: FederationFile) -> str:
        rules, present = to_hex(self.file.config.hash())[:10], ", ".join(self.file.places)
        changes = (*change_in_words(file, self.file), *scoring_changes_in_words(file, self.file))
        details = "".join(f" ({change})" for change in changes)
        return f"begin epoch {self.after + 1} with the rules {rules} and the members {present}{details}"

    def command(self, _file: FederationFile) -> str:
        return "ledgerfed config propose"

    def is_over(self, view: FederationState) -> bool:
        return view.epoch.number != self.after

    def applied(self, file: FederationFile) -> FederationFile:
        if self.file.federation != file.federation:
            raise InvalidValueError("it is for another federation")
        file.config.require_successor(self.file.config)
        require_holders(self.file)
        _require_chartered(file, *self.file.addresses)
        return self.file


Motion = Admission | NewKey | Removal | NewOwner | NoOwner | Amendment
_KINDS: Final[dict[str, type[Motion]]] = {
    kind.CONSTANTS["kind"]: kind for kind in (Admission, NewKey, Removal, NewOwner, NoOwner, Amendment)
}


def read_motion(document: object) -> Motion:
    """Return the motion of a JSON object; InvalidValueError: it is none."""
    kind = document.get("kind") if isinstance(document, dict) else None
    if not isinstance(kind, str) or kind not in _KINDS:
        raise InvalidValueError(f"a motion is one of {list(_KINDS)}, got {kind!r:.100}")
    return _KINDS[kind].from_document(document)


def identity(motion: Motion) -> bytes:
    """Return the hash that equal motions share; where an invitee listens makes no difference."""
    document = motion.document()
    if isinstance(motion, Admission | NewKey):
        name = motion.peer.name if isinstance(motion, Admission) else None
        document["peer"] = [to_hex(motion.peer.address), name]
    if isinstance(motion, Admission) and motion.peer.stake is not None:
        document["size"] = motion.peer.stake.size
    if isinstance(motion, Amendment):
        document["file"] = [*map(to_hex, (motion.file.config.hash(), *motion.file.addresses))]
    return document_hash(document)


def label(motion: Motion) -> str:
    """Return the eight digits by which people name a motion."""
    return identity(motion).hex()[:8]


def is_up_to_owner(motion: Motion, file: FederationFile, owner: bytes) -> bool:
    """Return whether the owner's vote is enough.

    The motion takes neither its power nor its key's place, changes no agreed size, exemption or scoring loss,
    and cannot help it to read hidden updates.
    """
    with suppress(ConflictError, InvalidValueError):  # one that cannot be carried out has a remark
        if needs_quorum(file, motion.applied(file)):
            return False
    if isinstance(motion, Removal | NewKey):
        return file.addresses[motion.index : motion.index + 1] != (owner,)
    return not isinstance(motion, NewOwner | NoOwner)


def has_renounced(view: FederationState) -> bool:
    """Return whether the owner has asked for the end of its powers, which only a quorum can carry out."""
    return view.successor == view.federation.contract


def next_step(motion: Motion, file: FederationFile, owner: bytes, successor: bytes) -> Change | bytes:
    """Return what a quorum signs next for a motion: the next epoch's change, or the next owner's address.

    `file` is that of the epoch in force, and `successor` whom the owner has named.
    Raises:
        ConflictError, InvalidValueError: the motion cannot be carried out as things are.
    """
    if isinstance(motion, NewOwner):
        return file.addresses[motion.index]
    if isinstance(motion, NoOwner):
        return file.federation.contract
    after = motion.applied(file)
    change, leaving = change_to(file.addresses, after), {*file.addresses} - {*after.addresses, VACANT}
    if owner in leaving:
        heir = after.addresses[file.addresses.index(owner)]
        return file.federation.contract if heir == VACANT else heir
    return owner if successor in leaving else change  # a replacement of the owner also voids its offer


def _require_invitee(peer: Peer) -> None:
    if peer.address == VACANT or not is_name(peer.name):
        raise InvalidValueError(f"an invitee has a key and a name, got {peer.name!r:.100}")


def _require_chartered(file: FederationFile, *addresses: bytes) -> None:
    """Raise ConflictError if a study would gain a key."""
    if file.config.charter is not None and {*addresses} - {*file.addresses, VACANT}:
        raise ConflictError(
            f"the study {file.config.name!r} admits only those who signed its charter and have stayed; "
            "propose a successor with the new member"
        )


def _was_registered(peer: Peer, view: FederationState) -> bool:
    """Return whether a key is or was a member's: an old vote must not bring back one that was removed."""
    return any(peer.address in epoch.members for epoch in view.epochs)


def _is_empty(index: int, view: FederationState) -> bool:
    return index >= len(view.members) or view.members[index] == VACANT


def _name(file: FederationFile, index: int) -> str:
    return file.names[index] if index < len(file.members) else f"member {index}"


def _command(words: str, name: str) -> str:
    end_of_options = "-- " if name.startswith("-") else ""
    return f"ledgerfed {words} {end_of_options}{shell_words(name)}"
