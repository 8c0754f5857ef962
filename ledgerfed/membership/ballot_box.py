"""The votes in a member's directory: its own, which commands write, and the count, which its node writes."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, Final, Self, TypeVar

from ledgerfed.display.remedies import in_study
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.membership.motions import (
    Amendment,
    Motion,
    NewKey,
    Removal,
    identity,
    is_up_to_owner,
    label,
    read_motion,
)
from ledgerfed.protocol.canonical import rows
from ledgerfed.protocol.document import Document, Record
from ledgerfed.protocol.hashing import Address, Hash, Signature
from ledgerfed.protocol.quorum import Threshold, at_least
from ledgerfed.store.lock import locked
from ledgerfed.store.study_folders import STUDIES, is_study
from ledgerfed.store.wakeups import notify

OWN, COUNT, PROPOSALS = "votes.json", "motions.json", "proposals"
DEFAULT_HOME: Final = "ledgerfed-node"
"""Where the directories of other members usually are."""
MOST_VOTES: Final = 64
"""The most votes of one member that others take note of."""
ANNOUNCED: Final = "it is announced, and takes effect when the round has ended"
QUEUED: Final = "it follows the change that is announced, with no second vote"
_Read = TypeVar("_Read")


@dataclass(frozen=True, slots=True)
class Vote(Record):
    """A member's vote; its `signature` over the motion's next step is None where it does not count."""

    voter: Address
    motion: Motion
    signature: Signature | None

    @classmethod
    def from_document(cls, document: object) -> Self:
        return cls.completed(document, {"motion": read_motion})


@dataclass(frozen=True, slots=True)
class Ballot(Document):
    """All present votes of one member, as its node publishes them; one that is missing was withdrawn."""

    votes: tuple[Vote, ...]


@dataclass(frozen=True, slots=True)
class Standing(Record):
    """Who decides: the owner, or `quorum` of the `voters`; 0 in a count stored on contract 1 or 2."""

    owner: Annotated[bytes, 20]
    voters: tuple[Address, ...]
    quorum: int

    @property
    def threshold(self) -> Threshold[bytes]:
        """The voters' threshold, by address."""
        return at_least(self.quorum, self.voters)


@dataclass(frozen=True, slots=True)
class Remark(Record):
    """Why the motion with this identity waits although it may have enough votes."""

    motion: Hash
    text: str


@dataclass(frozen=True, slots=True)
class Count(Record):
    """What the node of the member `own` has counted: the others' `votes`, and why motions wait."""

    own: Address
    standing: Standing
    votes: tuple[Vote, ...] = ()
    remarks: tuple[Remark, ...] = ()


