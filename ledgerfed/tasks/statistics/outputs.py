"""Output checking at a site: which statistics wait for its custodian, and their release.

Rules:
- a result waits if `output_checks` has a reason, against all statistics studies that have run at this site;
- a study that is erased or damaged cannot be compared, and that is a reason too;
- a custodian releases or refuses by the digest of the result and the reasons that it has read;
- a release holds for that certified table alone. It outlasts a later neighbour, which waits itself;
- a refusal outlasts its reasons;
- the site's record has a release before it takes effect.
"""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Any, Literal

from ledgerfed.errors import ConflictError, LedgerFedError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.results import study_in
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.results.statistics.disclosure.release import WITHHELD, release_analysis
from ledgerfed.results.statistics.outside_range import with_range_note
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.study import Study
from ledgerfed.results.value import RUNNING, Table
from ledgerfed.store.releases import Decision, keep_decision, read_decisions
from ledgerfed.store.site_record import HOLD, RELEASE, acting_person, note
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders
from ledgerfed.tasks.statistics.output_checks import reasons_to_check
from ledgerfed.tasks.statistics.settings import StatisticsSettings


@dataclass(frozen=True, slots=True, kw_only=True)
class Output:
    """A result that needs a custodian's check.

    Attributes:
        study: the name of its study, which is in `folder`.
        result: as researchers and readers would get it.
        result_hash: of the plan and the certified table.
        reasons: why it needs the check; they have exact counts.
        decision: the custodian's newest; None while it waits for one.
    """

    study: str
    folder: Path
    result: AnalysisResult
    result_hash: str
    reasons: tuple[str, ...]
    decision: Decision | None = None

    @property
    def state(self) -> Literal["waiting", "released", "refused"]:
        """What the custodian has decided; others get it only if it is released."""
        if self.decision is None:
            return "waiting"
        return "released" if self.decision.is_released else "refused"

    @property
    def preview(self) -> Table:
        """The table that others would get, without the line that calls it released."""
        return replace(table_of(self.result), marking="")

    @property
    def digest(self) -> str:
        """The hash of what a custodian reads before a release."""
        return _hash(self.result_hash, self.reasons)

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {
            "study": self.study,
            "result": self.result.name,
            "digest": self.digest,
            "reasons": [*self.reasons],
            "state": self.state,
            "decided_by": None if self.decision is None else self.decision.person,
            "decided_at": None if self.decision is None else self.decision.time,
        }


@dataclass(frozen=True, slots=True)
class _SiteStudy:
    name: str
    folder: Path
    study: Study


@dataclass(frozen=True, slots=True)
class _LostStudy:
    """A study whose results are not here: the `reason` for a check, and its `columns` if they are known."""

    folder: Path
    reason: str
    columns: frozenset[str] | None = None


def site_outputs(directory: Path, study: str | None = None) -> list[Output]:
    """Return the results that need a check, released or not: of all studies, or of one.

    Raises:
        NotFoundError: the node has no statistics of that study.
        StoreError: its releases cannot be read.
    """
    studies = tuple(_site_studies(directory))
    readable = [known for known in studies if isinstance(known, _SiteStudy)]
    chosen = [known for known in readable if study in (None, known.name)]
    if study is not None and not chosen:
        names = ", ".join(known.name for known in readable) or "none"
        raise NotFoundError(f"this site has no statistics of a study {study!r:.80}; it has those of: {names}")
    return [output for known in chosen for output in _with_decisions(known, studies)]


def study_outputs(folder: Path | None, exact: Study) -> list[Output]:
    """Return the outputs of the `exact` study in a folder; a bundle's, without one, is checked alone."""
    if folder is None:
        outputs = _outputs(_SiteStudy(exact.config.name, Path(), exact), ())
        return [output for output in outputs if output.reasons]
    return _with_decisions(_site_study(folder, exact), tuple(_site_studies(folder, but=folder)))


def output_named(directory: Path, study: str, result: str) -> Output:
    """Return one of `site_outputs`; NotFoundError: no result of that name needs a check."""
    outputs = {output.result.name: output for output in site_outputs(directory, study)}
    if result not in outputs:
        names = ", ".join(map(repr, outputs)) or "none"
        raise NotFoundError(f"no result {result!r:.80} of {study!r} needs a release; these do: {names}")
    return outputs[result]


