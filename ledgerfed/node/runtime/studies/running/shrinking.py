"""A study's node goes on without members, as far as the approvals allow.

Rules:
- it votes to remove those who have left the study or the consortium (`membership.studies.departures`);
- once the first sum has waited past its deadline, it votes to remove those who hold it up, if every other
  approval allows so few members. It must have missed them for ten minutes itself, so that a restart is no
  cause, and takes the vote back if they return. The vote is no consent to exposing them, and says so;
- until a round is sealed, the member has accepted the terms of a study with the fewest members of its
  approval, which it was shown. Later changes need `terms accept`, since two rosters show a difference;
- a plan that is complete has no more epochs but those that members ask for.
"""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.consent import TermsFile
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.genesis import configuration_for
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.studies.waiting import Awaits, Waiting
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.lacking import lack_of
from ledgerfed.node.runtime.studies.review.exposure import effect_of_removal
from ledgerfed.store.study_folders import consortium_home

MISSED_SECONDS: Final = 600.0


class Shrinking:
    """The votes and the consent of the member `own`, for the study in `folder`."""

    def __init__(self, folder: Path, own: bytes, tell: Reporter) -> None:
        self._folder, self._own, self._tell = folder, own, tell
        self._box, self._cast = BallotBox(folder), tuple[Removal, ...]()
        self._missed_since: dict[bytes, float] = {}
        self._told: tuple[bytes, ...] = ()

    def vote(self, removals: tuple[Removal, ...]) -> None:
        """Vote for these removals, and no longer for the others that this node has chosen by itself."""
        if removals != self._cast:
            self._box.drop(one for one in self._cast if one not in removals)
            self._box.change(lambda motions: (*motions, *removals))
            self._cast = removals

    def overdue(self, record: StudyRecord) -> tuple[Removal, ...]:
        """Return the removals of those for whom the first sum has waited too long."""
        lack = lack_of(record, require_founded(consortium_home(self._folder)), self._own)
        now = time.time()
        self._missed_since = {one: self._missed_since.get(one, now) for one in (lack.absent if lack else ())}
        if lack is None or any(record.fewest(one) > len(lack.staying) for one in lack.staying):
            return ()
        wait = Waiting(record, {}, self._own).of_rounds(lack)
        if wait.awaits is not Awaits.FIRST_SUM or now < max(wait.until, *self._patience()):
            return ()
        file = read_federation_file(self._folder / FOUNDED)
        places = [file.addresses.index(one) for one in lack.absent]
        names = ", ".join(file.names[index] for index in places)
        if lack.absent != self._told:
            said = f"the first sum has waited past its deadline; this node votes to remove {names}"
            self._tell.once("note", "; ".join([said, *effect_of_removal(record, lack.absent)]))
            self._told = lack.absent
        return tuple(map(Removal, places))

    def _patience(self) -> list[float]:
        return [since + MISSED_SECONDS for since in self._missed_since.values()]

    def accept_as_approved(self, record: StudyRecord) -> None:
        """Accept the changes of terms that the member's approval covers; only before a round is sealed."""
        file, fewest = TermsFile(self._folder), record.fewest(self._own)
        for offer in file.read().offers:
            approved = MemberTerms.of(configuration_for(record.proposal, fewest))
            if offer.seating is None and not weakened(approved, offer.terms):
                file.accept(offer.id)
                self._tell.once("note", f"your approval for {fewest} members covers epoch {offer.epoch}")
