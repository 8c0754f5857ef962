"""A study's steps for its Progress tab: which are done, which is current, and for whom that waits.

It reads the study's folder, and opens no index. Its sentences name no command, so everybody can read them.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ledgerfed.membership.studies.record import Stage
from ledgerfed.membership.studies.waiting import Awaits, Wait, clock
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.overview import DAMAGED, ERASED, LAPSED, STOPPED, Part, StudySummary
from ledgerfed.node.runtime.studies.review.exposure import Exposure
from ledgerfed.protocol.replay.words import namer
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.store.names import read_names
from ledgerfed.store.study_folders import consortium_home

_AWAITED: Final = {
    Awaits.ANSWERS: "Waiting for an answer from {}.",
    Awaits.INVITATIONS: "Waiting for {} to accept a further site.",
    Awaits.FEWER: "Waiting for {} to agree to a smaller study.",
    Awaits.PARTNERS: "Waiting for {} to invite a partner: all others have declined.",
    Awaits.START: "Waiting for the node of {} to start the study.",
    Awaits.FIRST_SUM: "Waiting for {} to send the first sum.",
    Awaits.RETURN: "Waiting for {} to send again.",
    Awaits.CLOSE: "The study cannot go on with {} alone.",
    Awaits.SITE: "Waiting for this site, {}: its node sends nothing.",
}
_OF_STATES: Final[dict[str, str]] = {
    Stage.WITHDRAWN: "The proposer has withdrawn the study.",
    LAPSED: "The proposal has lapsed: too few sites approved it in time.",
    Stage.CLOSED: "The study is closed.",
    ERASED: "This site has erased all of the study but the signed documents.",
    DAMAGED: "The study's files at this site are damaged.",
    STOPPED: "This site's node does not run.",
    StudyState.STARTING: "The sites' nodes are preparing the first round.",
    StudyState.FINISHED: "The study is finished.",
    StudyState.PAUSED: "The study is paused at this site.",
    StudyState.FAILED: "The study fails at this site; its node tries again by itself.",
    StudyState.LEAVING: "This site has left the study; its node signs until the others have removed it.",
    StudyState.LEFT: "This site has left the study.",
}
_AWAITS_CHECK: Final = "Waiting for this site's custodian to check results before others get them."
_HELD_UP: Final = (DAMAGED, STOPPED, StudyState.PAUSED, StudyState.FAILED)


class Status(StrEnum):
    """How far a step is; the values are shown."""

    DONE = "done"
    CURRENT = "now"
    STOPPED = "stopped"
    AHEAD = "ahead"


class Place(StrEnum):
    """A study's steps, in their order."""

    PROPOSED = "Proposed"
    ANSWERS = "Sites answer"
    START = "Start"
    ROUNDS = "Rounds"
    OUTPUT_CHECK = "Output check"
    RESULTS = "Results"
    CLOSED = "Closed"


@dataclass(frozen=True, slots=True)
class Step:
    """A step with its `title`, and a `note` of a few words."""

    title: str
    status: Status
    note: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """How far a study is.

    Attributes:
        headline: for whom the current one of the `steps` waits.
        notes: which sites are not heard.
        deadline: what follows if the wait goes on, and when; empty if it waits for nobody.
        awaits_check: results wait for this site's custodian.
    """

    steps: list[Step]
    headline: str
    notes: list[str]
    deadline: str
    awaits_check: bool


def progress_of(
    study: StudySummary, outputs: Sequence[str] = (), exposures: Sequence[Exposure] = ()
) -> Progress:
    """Return how far a study is.

    `outputs` are the states of its results that need a custodian's check, and `exposures` what must be
    accepted before its first sum.
    """
    is_held = "waiting" in outputs
    current = _place_of(study, is_held=is_held)
    places = [*Place]
    if not outputs:
        places.remove(Place.OUTPUT_CHECK)
    if study.is_root:
        places = places[places.index(Place.START) : -1]
    notes = _step_notes(study, outputs)
    steps = [
        Step(_title(study, place), _status(study, place, current), notes.get(place, "")) for place in places
    ]
    headline = " ".join(dict.fromkeys(map(_of_exposure, exposures))) or _headline(study)
    return Progress(
        steps=steps,
        headline=_AWAITS_CHECK if current is Place.OUTPUT_CHECK else headline,
        notes=_absences(study),
        deadline=_deadline(study.wait),
        awaits_check=is_held,
    )


def join_names(names: Iterable[str]) -> str:
    """Return names as a sentence lists them: north, east and south."""
    *first, last = [*names] or [""]
    return f"{', '.join(first)} and {last}" if first else last


