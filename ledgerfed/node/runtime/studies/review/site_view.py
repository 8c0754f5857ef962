"""Holds a study and the data that a site would bring against the site's policy and its other studies.

Rules:
- `admitted` is the only way to an approval. The patients are in the record before it is signed;
- approvals take turns, so two cannot both use the last of a budget;
- all of it has the site's own counts, and stays at the site.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Final, Protocol

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, ConflictError, LedgerFedError
from ledgerfed.membership.data_use import KnownBy, Patients
from ledgerfed.membership.modality_tables import Places, resolved_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.policy import Policy, policy_path, read_policy
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage import member_record
from ledgerfed.node.runtime.storage.directory import founded, own_signer, remembered, require_founded
from ledgerfed.node.runtime.storage.patient_record import record_path, record_patients
from ledgerfed.node.runtime.studies.condition import study_condition
from ledgerfed.node.runtime.studies.proposals.roles import has_proposed, own_outline
from ledgerfed.node.runtime.studies.review import min_cell
from ledgerfed.node.runtime.studies.review.disclosing import may_load
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.node.runtime.studies.review.overlap import (
    Overlap,
    SiteStudy,
    Standing,
    overlap_of,
    site_studies,
)
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.store.lock import locked
from ledgerfed.store.study_folders import consortium_home

LOCK: Final = "policy.lock"
_NOT_GIVEN: Final = Patients(known_by=KnownBy.NOTHING, how="name your table with --data, and any plug-in")


class Brought(Protocol):
    """The files of a site's `Contribution`."""

    @property
    def source(self) -> Source:
        """Its table."""

    @property
    def modalities(self) -> Places:
        """Its further files."""

    @property
    def client(self) -> OwnClient:
        """Its own code and options."""

    @property
    def task(self) -> str | None:
        """The plug-in that the member names."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteView:
    """The `overlap` of a study with the site's others, and the site's `objections` to it.

    Its approval would hold for a study of at `least` so many members. The study gets no data while it has
    `exposures`, or a `notice` to accept; `if_declined` are the exposures that this site's absence would add.
    """

    overlap: Overlap
    objections: tuple[str, ...]
    least: int
    exposures: tuple[Exposure, ...] = ()
    if_declined: tuple[Exposure, ...] = ()
    notice: str | None = None

    def lines(self) -> list[str]:
        """Return it in words."""
        return [*self.overlap.lines(), *self._obstacles()]

    def _obstacles(self) -> list[str]:
        against = ["This site refuses it:", *(f"  {line}" for line in self.objections)]
        waits = ["As the answers stand, no node sends anything:", *(f"  {one}" for one in self.exposures)]
        absent = ["If this site declines, the others wait:", *(f"  {one}" for one in self.if_declined)]
        parts = (against, self.objections), (waits, self.exposures), (absent, self.if_declined)
        said = (line for lines, found in parts if found for line in lines)
        return [*said, *filter(None, [self.notice])]

    def brief_lines(self) -> list[str]:
        """Return what the five lines of a study do not say: shared patients, and what holds it up."""
        shared = ", ".join(other.study.name for other in self.overlap.shared if other.is_possible)
        lines = []
        if shared:
            heading = self.overlap.outline.in_its_words(
                "Other studies that have, or may have, some of these {many}"
            )
            lines.append(f"{heading}: {shared}")
        return [*lines, *replace(self, if_declined=())._obstacles()]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        found = {"overlap": self.overlap.document(), "objections": [*self.objections], "least": self.least}
        exposed = {key: [*map(asdict, getattr(self, key))] for key in ("exposures", "if_declined")}
        return found | exposed | {"notice": self.notice}


def site_view(home: Path, name: str, brought: Brought | None, tell: Reporter) -> SiteView:
    """Return how a study stands to the site's other studies and to its policy; nothing is signed.

    The patients are those that are `brought`; by default those of the files that the member has approved.
    Raises:
        LedgerFedError: there is no such study, or what is brought cannot be read.
    """
    book = StudyBook(home)
    record = book.named(name)
    damage = list[str]()
    try:
        policy = read_policy(book.home)
    except ConfigurationError as error:
        policy, damage = Policy(), [str(error)]
    outline, patients, source = _brought(record, brought, tell)
    view = _view(book.home, record.proposal, policy, outline, patients, source, tell)
    if record.start is not None:
        members = len(record.founders) - len(record.leavers)
        view = replace(view, objections=tuple(policy.objections(outline, members)))
    exposures, me = Exposures(book.home), own_signer(book.home).address
    has_rounds = record.start is not None and study_condition(record.folder).certified > 0
    now = () if has_rounds or record.stage in (Stage.CLOSED, Stage.WITHDRAWN) else exposures.of(record)
    absent = exposures.of(record, without=me) if record.waits_for(me) else ()
    return replace(
        view,
        objections=(*damage, *view.objections),
        exposures=tuple(now),
        if_declined=tuple(one for one in absent if (one.earlier, one.site) not in {*map(_pair, now)}),
    )


def proposers_view(proposal: StudyProposal, config: FederationConfig, site: Site) -> SiteView:
    """Return the overlap and the objections that `admitted` would find for a proposal that is not signed."""
    home, patients = consortium_home(site.home), task_for(config).patients(site, config)
    outline = Outline.of(config, is_proposer=True)
    return _view(home, proposal, read_policy(home), outline, patients, site.source, site.tell)


def _pair(exposure: Exposure) -> tuple[str, str]:
    return exposure.earlier, exposure.site


def present_patients(study: SiteStudy, tell: Reporter, *, even_if_fixed: bool = False) -> Patients | None:
    """Return the patients in the files of a study that may still read them; None for any other.

    With `even_if_fixed`, it also reads the files of a study that has fixed its rows.
    Raises:
        LedgerFedError: the files cannot be read.
    """
    folder = study.folder
    if folder is None or study.standing is Standing.ENDED or (site := _own_site(folder, tell)) is None:
        return None
    file = founded(folder)
    config = file.config if file else planned_configuration(StudyBook(folder).record_in(folder).proposal)
    task = task_for(config)
    return None if task.has_fixed_rows(site) and not even_if_fixed else task.patients(site, config)


def withdrawn_among(home: Path, patients: Patients) -> Iterator[str]:
    """Yield an objection if a task would use patients who have withdrawn; built-in ones leave them out."""
    from ledgerfed.node.runtime.storage.withdrawal_record import read_record  # not at a node's start

    if gone := int(read_record(home).withdrawn.among(patients.names).sum()):
        yield (
            f"{gone:,} of these patients {'has' if gone == 1 else 'have'} withdrawn, and the task cannot "
            "leave them out by itself; delete their rows from the table"
        )


def _withdrawn_in_another_spelling(home: Path, patients: Patients) -> Iterator[str]:
    from ledgerfed.node.runtime.storage.withdrawal_record import read_record  # not at a node's start

    if patients.known_by is KnownBy.ROWS:
        return
    if spellings := read_record(home).other_spellings(patients.names):
        further = f" (and {len(spellings) - 1:,} more)" if len(spellings) > 1 else ""
        yield (
            f"the id {spellings[0]!r:.80}{further} differs only in spaces or dashes from one that has "
            "withdrawn; withdraw it in this spelling too, or give it another id if it is another patient's"
        )


def require_allowed(home: Path, name: str, outline: Outline, members: int) -> None:
    """Raise ConflictError if a study breaks the site's policy; ConfigurationError if that is damaged."""
    _refuse(home, name, [*read_policy(home).objections(outline, members)])


