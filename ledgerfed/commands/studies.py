"""Proposes and approves studies by the keywords of their commands, in a terminal or in a program."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.commands.keywords import ApproveKeywords, Place, ProposeKeywords
from ledgerfed.commands.study_settings import study_settings
from ledgerfed.commands.values import client_of, source_of
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.protocol.charter import FEWEST_IN_STUDY, require_study_name
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import require_founded
from ledgerfed.runtime.studies.answering import Contribution, Offer, propose_study
from ledgerfed.store.study_folders import consortium_home


def propose(
    directory: Path, name: str, table: Place, purpose: str, given: ProposeKeywords, tell: Reporter
) -> StudyRecord:
    """Sign the proposal of a study; raises what `propose_study` and `ledgerfed.init` raise."""
    home = consortium_home(directory)
    invited = [one.strip() for names in given["invite"] for one in names.split(",")]
    offer = Offer(
        name=require_study_name(name),
        purpose=purpose,
        invited=invited,
        least=given["least"],
        days=given["days"],
    )
    members = len(invited) + 1 if invited else len(require_founded(home).places)
    written = study_settings(name, table, given, members, tell)
    for note in (*written.table_notes, *written.choices):
        tell.once("note", note)
    return propose_study(home, offer, written.founder, tell)


def contribution_of(table: Place, given: ApproveKeywords) -> Contribution:
    """Return what a site brings to a study; InvalidValueError: a keyword is malformed."""
    return Contribution(
        source=source_of(table, given),
        modalities=as_places(given["modalities"]),
        client=client_of(given),
        family=given["family"],
        other_size=given["other_size"],
        task=given["task"],
        least=given["least"] or FEWEST_IN_STUDY,
    )
