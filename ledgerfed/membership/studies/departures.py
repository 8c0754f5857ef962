"""What follows for a study when members leave it, or leave the consortium: their removal, or a pause.

Rules:
- every node votes to remove them, the leaver's too: among two or three members all must sign;
- until they are out, the study waits, unless it tolerates their absence;
- a study is paused at a site if fewer members stay than the site's approval asks for, or if the others
  cannot be removed. Then the site sends nothing from its data.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from ledgerfed.errors import ConflictError, InvalidValueError
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.protocol.quorum import at_least, quorum


@dataclass(frozen=True, slots=True)
class Departures:
    """The `removals` that a study's node votes for, and why the study is `paused`; empty if it is not."""

    removals: tuple[Removal, ...] = ()
    paused: str = ""


def departures(
    record: StudyRecord, file: FederationFile, consortium: Collection[bytes], own: bytes
) -> Departures:
    """Return what the member `own` does about those in the study's `file` who have gone.

    `consortium` are the addresses of the consortium's present members.
    """
    present = {index: file.addresses[index] for index in file.places.values()}
    expelled = {index for index, address in present.items() if address not in consortium}
    gone = sorted(expelled | {index for index, address in present.items() if address in record.leavers})
    staying = present.keys() - {*gone}
    least = record.fewest(own)
    if not at_least(least, present).is_met(staying):
        paused = f"it was approved for {least} members or more, and has {len(staying)}"
    else:
        paused = obstacle_to_removal(file, gone, expelled)
    return Departures(tuple(map(Removal, gone)), paused)


def obstacle_to_removal(file: FederationFile, gone: Collection[int], expelled: Collection[int]) -> str:
    """Return why the members that are `gone` cannot all be removed; the `expelled` ones can sign nothing."""
    names = ", ".join(file.names[index] for index in gone)
    committee = file.config.committee
    if not quorum(committee).is_met({*committee} - {*expelled}):
        return f"too few members are left to sign the removal of {names}"
    try:
        for index in gone:
            file = without_place(file, index)
    except (ConflictError, InvalidValueError) as error:
        return f"without {names}, {str(error).partition(';')[0]}"
    return ""
