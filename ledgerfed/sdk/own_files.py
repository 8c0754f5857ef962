"""The files that a site has brought to a study, and the same with corrections."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.founder_file import NO_TABLE
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.node.runtime.storage import member_record
from ledgerfed.node.runtime.storage.directory import remembered
from ledgerfed.node.runtime.studies.overview import StudySummary, study_overview
from ledgerfed.node.runtime.studies.review.check_hash import settings_path
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.task import STATISTICS


@dataclass(frozen=True, slots=True)
class OwnFiles:
    """A site's table, modalities and client, and the model `family` that it has named."""

    source: Source = NO_TABLE
    modalities: Places = field(default_factory=dict)
    client: OwnClient = field(default_factory=OwnClient)
    family: str | None = None

    def changed(self, source: Source, modalities: Places, client: OwnClient) -> OwnFiles:
        """Return the files with what is named anew. A query or a sheet stays only with its kind of table."""
        before = self.source
        if source.place and "://" not in source.place:
            is_alike = Path(source.place).suffix == Path(before.place).suffix
            before = replace(before, query=None, sheet=before.sheet if is_alike else None)
        before = replace(before, mapping=None) if source.place else before
        named = {key: value for key, value in asdict(source).items() if value}
        return replace(
            self,
            source=replace(before, **named),
            modalities={**self.modalities, **modalities},
            client=self.client.changed(client),
        )

    def without_consent(self) -> OwnFiles:
        """Return the files without the consent to be named, which no other study inherits."""
        options = {name: value for name, value in self.client.options.items() if name != NAMED}
        return replace(self, client=replace(self.client, options=options))


def lineage(home: Path, name: str) -> Iterator[StudySummary]:
    """Yield a study and its predecessors, the nearest first, as far as they run the same task."""
    studies = {one.name: one for one in study_overview(home)}
    study = first = studies.pop(name, None)
    while study is not None and first is not None and study.task == first.task:
        yield study
        study = studies.pop(study.predecessor or "", None)


def inherited_files(home: Path, name: str) -> OwnFiles:
    """Return the files that the site has brought to a study, or else to its predecessor or its training."""
    brought = (own_files(study.folder).without_consent() for study in lineage(home, name))
    return next((files for files in brought if files != OwnFiles()), None) or training_files(home, name)


def validated_model(home: Path, name: str) -> CertifiedModel | None:
    """Return the certified model that a study's plan names, if any."""
    for record in StudyBook(home).read().values():
        if record.name == name and record.proposal.task == STATISTICS:
            with suppress(LedgerFedError):  # `study show` and the approval say what is wrong with it
                return read_plan(planned_configuration(record.proposal).basis).risk_model
    return None


def training_files(home: Path, name: str) -> OwnFiles:
    """Return the files with which the site has trained the model that a study validates, if it has."""
    if (model := validated_model(home, name)) is None:
        return OwnFiles()
    contract = to_hex(model.federation.contract)
    folders = (study.folder for study in study_overview(home) if (study.contract or "").lower() == contract)
    return next(map(own_files, folders), OwnFiles())


def validation_files(training: OwnFiles, source: Source, modalities: Places, client: OwnClient) -> OwnFiles:
    """Return the training's files with what is named anew.

    Another table is read as the training's was, unless it has column settings of its own. It inherits no
    modality, since its ids may be those of other patients.
    """
    if source.place and training.source.place:
        if source.resolved().place != training.source.resolved().place:
            training = replace(training, modalities={})
        own, earlier = settings_path(source), settings_path(training.source)
        has_own = bool(source.mapping) or (own is not None and own.is_file())
        if not has_own and earlier is not None and earlier.is_file():
            source = replace(source, mapping=str(earlier))
    return training.changed(source, modalities, client)


def own_files(folder: Path) -> OwnFiles:
    """Return what a study's directory names; nothing if the site has brought no files to it."""
    if (startup := remembered(folder)) is not None:
        family = None if startup.family == "auto" else startup.family
        return OwnFiles(startup.source, startup.modalities, startup.client or OwnClient(), family)
    if (folder / member_record.FILE).exists():  # a founder's
        data = member_record.remembered(folder)
        return OwnFiles(data.source, data.modalities)
    return OwnFiles()