def _place_of(study: StudySummary, *, is_held: bool) -> Place:
    if study.contract is None and study.state != DAMAGED:
        is_due = study.wait is not None and study.wait.awaits is Awaits.START
        return Place.START if is_due else Place.ANSWERS
    if is_held and study.state in (StudyState.FINISHED, Stage.CLOSED):
        return Place.OUTPUT_CHECK
    if study.state in (Stage.CLOSED, ERASED) and not study.is_root:
        return Place.CLOSED
    return Place.RESULTS if study.state == StudyState.FINISHED else Place.ROUNDS


def _status(study: StudySummary, place: Place, current: Place) -> Status:
    order = [*Place]
    if order.index(place) > order.index(current):
        return Status.AHEAD
    if place is not current:
        is_left_out = place in (Place.ROUNDS, Place.RESULTS) and not study.last_round
        return Status.STOPPED if is_left_out else Status.DONE
    if place is Place.CLOSED:
        return Status.DONE
    is_stopped = study.state in (*_HELD_UP, Stage.WITHDRAWN, LAPSED, ERASED, StudyState.LEFT)
    return Status.STOPPED if is_stopped else Status.CURRENT


def _title(study: StudySummary, place: Place) -> str:
    return "Sums" if place is Place.ROUNDS and study.task == STATISTICS else str(place)


def _step_notes(study: StudySummary, outputs: Sequence[str]) -> dict[Place, str]:
    notes = {}
    if study.answers:
        approved = [reply for reply in study.answers if reply.part in (Part.APPROVED, Part.MEMBER, Part.LEFT)]
        notes[Place.PROPOSED] = f"by {study.proposer}"
        notes[Place.ANSWERS] = f"{len(approved)} of {len(study.answers)} approved"
    if study.contract is not None:
        founders = [reply for reply in study.answers if reply.part in (Part.MEMBER, Part.LEFT)]
        notes[Place.START] = f"with {len(founders or study.members)} sites"
    if study.last_round:
        notes[Place.ROUNDS] = f"round {study.last_round} certified"
    if outputs:
        notes[Place.OUTPUT_CHECK] = f"{len(outputs) - outputs.count('waiting')} of {len(outputs)} decided"
    if refused := outputs.count("refused"):
        notes[Place.OUTPUT_CHECK] += f", {refused} not released"
    if voters := [reply for reply in study.answers if reply.votes_to_close]:
        notes[Place.CLOSED] = f"{len(voters)} voted for it"
    return notes


def _headline(study: StudySummary) -> str:
    if study.wait is not None and study.state not in (STOPPED, StudyState.FAILED):
        return _AWAITED[study.wait.awaits].format(join_names(study.wait.awaited))
    if study.state == StudyState.RUNNING:
        return _of_the_round(study)
    return _OF_STATES.get(study.state, "The study has started without this site.")


def _of_exposure(exposure: Exposure) -> str:
    others = join_names(exposure.awaited)
    who = f"{exposure.site}, or else {others}," if exposure.may_answer else others
    return f"Waiting for {who} to accept that this study would show the figures of {exposure.site}."


def _of_the_round(study: StudySummary) -> str:
    """Return for whom the round under way waits, as this site's node has noted it."""
    sight = read_sight(study.folder)
    if sight is None or (standing := sight.standing) is None:
        return "The study runs."
    name = namer(read_names(study.folder))
    if standing.phase != "open":
        committee = [name(member) for member in standing.committee if member not in sight.away]
        return f"Waiting for {join_names(committee)} to check and sign round {standing.round}."
    turnout = sight.turnout
    is_wanted = standing.roster is not None or (turnout is not None and turnout.since is not None)
    if not is_wanted:
        return "Waiting for new data: the next round begins when sites have some."
    sent = () if turnout is None else turnout.sent
    awaited = [name(member) for member in standing.senders if member not in (*sent, *sight.away)]
    if not awaited:
        return f"All have sent for round {standing.round}; the committee seals it next."
    return f"Waiting for {join_names(awaited)} to send for round {standing.round}."


def _absences(study: StudySummary) -> list[str]:
    """Return which of the sites that the study needs, or could use, this site's node does not hear."""
    if study.has_ended or study.state == StudyState.FINISHED:
        return []
    if study.contract is None:
        folder = consortium_home(study.folder)
        wanted = [reply.member for reply in study.answers if reply.part is not Part.DECLINED]
    else:
        folder, wanted = study.folder, [*study.members]
    sight = read_sight(folder)
    if sight is None or not sight.runs:
        return []
    name = namer(read_names(folder))
    away = [name(member) for member in sorted(sight.away) if name(member) in wanted]
    if not away:
        return []
    sentences = [f"This site's node does not hear {join_names(away)}."]
    if study.state == StudyState.RUNNING and study.wait is None:
        sentences.append("The others go on meanwhile.")
    return sentences


def _deadline(wait: Wait | None) -> str:
    if wait is None:
        return ""
    word = "Since" if wait.until <= time.time() else "From"
    return f"{word} {clock(wait.until)}, {wait.at_deadline}."
