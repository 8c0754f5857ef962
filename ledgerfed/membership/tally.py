"""Counts the votes of one epoch, and says what can be sent to the contract.

Rules:
- a vote counts if a validator has signed the motion's next step in this epoch;
- one change is announced at a time, and the next waits until that epoch has begun. A new owner does not wait;
- all invitees that the owner has approved join in one epoch.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.errors import ConflictError, InvalidValueError, VerificationError
from ledgerfed.membership.ballot_box import ANNOUNCED, QUEUED, Remark, Standing, Vote
from ledgerfed.membership.epochs import change_to
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.motions import Admission, Motion, identity, is_up_to_owner, next_step
from ledgerfed.protocol.change import MAX_ENTRIES, Change
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import require_applicable
from ledgerfed.protocol.signature import recover_address

OBSTACLES: Final = (ConflictError, InvalidValueError, VerificationError)
"""What a motion raises that cannot be carried out as things are."""


@dataclass(frozen=True, slots=True)
class Carried:
    """A change or a new owner that may be sent, with the votes of a quorum, or with none by the owner.

    `voters` are all whose votes count, by seat.
    """

    what: str
    step: Change | bytes
    signatures: tuple[bytes, ...] = ()
    voters: tuple[bytes, ...] = ()


class Tally:
    """Open motions in the epoch that `file` and `view` describe; `remarks` say why some wait."""

    def __init__(self, file: FederationFile, view: FederationState, motions: Iterable[Motion]) -> None:
        self._file, self._view = file, view
        voters = tuple(view.members[index] for index in view.active_validators)
        self.standing = Standing(view.owner, voters, view.epoch.quorum)
        self._steps: dict[bytes, Change | bytes] = {}
        self.remarks: list[Remark] = []
        for key, motion in {identity(motion): motion for motion in motions}.items():
            try:
                change = change_to(file.addresses, motion.applied(file))
                require_applicable(change, view.members, view.capacity)
                self._steps[key] = next_step(motion, file, view.owner, view.successor)
            except OBSTACLES as error:
                self.remarks.append(Remark(key, str(error)))
                continue
            if (coming := view.next_epoch) is not None and isinstance(self._steps[key], Change):
                joins = isinstance(motion, Admission) and motion.peer.address in coming.addresses
                self.remarks.append(Remark(key, ANNOUNCED if joins or change == coming else QUEUED))

    def digest(self, motion: Motion, voter: bytes) -> bytes | None:
        """Return what the member with this address signs for a motion; None if its vote cannot count now."""
        step = self._steps.get(identity(motion))
        if step is None or voter not in self.standing.voters:
            return None
        return self._view.change_digest(step) if isinstance(step, Change) else self._view.owner_digest(step)

    def checked(self, vote: Vote) -> Vote:
        """Return a vote, without its signature unless that counts."""
        digest = self.digest(vote.motion, vote.voter)
        with suppress(VerificationError):
            if digest and vote.signature and recover_address(digest, vote.signature) == vote.voter:
                return vote
        return replace(vote, signature=None)

    def by_quorum(self, checked: Sequence[Vote]) -> Carried | None:
        """Return the first step that a quorum has signed and that can be sent now; new owners come first."""
        enough = self.standing.threshold
        for key, step in sorted(self._steps.items(), key=lambda item: (isinstance(item[1], Change), item[0])):
            its = {vote.voter: vote for vote in checked if vote.signature and identity(vote.motion) == key}
            seats = [its[voter] for voter in self.standing.voters if voter in its]
            is_queued = isinstance(step, Change) and self._view.next_epoch is not None
            if enough.needed and enough.is_met(its) and not is_queued:
                signatures = tuple(vote.signature or b"" for vote in seats[: enough.needed])
                voters = tuple(vote.voter for vote in seats)
                return Carried(seats[0].motion.words(self._file), step, signatures, voters)
        return None

    def by_owner(self, votes: Sequence[Motion]) -> Carried | None:
        """Return the oldest of the owner's `votes` that can be sent now."""
        file, view = self._file, self._view
        for motion in votes if view.next_epoch is None else ():
            if identity(motion) in self._steps and is_up_to_owner(motion, file, view.owner):
                is_admission = isinstance(motion, Admission)
                after, together = joined(file, votes) if is_admission else (motion.applied(file), [motion])
                return Carried(
                    "; ".join(one.words(file) for one in together), change_to(file.addresses, after)
                )
        return None


def joined(file: FederationFile, motions: Sequence[Motion]) -> tuple[FederationFile, list[Motion]]:
    """Return the file with as many of the motions' invitees as one epoch takes, and their motions."""
    admitted = list[Motion]()
    for motion in motions:
        if isinstance(motion, Admission) and len(admitted) < MAX_ENTRIES:
            with suppress(ConflictError):  # its remark says why
                file = motion.applied(file)
                admitted.append(motion)
    return file, admitted


def planned(file: FederationFile, motions: Sequence[Motion]) -> tuple[FederationFile, ...]:
    """Return the files to which a member's votes may lead from `file`."""
    found = [joined(file, motions)[0]]
    for motion in motions:
        with suppress(*OBSTACLES):  # its remark says why
            found.append(motion.applied(file))
    return tuple(after for after in found if after != file)
