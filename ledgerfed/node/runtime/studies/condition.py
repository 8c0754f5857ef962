"""How a study is doing at this site, from its folder alone: no key, no task and no running node is needed."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.departures import departures
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.health.standing import NodeSight, read_sight
from ledgerfed.node.runtime.refusal import refusal_to_train
from ledgerfed.node.runtime.storage.directory import JOINED
from ledgerfed.node.runtime.studies.running import lost_contract
from ledgerfed.store.study_folders import consortium_home, is_study


class StudyState(StrEnum):
    """Where the rounds of a study stand at this site."""

    ELSEWHERE = "not here"
    """It has not started, or without this site."""
    STARTING = "starting"
    RUNNING = "running"
    FINISHED = "finished"
    """Further rounds would add nothing; new data may begin one."""
    PAUSED = "paused"
    FAILED = "failed"
    LEAVING = "leaving"
    """This site has left; its node still signs until it is removed."""
    LEFT = "left"
    CLOSED = "closed"


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyCondition:
    """A study's `state`, with a `reason` if it is paused, failed, lost, or a finished training.

    So many rounds are `certified`, the newest with the number `last_round`. Unless the `node_runs`, this is
    how things stood when it stopped. It `is_final` if its plan is complete, so that no round can follow.
    """

    state: StudyState
    reason: str = ""
    certified: int = 0
    last_round: int | None = None
    node_runs: bool = False
    is_final: bool = False

    def document(self) -> dict[str, object]:
        """Return the JSON object."""
        return {
            "state": self.state.value,
            "reason": self.reason or None,
            "certified": self.certified,
            "last_round": self.last_round,
            "node_runs": self.node_runs,
        }


def study_condition(folder: Path) -> StudyCondition:
    """Return how the study in a folder is doing; for a node's directory, the study on its own contract.

    A damaged file makes the study FAILED, with the error as its reason.
    """
    sight, node = read_sight(folder), read_sight(consortium_home(folder))
    try:
        state, reason = _agreed(folder, node, sight) or _noted(sight, refusal_to_train(folder))
    except LedgerFedError as error:
        state, reason = StudyState.FAILED, str(error)
    standing = None if sight is None else sight.standing
    return StudyCondition(
        state=state,
        reason=reason,
        certified=0 if sight is None else sight.certified,
        last_round=None if standing is None else standing.last_certified,
        node_runs=node is not None and node.runs,
        is_final=_is_final(sight),
    )


def lost_files(folder: Path) -> str:
    """Return the clause for a study that this site has approved, if it no longer knows with which files."""
    return f"{folder / JOINED}, which names your files, is lost"


def _agreed(folder: Path, node: NodeSight | None, sight: NodeSight | None) -> tuple[StudyState, str] | None:
    """Return what follows from the signed documents and the federation files; None if the study may run."""
    if not is_study(folder):
        return None
    record = StudyBook(folder).record_in(folder)
    lost = lost_contract.REASON if lost_contract.is_contract_lost(folder) else ""
    if record.stage is Stage.CLOSED:
        return StudyState.CLOSED, lost
    consortium = read_federation_file(consortium_home(folder) / FOUNDED)
    own = _own_address(consortium, node)
    has_files = (folder / FOUNDED).exists()
    is_member = has_files or (own in record.founders if own else (folder / JOINED).exists())
    if record.stage is not Stage.STARTED or not is_member:
        return StudyState.ELSEWHERE, ""
    if own in record.leavers and (lost or not has_files):
        return StudyState.LEFT, ""
    if lost:
        return StudyState.FAILED, lost
    if not has_files:
        # The others keep an approval that this site's snapshot or backup lacks.
        is_named = (folder / JOINED).exists()
        return (StudyState.STARTING, "") if is_named else (StudyState.FAILED, lost_files(folder))
    if sight is not None and (sight.is_out or (own in record.leavers and _is_final(sight))):
        return StudyState.LEFT, ""
    return _shrunk(record, consortium, own, sight)


def _shrunk(
    record: StudyRecord, consortium: FederationFile, own: bytes, sight: NodeSight | None
) -> tuple[StudyState, str] | None:
    file = read_federation_file(record.folder / FOUNDED)
    paused = departures(record, file, consortium.addresses, own).paused
    if own in record.leavers:
        return StudyState.LEAVING, paused
    is_complete = sight is not None and sight.standing is not None and sight.standing.is_complete
    return (StudyState.PAUSED, paused) if paused and not is_complete else None


def _is_final(sight: NodeSight | None) -> bool:
    roster = None if sight is None or sight.standing is None else sight.standing.roster
    return roster is not None and roster.is_complete


def _noted(sight: NodeSight | None, refusal: str) -> tuple[StudyState, str]:
    if sight is not None and sight.failure:
        return StudyState.FAILED, sight.failure
    if sight is None or sight.standing is None:
        return StudyState.STARTING, ""
    roster = sight.standing.roster
    if roster is not None and roster.halted_by:
        return StudyState.PAUSED, "a member whose rows are in its sums has left, so its plan halts for good"
    if (finish := sight.standing.finish) is not None:
        return StudyState.FINISHED, finish.words
    is_complete = sight.standing.is_complete
    if refusal and not is_complete and not sight.is_finished:
        return StudyState.PAUSED, refusal
    if sight.objection and not is_complete:
        return StudyState.PAUSED, sight.objection
    return (StudyState.FINISHED if is_complete or sight.is_finished else StudyState.RUNNING), ""


def _own_address(consortium: FederationFile, node: NodeSight | None) -> bytes:
    """Return this member's address as its node has noted it; empty if it never ran."""
    index = None if node is None else node.note.get("index")
    is_known = isinstance(index, int) and 0 <= index < len(consortium.members)
    return consortium.addresses[index or 0] if is_known else b""