@contextmanager
def admitted(
    proposal: StudyProposal, config: FederationConfig, site: Site, *, has_started: bool = False
) -> Iterator[None]:
    """Record and fix the patients that a site brings; its approval is signed within the `with` statement.

    Raises:
        ConflictError: the study or the data are against the site's policy, or a patient has withdrawn.
        ConfigurationError: the policy is damaged.
    """
    from ledgerfed.data.tables.consistent_read import require_unchanged

    task = task_for(config)
    patients, home = task.patients(site, config), consortium_home(site.home)
    outline = Outline.of(config, is_proposer=has_proposed(home, proposal))
    path = record_path(home, proposal)
    with locked(home / LOCK):
        view = _view(home, proposal, read_policy(home), outline, patients, site.source, site.tell)
        _refuse(home, proposal.name, view.objections)
        require_unchanged()  # all is read, and nothing is kept yet
        if view.notice is not None:
            site.tell.once("note", view.notice)
        elif outline.round_to is not None:  # a policy that is written later has the present meaning in mind
            min_cell.accept(home)
        if has_started and path.exists() and task.has_fixed_rows(site):
            yield
            return
        is_first = not path.exists()
        record_patients(
            path,
            name=proposal.name,
            outline=outline,
            patients=patients,
            source=site.source,
            anew=not has_started,
        )
        try:
            if not has_started:
                task.approve(site, config)
            yield
        except BaseException:
            if is_first:  # a record without a study would count for good
                path.unlink()
            raise


