"""A member's own files in a study of the task `linked`, in either role."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage import patient_record
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.storage.patient_record import PatientRecord
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.node.runtime.studies.proposals.roles import is_proposer
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.store.study_folders import consortium_home, is_study
from ledgerfed.tasks.linked.exchange.noise import require_noise
from ledgerfed.tasks.linked.folder import LinkedFolder
from ledgerfed.tasks.linked.model.patients import HospitalTable, read_patients, require_linkable
from ledgerfed.tasks.linked.model.users import Users, read_user_ids
from ledgerfed.tasks.linked.settings import LinkedTerms, terms_of


def is_service(home: Path) -> bool:
    """Return whether the member of a study's folder is its service; a draft has only the service's files."""
    return LinkedFolder(home).service.exists() or is_proposer(home)


def withdrawn_at(home: Path) -> Withdrawn:
    """Return who has withdrawn from the study in a folder; ConfigurationError: the record is damaged."""
    return read_record(home).withdrawn_when_linked


def hospital_table(site: Site, terms: LinkedTerms) -> HospitalTable:
    """Return a hospital's patients as its table has them now, without those who have withdrawn.

    Once the study has started, those whom the approval did not have are left out too: the site's budget has
    not counted them, and its declared size need not hold them.
    """
    patients = read_patients(site.source, terms.times, withdrawn_at(site.home))
    approved = _approved_patients(site.home)
    if approved is None:
        return patients
    known = approved.among(patients.ids, is_compact=True)
    if added := len(patients) - len(known):
        said = f"left out {counted(added, 'patient')} whom the table did not have when it was approved"
        site.tell.once("note", said)
    return patients.only(np.array([patient in known for patient in patients.ids], np.bool_))


def _approved_patients(home: Path) -> PatientRecord | None:
    """Return the site's record of the patients in a study that has started; None if it has none."""
    if not is_study(home) or founded(home) is None:
        return None
    proposal = StudyBook(home).record_in(home).proposal
    return patient_record.read_patients(patient_record.record_path(consortium_home(home), proposal))


def own_ids(site: Site, terms: LinkedTerms) -> tuple[str, ...]:
    """Return the ids of the service's users or of a hospital's patients, without the withdrawn."""
    if not is_service(site.home):
        return hospital_table(site, terms).ids
    kept = LinkedFolder(site.home).users
    ids = Users.from_bytes(kept.read_bytes()).ids if kept.exists() else read_user_ids(site.source)
    gone = withdrawn_at(site.home).among(ids)
    return tuple(user for user, is_gone in zip(ids, gone, strict=True) if not is_gone)


def check(site: Site, plan: MessagePlan) -> None:
    """Hold a member's files against a proposal, before it signs; a LedgerFedError has the remedy."""
    if is_service(site.home):
        site.tell("note", "your users were fixed with the proposal; for others, propose a successor")
        return
    if site.modalities:
        raise ConfigurationError(
            f"a hospital brings only ids and outcomes to this study, and got the modality "
            f"{next(iter(site.modalities))!r}; leave --modality out"
        )
    require_noise(plan)
    patients = hospital_table(site, terms_of(plan))
    require_linkable(patients, terms_of(plan).times, "your table")
    for note in patients.notes:
        site.tell("note", note)
    _tell_earlier_withdrawals(site)
    events = sum(patients.outcomes)
    site.tell("table", f"your table has {len(patients):,} patients, {events:,} of them with the event")


def _tell_earlier_withdrawals(site: Site) -> None:
    if count := sum(not entry.compact for entry in read_record(site.home).entries):
        site.tell(
            "note",
            f"an earlier release has recorded {count:,} of this site's withdrawals, and misses an id that "
            "was withdrawn with other spaces or dashes than this table has; withdraw such an id again",
        )
