"""What the rounds of a study lack, from its folder and its node's note; `studies.waiting` names the way out.

Rules:
- a member is absent if the rounds cannot go on without it, and it is not heard, or holds its update back;
- a plan of sums can lose members until a round is sealed: only then do shares leave (`secure.cohort`). Any
  other study can always go on with fewer, but a plan of messages not without its proposer.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.membership.studies.departures import obstacle_to_removal
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.studies.waiting import Lack
from ledgerfed.node.runtime.health.standing import Attends, LedgerSummary, NodeSight, read_sight
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.transcript import Phase

_OPEN: Final = Phase.OPEN.name.lower()


def lack_of(record: StudyRecord, consortium: FederationFile, own: bytes) -> Lack | None:
    """Return what keeps a study that runs at the site `own` from its next round; None if no member does.

    Raises:
        LedgerFedError: its federation file is damaged.
    """
    sight = read_sight(record.folder)
    if record.start is None or sight is None or (sight.standing is not None and sight.standing.is_complete):
        return None
    file, since = (
        read_federation_file(record.folder / FOUNDED),
        max(record.start.start.time, sight.certified_at),
    )
    present = {index: file.addresses[index] for index in file.places.values()}
    expelled = {index for index, one in present.items() if one not in consortium.addresses}
    gone = expelled | {index for index, one in present.items() if one in record.leavers}
    staying, standing = tuple(one for index, one in present.items() if index not in gone), sight.standing
    is_enough = all(record.fewest(one) <= len(staying) for one in staying)
    if standing is not None and not (is_enough and _can_lose(file, standing, gone, expelled)):
        return Lack(
            staying=staying, absent=(), since=since, may_shrink=_can_lose(file, standing, gone, expelled)
        )
    if sight.failure or sight.objection or not sight.runs:
        return Lack(staying=staying, absent=(), since=since, is_own=True)
    if standing is None or not (
        absent := {k for k in _absent(sight, standing) - gone if present.get(k, own) != own}
    ):
        return None
    return Lack(
        staying=tuple(one for index, one in present.items() if index not in gone | absent),
        absent=tuple(present[index] for index in sorted(absent)),
        since=since,
        may_shrink=not is_roster_bound(standing)
        and _can_lose(file, standing, gone | absent, expelled | absent),
    )


def is_roster_bound(standing: LedgerSummary) -> bool:
    """Return whether a round has got beyond its commitments; a plan of messages binds only its proposer."""
    if standing.roster is not None and standing.roster.has_messages:
        return False
    phases = standing.phase, *(abort.phase for abort in standing.aborts)
    return standing.last_certified is not None or {*phases} != {_OPEN}


def _can_lose(file: FederationFile, standing: LedgerSummary, leaving: set[int], silent: set[int]) -> bool:
    """Return whether the study could go on without some members; the `silent` among them sign nothing."""
    if (roster := standing.roster) is not None:
        bound = leaving.intersection(roster.summands) - {*roster.dispensable}
        if roster.halted_by or (bound and (roster.has_messages or is_roster_bound(standing))):
            return False
    return not obstacle_to_removal(file, sorted(leaving), silent)


def _absent(sight: NodeSight, standing: LedgerSummary) -> set[int]:
    if sight.chain is not None and sight.chain.is_away:
        return set()
    needs = (standing.quorum, standing.committee), (standing.min_updates, standing.senders)
    if not all(at_least(needed, among).without(sight.away).is_met(among) for needed, among in needs):
        return {*sight.away} & {*standing.members}
    if standing.roster is None or sight.turnout is None:
        return set()
    return sight.turnout.saying(Attends.HELD) & {*standing.senders}