class BallotBox:
    """The votes in a node's directory; several processes may use it."""

    def __init__(self, home: Path) -> None:
        self._home = home

    def own(self) -> tuple[Motion, ...]:
        """Return the motions that this member votes for, oldest first."""
        return self._read(OWN, lambda found: tuple(map(read_motion, rows("the votes", found)))) or ()

    def has_voted(self) -> bool:
        """Return whether this member has ever cast a vote."""
        return (self._home / OWN).exists()

    def change(self, change: Callable[[tuple[Motion, ...]], Iterable[Motion]]) -> None:
        """Replace this member's votes by what `change` makes of them; equal motions count once."""
        with locked((self._home / OWN).with_suffix(".lock")):
            before = self.own()
            after = tuple({identity(motion): motion for motion in change(before)}.values())
            if after != before:
                self._write(OWN, [motion.document() for motion in after])

    def cast(self, motion: Motion) -> None:
        """Add a vote of this member."""
        self.change(lambda before: (*before, motion))

    def drop(self, motions: Iterable[Motion]) -> None:
        """Take votes of this member out."""
        dropped = {*map(identity, motions)}
        self.change(lambda before: (motion for motion in before if identity(motion) not in dropped))

    def count(self) -> Count | None:
        """Return the node's last count, None if it has not run yet."""
        return self._read(COUNT, Count.from_document)

    def keep(self, count: Count) -> None:
        """Write the node's count, and the files that others propose, for this member to read."""
        wanted = {self.proposal(v.motion): v.motion for v in count.votes if isinstance(v.motion, Amendment)}
        for path, motion in wanted.items():
            if not path.exists():
                path.parent.mkdir(exist_ok=True)
                write_federation_file(path, motion.file)
        self._write(COUNT, count.document())
        for path in {*(self._home / PROPOSALS).glob(f"{'[0-9a-f]' * 8}.json")} - wanted.keys():
            path.unlink()

    def proposal(self, motion: Motion) -> Path:
        """Return where a node keeps the file of another member's amendment."""
        return self._home / PROPOSALS / f"{label(motion)}.json"

    def waiting(self, file: FederationFile, count: Count) -> list[dict[str, Any]]:
        """Return the motions that have a vote, as `open_motions` describes them."""
        votes = [*(Vote(count.own, motion, None) for motion in self.own()), *count.votes]
        found = []
        for key, motion in {identity(vote.motion): vote.motion for vote in votes}.items():
            its = [vote for vote in votes if identity(vote.motion) == key]
            valid = {vote.voter for vote in its if vote.signature or vote.voter == count.own}
            shown = self._shown(motion, file, count, {vote.voter for vote in its}, valid)
            found.append(shown | {"note": next((r.text for r in count.remarks if r.motion == key), None)})
        return found

    def _shown(
        self, motion: Motion, file: FederationFile, count: Count, cast: set[bytes], valid: set[bytes]
    ) -> dict[str, Any]:
        standing = count.standing
        command, their_home = motion.command(file), DEFAULT_HOME
        if is_study(self._home):  # without its name, `remove` would mean the whole consortium
            name = self._home.resolve().name
            command, their_home = in_study(command, name), f"{DEFAULT_HOME}/{STUDIES}/{name}"
        if isinstance(motion, Amendment):
            theirs = f"{their_home}/{PROPOSALS}/{label(motion)}.json"
            command += f" {theirs if count.own in cast else shell_words(self.proposal(motion))}"
        has_owner_voted = standing.owner in cast
        if not standing.quorum or (has_owner_voted and is_up_to_owner(motion, file, standing.owner)):
            deciders = {standing.owner}
            voters = deciders & cast
            needed = 1
            awaited = deciders - cast
        else:
            deciders = {*standing.voters}
            voters = deciders & valid
            needed = standing.quorum
            awaited = deciders - cast - _excused(motion, file, standing)
        return {
            "id": label(motion),
            "what": motion.words(file),
            "votes": len(voters),
            "needed": needed,
            "command": command,
            "voters": _names(file, voters),
            "awaited": _names(file, awaited),
            "away": _names(file, deciders & cast - voters),
            "voted": count.own in cast,
        }

    def _read(self, name: str, read: Callable[[Any], _Read]) -> _Read | None:
        path = self._home / name
        try:
            return read(json.loads(path.read_text("utf-8")))
        except FileNotFoundError:
            return None
        except (ValueError, InvalidValueError) as error:
            remedy = "move it away and vote again" if name == OWN else "move it away: the node counts again"
            raise ConfigurationError(f"{path} is damaged: {error}; {remedy}") from error

    def _write(self, name: str, document: object) -> None:
        write_whole(self._home / name, json.dumps(document, indent=1).encode())
        notify(self._home)


def open_motions(home: Path) -> list[dict[str, Any]]:
    """Return the changes that members have voted for and that are not in force yet, from files alone.

    Each has an `id`, `what` it does, how many `votes` count and are `needed`, and the `command` that votes
    for it. `voters` are the names of those who count, `awaited` of those who have not voted, `away` of those
    whose nodes must sign again. `voted` says whether this member has; `note` why it waits, or None.
    ConfigurationError: a file of the directory is damaged.
    """
    box = BallotBox(home)
    count = box.count()
    return [] if count is None else box.waiting(read_federation_file(home / FOUNDED), count)


def in_words(motion: Mapping[str, Any]) -> str:
    """Return how one of the motions of `BallotBox.waiting` stands, and who must do what."""
    votes, needed, note = motion["votes"], motion["needed"], motion["note"]
    if note == ANNOUNCED:
        return f"{motion['what']}: {note}"
    voters = f" ({', '.join(motion['voters'])})" if votes else ""
    parts = [f"{motion['what']}: {votes} of {needed} votes{voters}", *filter(None, [note])]
    if votes >= needed:
        return "; ".join(parts if note else [*parts, "a running node announces it"])
    if motion["away"]:
        parts.append(
            f"the votes of {', '.join(motion['away'])} count once their nodes have signed them again"
        )
    lacking = min(needed - votes - len(motion["away"]), len(motion["awaited"]))
    if lacking > 0:
        some = "" if lacking == len(motion["awaited"]) else f"{lacking} of "
        parts.append(f"{some}{', '.join(motion['awaited'])} must run: {motion['command']}")
    return "; ".join(parts)


def _excused(motion: Motion, file: FederationFile, standing: Standing) -> set[bytes]:
    """Return the member that a motion removes or gives a new key, if a quorum is left without it.

    Its vote is not awaited, since it may be gone.
    """
    if not isinstance(motion, Removal | NewKey) or motion.index >= len(file.addresses):
        return set()
    concerned: set[bytes] = {file.addresses[motion.index]}
    return concerned if standing.threshold.is_met({*standing.voters} - concerned) else set()


def _names(file: FederationFile, addresses: Collection[bytes]) -> list[str]:
    return [name for name, index in file.places.items() if file.addresses[index] in addresses]