def _view(
    home: Path,
    proposal: StudyProposal,
    policy: Policy,
    outline: Outline,
    patients: Patients,
    source: Source,
    tell: Reporter,
) -> SiteView:
    others = [one for one in site_studies(home) if one.path != record_path(home, proposal)]
    if source.place and any(one.folder == home and not one.path.exists() for one in others):
        _record_root(home, tell)
    overlap = overlap_of(others, outline, patients, source)
    objections = [*policy.objections(outline, len(proposal.invited))]
    if patients is not _NOT_GIVEN:
        objections += policy.own_objections(patients.count, overlap.joint_epsilon)
    if not record_path(home, proposal).exists():
        objections += policy.delta_objections(outline)
    objections += withdrawn_among(home, patients)
    objections += _withdrawn_in_another_spelling(home, patients)
    is_held = outline.round_to is not None and min_cell.is_awaited(home, policy, others)
    return SiteView(
        overlap=overlap,
        objections=tuple(objections),
        least=policy.least_members,
        notice=min_cell.HELD if is_held else None,
    )


def _brought(
    record: StudyRecord, brought: Brought | None, tell: Reporter
) -> tuple[Outline, Patients, Source]:
    """Return a study's outline, and the patients and the table that the site brings, as far as known."""
    proposal, nowhere = record.proposal, Source("")
    startup, is_own = remembered(record.folder), has_proposed(record.folder, proposal)
    if (brought is None and startup is None) or not may_load(record, brought.task if brought else None):
        return Outline.proposed(proposal, is_proposer=is_own), _NOT_GIVEN, nowhere
    if brought is not None:
        config = planned_configuration(proposal)
        source = settings_of(proposal).source_of(brought.source.resolved())
        places = resolved_places(brought.modalities)
        site = Site(home=record.folder, source=source, tell=tell, modalities=places, client=brought.client)
        return Outline.of(config, is_proposer=is_own), task_for(config).patients(site, config), source
    assert startup is not None
    try:
        config = planned_configuration(proposal)
        patients = task_for(config).patients(startup.site(record.folder, tell), config)
    except LedgerFedError as error:  # a study is shown also when its table or its plug-in is gone
        patients = Patients(known_by=KnownBy.NOTHING, how=f"the approved files cannot be read: {error}")
        return Outline.proposed(proposal, is_proposer=is_own), patients, startup.source
    return Outline.of(config, is_proposer=is_own), patients, startup.source


def _own_site(folder: Path, tell: Reporter) -> Site | None:
    """Return the files that a study's directory names; a founder's may name none."""
    if (startup := remembered(folder)) is not None:
        return startup.site(folder, tell)
    if not (folder / member_record.FILE).exists():
        return None
    data = member_record.remembered(folder)
    return Site(home=folder, source=data.source, tell=tell, modalities=data.modalities)


def _record_root(home: Path, tell: Reporter) -> None:
    """Begin the record of the study on the consortium's own contract, as its node will."""
    with suppress(LedgerFedError):  # the overlap then says that there is no record
        if (site := _own_site(home, tell)) is not None:
            config, path = require_founded(home).config, record_path(home, None)
            patients = task_for(config).patients(site, config)
            outline = own_outline(config, home)
            record_patients(path, name=config.name, outline=outline, patients=patients, source=site.source)


def _refuse(home: Path, name: str, objections: Sequence[str]) -> None:
    if objections:
        remedy = f"the limits are in {policy_path(home)}" if policy_path(home).exists() else "then try again"
        raise ConflictError(
            f"this site refuses {name!r}: {'; '.join(objections)}. Nothing was signed; {remedy}"
        )
