"""The sizes in a study: those of the approvals so far, and after its start those in force."""

from __future__ import annotations

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.exemptions import exemptions_in_words
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.network_sizes import approves_sizes, describe_sizes, member_size, sizes_in_force
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.protocol.charter import Stance


def sizes_and_exemptions(file: FederationFile) -> tuple[str, ...]:
    """Return the sentences on a running study's sizes and exemptions; none unless it `approves_sizes`."""
    if not approves_sizes(file.config):
        return ()
    return *sizes_in_force(file), *exemptions_in_words(file.config, file.names)


def study_sizes(record: StudyRecord, consortium: FederationFile) -> tuple[str, ...]:
    """Return the sentences on a study's sizes; none unless it `approves_sizes`. It loads the study's task."""
    try:
        if (file := founded(record.folder)) is not None:
            return sizes_and_exemptions(file)
        config = planned_configuration(record.proposal)
    except LedgerFedError:  # the study's state or its disclosure reports this error
        return ()
    if not approves_sizes(config):
        return ()
    members = []
    for name, index in consortium.places.items():
        address = consortium.addresses[index]
        newest = record.newest(address)
        has_missed_start = record.start is not None and address not in record.founders
        if newest is not None and newest.answer.stance is Stance.APPROVE and not has_missed_start:
            stake = newest.answer.stake
            members.append(member_size(config, name, stake.size if stake else 0))
    return tuple(describe_sizes(config, members)) if members else ()
