"""Holds a site's policy against the studies that it has approved, for an operator who has edited it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.policy import Policy, policy_path, read_policy
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import founded, require_home
from ledgerfed.node.runtime.storage.patient_record import read_patients
from ledgerfed.node.runtime.studies.proposals.roles import own_outline
from ledgerfed.node.runtime.studies.review import min_cell
from ledgerfed.node.runtime.studies.review.overlap import SiteStudy, Standing, overlap_of, site_studies
from ledgerfed.node.runtime.studies.review.site_view import present_patients


@dataclass(frozen=True, slots=True)
class PolicyCheck:
    """The `policy` at `path`, None without a file; and the site's `studies`, with the limits they break.

    `notice` is what the operator has yet to accept, if anything.
    """

    path: Path
    policy: Policy | None
    studies: tuple[tuple[SiteStudy, tuple[str, ...]], ...]
    notice: str | None = None

    def lines(self) -> list[str]:
        """Return it in words."""
        if self.policy is None:
            lines = [f"there is no {self.path}, so no limit is set; `ledgerfed policy init` writes one"]
        else:
            lines = [f"{self.path} is valid:", *(f"  {line}" for line in self.policy.lines())]
        if self.studies:
            lines.append("studies with this site's data:")
        for study, objections in self.studies:
            then = "gets no more data" if study.has_spent else "gets no data"
            lines += [f"  {study}", *(f"    {then}: {line}" for line in objections)]
        return lines if self.notice is None else [*lines, f"{self.notice}. {min_cell.REMEDY}"]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {
            "file": str(self.path),
            "policy": None if self.policy is None else self.policy.document(),
            "studies": [study.document() | {"objections": [*against]} for study, against in self.studies],
            "notice": self.notice,
        }


def check_policy(directory: Path) -> PolicyCheck:
    """Return a site's policy with what it means for its studies; ConfigurationError: it is damaged."""
    require_home(directory)
    book, path, policy = StudyBook(directory), policy_path(directory), read_policy(directory)
    studies = () if founded(book.home) is None else site_studies(book.home)
    found = tuple((one, tuple(_objections(policy, book, one, studies))) for one in studies)
    notice = min_cell.NOTICE if min_cell.is_awaited(book.home, policy, studies) else None
    return PolicyCheck(path, policy if path.exists() else None, found, notice)


def _objections(
    policy: Policy, book: StudyBook, study: SiteStudy, studies: tuple[SiteStudy, ...]
) -> Iterator[str]:
    if study.folder is None or study.standing is Standing.ENDED:
        return
    file = founded(study.folder)
    members = {*(file.addresses[at] for at in file.places.values())} if file is not None else set()
    if study.folder != book.home:
        record = book.record_in(study.folder)
        members = (members or {*(record.founders or record.invited)}) - {*record.leavers}
    outline = study.outline if file is None else own_outline(file.config, study.folder)
    yield from policy.objections(outline, len(members))
    has_budget = policy.max_epsilon is not None and outline.epsilon is not None
    if not (policy.min_patients or has_budget):
        return
    if (patients := present_patients(study, CallbackReporter(lambda _: None))) is not None:
        overlap = overlap_of([one for one in studies if one is not study], outline, patients, Source(""))
        yield from policy.own_objections(patients.count, overlap.joint_epsilon)
    elif (kept := read_patients(study.path)) is not None:  # its rows are fixed
        yield from policy.own_objections(len(kept.marks), None)
