"""The studies of the served directory, as far as a reader may know them. It opens no study's index."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Lock
from typing import Final
from urllib.parse import quote

from fastapi import Request

from ledgerfed.errors import LedgerFedError, NotFoundError, StoreError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.health.concerns import Concern
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.choosing import is_bare
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.node.runtime.studies.overview import DAMAGED, StudySummary, study_overview
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders, study_name
from ledgerfed_api.access import STUDY_PREFIX, base_of, is_guarded, person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.condition import study_concerns
from ledgerfed_api.demo_federations import name_below, other_federations
from ledgerfed_api.problems import KeyRequiredError
from ledgerfed_api.readers import ReaderScope

BROKEN: Final = (DAMAGED, StudyState.FAILED)
"""The states in which a study's `detail` is an error, which may quote the member's files."""
STUDIES_ARE_PRIVATE: Final = (
    "studies are private; ask the member for a key (`ledgerfed key reader NAME --study STUDY`)"
)
_REASON_AT_HOME: Final = "`ledgerfed study list` on the member's machine gives the reason"


@dataclass(frozen=True, slots=True)
class ListedStudy:
    """A study with its signed `record`, which a root study and a damaged one lack.

    Its resources are below `base`, and its rules are `config`; both are None if it has no rounds here. All
    paths of the server begin with `top`.
    """

    summary: StudySummary
    record: StudyRecord | None
    base: str | None
    config: FederationConfig | None
    concerns: tuple[Concern, ...]
    top: str = ""

    @property
    def page(self) -> str:
        """The path of its page."""
        return self.top + page_of(self.summary.folder, self.summary.name)

    @property
    def is_held_up(self) -> bool:
        """Whether it should make rounds at this site, and cannot."""
        is_stopped = self.summary.state in (*BROKEN, StudyState.PAUSED)
        return is_stopped or any(one.stops for one in self.concerns)


def page_of(directory: Path, name: str) -> str:
    """Return the path of the page of the study in a folder, or of the root study `name`."""
    return STUDY_PREFIX + quote(study_name(directory) if is_study(directory) else name, safe="")


class StudyDirectory:
    """The studies of a node's directory; a study's folder has only itself. Threads may share it."""

    def __init__(self, directory: Path) -> None:
        self._directory, self._home = directory, consortium_home(directory)
        self._book, self._lock = StudyBook(directory), Lock()

    def is_consortium(self) -> bool:
        """Return whether the directory has studies in folders, or was founded to have them."""
        return bool(study_folders(self._directory)) or is_bare(self._directory)

    def are_listed(self) -> bool:
        """Return whether pages, health and metrics speak of studies: a lone federation's do not."""
        return is_study(self._directory) or self.is_consortium()

    def names_by_address(self) -> dict[bytes, str]:
        """Return the names of the consortium's present and former members."""
        return member_names(StudyBook(self._home), require_founded(self._home))

    def readable(self, request: Request) -> list[ListedStudy]:
        """Return the studies that a request may read, oldest first; raises as `everything`."""
        return [study for study, is_told in self.everything(request) if is_told]

    def named(self, request: Request, name: str) -> ListedStudy:
        """Return a study; one that may not be read is refused as one that does not exist.

        Raises:
            NotFoundError: there is none. KeyRequiredError: a stranger asks, who may not know that.
        """
        for study in self.readable(request):
            if study.summary.name == name:
                return study
        if self.is_consortium() and person_of(request).scope is None:
            raise KeyRequiredError(STUDIES_ARE_PRIVATE)
        raise NotFoundError("there is no such study, or none that this key reads; /v1/studies lists them")

    def everything(self, request: Request) -> list[tuple[ListedStudy, bool]]:
        """Return each study, and whether a request may read it; StoreError: they cannot be listed."""
        if not (self._home / FOUNDED).exists():
            return []
        person = person_of(request)
        scope, at_home = person.scope, person.sees_own
        try:
            with self._lock:
                summaries, records = self._summaries(request), self._book.read()
        except LedgerFedError as error:
            why = str(error) if at_home else "the same address on the member's machine says why"
            raise StoreError(f"the studies cannot be listed: {why}") from error
        told = {one.name for one in summaries if _covers(scope, one.folder)}
        found = []
        for summary in filter(self._is_served, summaries):
            record = None if summary.is_root else records.get(summary.name)
            shown = _without_secrets(summary, record, told, at_home=at_home)
            if shown.wait is not None and len(told) < len(summaries):  # its steps may name another study
                shown = replace(shown, wait=replace(shown.wait, steps="", to_propose=None))
            listed = self._listed(shown, record, request, at_home=at_home)
            found.append((replace(listed, top=top_of(request.scope)), _covers(scope, summary.folder)))
        return found

    def _summaries(self, request: Request) -> list[StudySummary]:
        """Return the directory's studies; the demo's further federations are named after their tasks."""
        own = study_overview(self._home)
        if (name := name_below(request.scope, self._directory)) is not None:
            return [replace(one, name=name) for one in own]
        others = other_federations(request.scope, self._directory).items()
        return [*own, *(replace(one, name=task) for task, place in others for one in study_overview(place))]

    def _is_served(self, summary: StudySummary) -> bool:
        return not is_study(self._directory) or _is_same(summary.folder, self._directory)

    def _listed(
        self, summary: StudySummary, record: StudyRecord | None, request: Request, *, at_home: bool
    ) -> ListedStudy:
        folder = summary.folder
        if summary.state == DAMAGED or not (folder / FOUNDED).exists():
            return ListedStudy(summary, record, None, None, ())
        try:
            config, concerns = (
                read_federation_file(folder / FOUNDED).config,
                study_concerns(folder, at_home=at_home),
            )
        except (LedgerFedError, OSError) as error:
            damaged = replace(summary, state=DAMAGED, detail=str(error) if at_home else _REASON_AT_HOME)
            return ListedStudy(damaged, record, None, None, ())
        below = "" if _is_same(folder, self._directory) else STUDY_PREFIX + summary.name
        return ListedStudy(summary, record, base_of(request.scope) + below, config, concerns)


def _without_secrets(
    summary: StudySummary, record: StudyRecord | None, told: set[str], *, at_home: bool
) -> StudySummary:
    """Return a summary that names only studies that may be `told`, and quotes no file away from home."""
    before = None if record is None else record.proposal.predecessor
    if before is not None and summary.predecessor not in told:
        summary = replace(summary, predecessor=to_hex(before))
    if at_home:
        return summary
    without_place = summary.detail.replace(f"{summary.folder}{os.sep}", "")
    return replace(summary, detail=_REASON_AT_HOME if summary.state in BROKEN else without_place)


def _covers(scope: ReaderScope | None, folder: Path) -> bool:
    return not is_guarded(folder) or (scope is not None and scope.covers(folder))


def _is_same(one: Path, other: Path) -> bool:
    return os.path.abspath(one) == os.path.abspath(other)