def decide_output(directory: Path, study: str, result: str, digest: str, *, releases: bool) -> Output:
    """Release or refuse a result in the name of who is `acting`; a repetition changes nothing.

    Raises:
        ConflictError: the result or its reasons have another digest. NotFoundError: as `output_named`.
    """
    output = output_named(directory, study, result)
    if output.digest != digest:
        raise ConflictError(f"{result!r} or its reasons are no longer what you have read; read them again")
    if output.decision is not None and output.decision.is_released == releases:
        return output
    decision = Decision(result, acting_person(), int(time.time()), [*output.reasons], is_released=releases)
    note(directory, RELEASE if releases else HOLD, study, what=result, result=output.result_hash, always=True)
    keep_decision(output.folder, output.result_hash, decision)
    return replace(output, decision=decision)


def _site_studies(directory: Path, but: Path | None = None) -> Iterator[_SiteStudy | _LostStudy]:
    home = consortium_home(directory)
    for folder in (home, *study_folders(home)):
        if but is not None and folder.resolve() == but.resolve():
            continue
        try:
            if (folder / FOUNDED).exists():
                config = read_federation_file(folder / FOUNDED).config
                if isinstance(config.plan, AnalysisPlan):
                    yield _site_study(folder, study_in(folder, config))
            elif folder != home:
                yield from _erased_study(folder)
        except LedgerFedError as error:
            yield _LostStudy(folder, f"It cannot be compared with the study {folder.name!r}: {error}.")


def _site_study(folder: Path, study: Study) -> _SiteStudy:
    return _SiteStudy(folder.name if is_study(folder) else study.config.name, folder, study)


def _erased_study(folder: Path) -> Iterator[_LostStudy]:
    record = StudyBook(folder).record_in(folder)
    if record.is_erased and record.proposal.task == STATISTICS:
        plan = StatisticsSettings.from_document(json.loads(record.proposal.settings)).require_plan()
        reason = (
            f"It cannot be compared with the erased study {folder.name!r}, which had some of its columns."
        )
        yield _LostStudy(folder, reason, frozenset(plan.codebook))


def _with_decisions(checked: _SiteStudy, studies: tuple[_SiteStudy | _LostStudy, ...]) -> list[Output]:
    place = checked.folder.resolve()
    outputs = _outputs(checked, tuple(other for other in studies if other.folder.resolve() != place))
    decisions = read_decisions(checked.folder)
    decided = (replace(output, decision=decisions.get(output.result_hash)) for output in outputs)
    return [output for output in decided if output.reasons or output.decision]


@lru_cache(maxsize=128)
def _outputs(checked: _SiteStudy, others: tuple[_SiteStudy | _LostStudy, ...]) -> tuple[Output, ...]:
    """Compare a study with the others once; an open page asks every few seconds."""
    plan, results = checked.study.config.plan, _exact_results(checked.study)
    assert isinstance(plan, AnalysisPlan)
    compared = {other.name: _exact_results(other.study) for other in others if isinstance(other, _SiteStudy)}
    of_lost = tuple(
        other.reason
        for other in others
        if isinstance(other, _LostStudy) and (other.columns is None or other.columns & plan.codebook.keys())
    )
    by_result, outputs = reasons_to_check(plan, results, compared), []
    certified = {table["name"]: table for table in checked.study.progress.tables}
    for result in results:
        reasons = by_result.get(result.name, ()) + (of_lost if result.rows else ())
        if (shown := release_analysis(result)).status not in (RUNNING, WITHHELD):
            result_hash = _hash(plan.document(), certified[result.name])
            outputs.append(
                Output(
                    study=checked.name,
                    folder=checked.folder,
                    result=with_range_note(shown, checked.study.range_statements),
                    result_hash=result_hash,
                    reasons=reasons,
                )
            )
    return tuple(outputs)


@lru_cache(maxsize=128)
def _exact_results(study: Study) -> tuple[AnalysisResult, ...]:
    return tuple(study.tables(str).values())


def _hash(*parts: object) -> str:
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()
