"""What it takes for a waiting study to go on without some members, and who has yet to agree.

Rules:
- each remaining member agrees once. That lowers the least number of its approval, if it must;
- before the start, a site that has agreed waits for no further answers. So the study starts with the last
  consent, and an answer that comes earlier still counts;
- while the first sum waits, to agree is also to vote for the removal of those who hold it up.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from ledgerfed.errors import ConflictError, InvalidValueError
from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import configuration_for
from ledgerfed.membership.studies.policy import read_policy
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.studies.waiting import Awaits
from ledgerfed.node.runtime.members.governance import remove_member
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.overview import StudySummary
from ledgerfed.node.runtime.studies.review.disclosing import may_load
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.store.site_record import note
from ledgerfed.store.study_folders import consortium_home


@dataclass(frozen=True, slots=True, kw_only=True)
class SmallerStudy:
    """A waiting study as it would be with fewer members, all by name.

    Attributes:
        members: those who remain.
        without: those whom it leaves out.
        awaited: the members that have yet to agree. Before the start, one is enough if none is awaited.
        is_offered: this site can agree now.
        needs_consent: this site's approval holds only for more members.
        removes: the members in `without` must be voted out.
        exposures: what the difference from an earlier study would then show without this site's consent.
        obstacle: why this site cannot agree, as a clause; empty if it can.
    """

    members: tuple[str, ...]
    without: tuple[str, ...]
    awaited: tuple[str, ...]
    is_offered: bool
    needs_consent: bool
    removes: bool
    exposures: tuple[Exposure, ...]
    obstacle: str

    @property
    def is_begun(self) -> bool:
        """Whether some members have agreed, and wait for the others."""
        return 0 < len(self.awaited) < len(self.members)


def smaller_study(study: StudySummary, record: StudyRecord) -> SmallerStudy | None:
    """Return how a waiting study can go on with fewer members; None if it cannot.

    Raises:
        LedgerFedError: the site's policy, its votes or its note of rosters cannot be read.
    """
    if study.wait is None or (remainder := study.wait.remainder) is None:
        return None
    members, home = remainder.members, consortium_home(record.folder)
    if not _settings_hold(record, len(members)):
        return None
    own = study.own.member if study.own else ""
    removes = study.wait.awaits is Awaits.FIRST_SUM
    agreed = {*members} - {*remainder.unconsenting}
    if removes:
        agreed &= _voters_for_removal(record, remainder.without, own)
    awaited = tuple(member for member in members if member not in agreed)
    starts_it = record.start is None and not awaited and own in members
    least = read_policy(home).least_members
    obstacle = f"this site's policy asks for {least} members or more" if least > len(members) else ""
    file = require_founded(home)
    staying = [file.addresses[index] for name, index in file.places.items() if name in members]
    exposures = Exposures(home).among(record, staying)
    return SmallerStudy(
        members=members,
        without=remainder.without,
        awaited=awaited,
        is_offered=(own in awaited or starts_it) and not obstacle,
        needs_consent=own in remainder.unconsenting,
        removes=removes,
        exposures=tuple(exposure for exposure in exposures if own in exposure.awaited),
        obstacle=obstacle,
    )


def require_offered(study: StudySummary, record: StudyRecord, without: Collection[str]) -> SmallerStudy:
    """Return the smaller study; ConflictError: this site cannot agree to one `without` just these members."""
    smaller = smaller_study(study, record)
    if smaller is not None and smaller.obstacle:
        raise ConflictError(f"{study.name!r} cannot go on with {len(smaller.members)}: {smaller.obstacle}")
    if smaller is None or not smaller.is_offered or {*smaller.without} != {*without}:
        raise ConflictError(
            f"{study.name!r} does not wait for this site to go on without {', '.join(without):.200}; look "
            "again at how it stands"
        )
    return smaller


def stop_waiting(record: StudyRecord, smaller: SmallerStudy) -> None:
    """Let this site's node go on without the others, as soon as all approvals allow that."""
    home = consortium_home(record.folder)
    if record.start is None:
        note(home, f"start without {', '.join(smaller.without)}", record.name)
        StudyBook(home).hurry(record)
    elif smaller.removes:
        for member in smaller.without:
            remove_member(record.folder, member)
            note(home, f"vote to remove {member}", record.name)


def _settings_hold(record: StudyRecord, members: int) -> bool:
    if not may_load(record, None):  # a plug-in that this site has not approved
        return True
    try:
        configuration_for(record.proposal, members)
    except InvalidValueError:
        return False
    return True


def _voters_for_removal(record: StudyRecord, absent: Collection[str], own: str) -> set[str]:
    """Return the members that vote to remove all the `absent`, as far as this site's node has heard."""
    file, box = read_federation_file(record.folder / FOUNDED), BallotBox(record.folder)
    count = box.count()
    votes = [(own, motion) for motion in box.own()]
    names = dict(zip(file.addresses, file.names, strict=True))
    if count is not None:
        votes += [(names.get(vote.voter, ""), vote.motion) for vote in count.votes]
    removals = [Removal(index) for name, index in file.places.items() if name in absent]
    return {voter for voter, _ in votes if all((voter, removal) in votes for removal in removals)}
