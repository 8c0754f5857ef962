"""Opens a node's directory for its member, and gives its `Results`, whatever the task."""

from __future__ import annotations

import warnings
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from ledgerfed.display.wording import compose, error_wording
from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.screening import Tier, screen_study
from ledgerfed.node.runtime.storage.backlog import read_backlog
from ledgerfed.node.runtime.storage.directory import KEY, require_founded
from ledgerfed.node.runtime.storage.last_audit import last_audit, record_audit
from ledgerfed.node.runtime.storage.member_record import FILE, remembered
from ledgerfed.node.runtime.storage.showcase import is_simulated
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.replay.words import namer
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.directory_version import require_known
from ledgerfed.store.names import read_names
from ledgerfed.store.study_folders import consortium_home, is_study

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ledgerfed.audit.model_validations import ValidationStudy
    from ledgerfed.audit.report import AuditReport
    from ledgerfed.protocol.charter import StudyProposal
    from ledgerfed.protocol.configuration import FederationConfig
    from ledgerfed.protocol.manifest import Manifest
    from ledgerfed.protocol.statistics.certified_model import CertifiedModel
    from ledgerfed.results.study import Study
    from ledgerfed.results.value import Results


def open_member(directory: str | Path) -> Any:
    """Open a node's directory, whether the node runs or not; the result is its task's.

    docs/interfaces/python.md has what each task gives. Warns if the site lacks certified rounds.
    Raises:
        NotFoundError: no node has run there.
        ConfigurationError: the directory's record is damaged.
    """
    home = Path(directory)
    require_known(home)
    if not (home / FOUNDED).is_file():
        remembered(home)  # it says what the directory lacks
    if (backlog := read_backlog(home)) is not None:
        warnings.warn(backlog.warning, stacklevel=3)
    return task_for(read_federation_file(home / FOUNDED).config).open(home)


def results_in(home: Path, tier: Tier = Tier.MEMBER) -> Results:
    """Return the results in a member's directory, which needs no chain, or in a simulation's workspace."""
    from ledgerfed.audit.model_validations import last_fit
    from ledgerfed.node.runtime.studies.lost_site import with_lacking_sites
    from ledgerfed.report.scheme_results import audited_results, model_results

    config, name = require_founded(home).config, namer(read_names(home))
    manifests: Sequence[Manifest] = ()
    if config.plan is not None:
        certified = with_lacking_sites(home, screen_study(home, study_in(home, config), tier).results(name))
    elif is_members(home):
        manifests = task_for(config).kept_manifests(home)
        certified = model_results(config, manifests, name, proposal=proposal_in(home))
    elif (audited := last_audit(home)) is not None and config.risk is None:
        manifests = audited.manifests
        certified = model_results(config, manifests, name)
    else:  # a risk model's figures come from a replay of its updates
        report = _audit(home, None if audited is None else audited.bundle)
        manifests, certified = report.manifests, audited_results(report, name)
    results = with_backlog(home, certified)
    if tier is not Tier.OUTSIDE:
        results = with_local_results(home, config, results)
    fitted = last_fit(manifests)
    if fitted is None:
        return results
    from ledgerfed.node.runtime.studies.validations import Audience, site_validations

    return site_validations(home, fitted, read_validation, Audience(tier=tier)).put_first(results)


def proposal_in(home: Path) -> StudyProposal | None:
    """Return the signed proposal of the study in a folder; None for a federation that is no study."""
    from ledgerfed.membership.studies.book import StudyBook

    return StudyBook(home).record_in(home).proposal if is_study(home) else None


def range_statements_in(home: Path) -> frozenset[str]:
    """Return what the founders of the study in a folder have signed on values outside the plan's ranges."""
    from ledgerfed.membership.studies.book import StudyBook
    from ledgerfed.results.statistics.outside_range import signed_statements

    if not is_study(home):
        return frozenset()
    record = StudyBook(home).record_in(home)
    return signed_statements(record.charter, (signed.answer for signed in record.answers))


def with_backlog(home: Path, certified: Results) -> Results:
    """Return the results; at a site that is behind, their first note says so instead of an old state."""
    backlog = read_backlog(home)
    return certified if backlog is None else replace(certified, notes=(backlog.fact, *certified.notes[1:]))


def with_local_results(home: Path, config: FederationConfig, certified: Results) -> Results:
    """Return the results with what the task adds in a member's directory, or with a note on why it cannot.

    A workspace of the demo has its first member's record. No task is loaded for any other directory.
    """
    has_member = is_members(home) or (is_simulated(home) and (home / FILE).exists())
    try:
        return task_for(config).local_results(home, certified) if has_member else certified
    except LedgerFedError as error:
        why = error_wording(error, "its node has made none yet, or cannot read its data")
        return certified.with_notes(compose("This member's own results are missing: {}.", why))


def study_in(home: Path, config: FederationConfig) -> Study:
    """Return a plan as far as a node has kept it; of a simulation, as far as its chain has it."""
    from ledgerfed.node.runtime.summing import RosterTask
    from ledgerfed.protocol.model import decode_model
    from ledgerfed.protocol.replay.events import Certified
    from ledgerfed.results.study import Study

    if is_members(home) and isinstance(task := task_for(config), RosterTask):
        try:
            return Study(config, task.kept_model(home), range_statements=range_statements_in(home))
        except NotFoundError:
            return Study(config, config.genesis_model())
    if (audited := last_audit(home)) is not None and audited.manifests:
        return Study(config, decode_model(BlobStore(home / "blobs").get(audited.manifests[-1].model)))
    from ledgerfed.node.runtime.storage.audit_export import read_directory

    history = read_directory(home, None)
    hashes = [event.model for event in history.events if isinstance(event, Certified)]
    return Study(config, decode_model(history.blobs[hashes[-1]]) if hashes else config.genesis_model())


def read_validation(folder: Path, model: CertifiedModel) -> ValidationStudy:
    """Return the study of a risk model in a folder, as far as the node has kept it."""
    from ledgerfed.audit.model_validations import ValidationStudy

    study = study_in(folder, require_founded(folder).config)
    return ValidationStudy(name=folder.name, model=model, study=study)


def is_members(home: Path) -> bool:
    """Return whether a directory is a member's node, or one of its studies."""
    return (consortium_home(home) / KEY).exists()


def _audit(home: Path, kept_bundle: Path | None) -> AuditReport:
    """Return the report on a workspace: of the bundle that is kept of it, or else of a new one."""
    from ledgerfed.audit.trust import TrustInputs
    from ledgerfed.audit.verify import verify_bundle

    if kept_bundle is not None:
        report = verify_bundle(kept_bundle, TrustInputs())
        report.require_passed()
        return report
    from ledgerfed.audit.bundle import write_bundle
    from ledgerfed.node.runtime.storage.audit_export import read_directory

    with TemporaryDirectory() as scratch:
        write_bundle(read_directory(home, None), bundle := Path(scratch, "bundle.zip"))
        report = verify_bundle(bundle, TrustInputs())
        report.require_passed()
        record_audit(home, report.manifests, None if report.risk is None else bundle)
    return report
