"""The steps by which a statistics study's members go on without a site that may be lost for good.

Rules:
- a proposal starts without the site, and a study that has sealed no round removes it, if enough members can
  sign that. Any other study needs a successor, which takes its plan and each site's files;
- the first command of the steps is this site's next one. While it is the others' turn, they have none;
- no command skips a question, and none accepts an exposure: `runtime.studies.review.exposure` pauses the
  successor until each member has done that by name;
- the study is closed last, so that it can still go on if the site returns. Once its successor has certified
  a round, each site can close it alone.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.display.shell import shell_words
from ledgerfed.display.wording import Wording, compose, join
from ledgerfed.membership.default_privacy import SUM_OF_TWO
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import HOUR, Action, Awaits, Lack, Successor, Wait, Waiting, clock
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.condition import study_condition
from ledgerfed.node.runtime.studies.lacking import is_roster_bound
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.protocol.charter import FEWEST_IN_STUDY, Stance
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.quorum import PAIR
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.store.names import read_names
from ledgerfed.store.study_folders import consortium_home, is_study

if TYPE_CHECKING:
    from ledgerfed.results.value import Results


def with_steps_to_start(wait: Wait, waiting: Waiting) -> Wait:
    """Return a proposal's wait, with steps if it waits only for sites that are not heard."""
    record, own, remainder = waiting.record, waiting.members.get(waiting.own), wait.remainder
    unheard = _unheard(record, in_study=False)
    if record.proposal.task != STATISTICS or not unheard >= {*wait.awaited}:
        return wait
    if wait.awaits is Awaits.START and wait.action is Action.START and not record.is_hurried:
        step = f"If not, `{wait.command}` {wait.does}."
        return _with_steps(wait, wait.awaited, wait.until - HOUR, Wording(step))
    if wait.awaits is not Awaits.ANSWERS or remainder is None:
        return wait
    hears_nobody = unheard >= {*remainder.members} - {own}
    if own not in remainder.members or hears_nobody:
        return wait
    size, unconsenting = len(remainder.members), ", ".join(remainder.unconsenting)
    step = f"`ledgerfed study start {record.name}` starts it with {', '.join(remainder.members)}."
    if own in remainder.unconsenting:
        step = (
            f"each of {unconsenting} runs `ledgerfed study approve {record.name} --least {size}`. Then {step}"
        )
    elif unconsenting:
        step = f"it can start with {size} members once {unconsenting} have agreed to so few."
    return _with_steps(wait, wait.awaited, record.proposal.time, Wording(f"If not, {step}"))


def with_steps_to_go_on(wait: Wait, waiting: Waiting, lack: Lack, studies: Collection[StudyRecord]) -> Wait:
    """Return a started study's wait, with steps if it lacks sites that are not heard, or have gone."""
    record = waiting.record
    if record.proposal.task != STATISTICS or len(lack.staying) < FEWEST_IN_STUDY:
        return wait
    if wait.awaits is not Awaits.CLOSE and not _unheard(record, in_study=True) >= {*wait.awaited}:
        return wait
    if wait.awaits is Awaits.FIRST_SUM:
        step = (
            f"If not, each of the others runs `{wait.command}`, which {wait.does}. It has opened "
            "no sum, so it needs no successor, and its own sums expose nobody."
        )
        return _with_steps(wait, wait.awaited, lack.since, Wording(step))
    names = dict(zip(record.founders, read_names(record.folder), strict=False))
    lost = [member for member in names if member not in lack.staying]
    if wait.awaits not in (Awaits.RETURN, Awaits.CLOSE) or not lost:
        return wait
    staying = tuple(names[member] for member in lack.staying)
    without = ", ".join(names[member] for member in lost)
    successor = _successor(waiting, lost, studies)
    if successor is None:
        to_propose = Successor(_free_name(record), staying)
        step, wait = _proposing(record, to_propose, without), replace(wait, to_propose=to_propose)
    elif successor.start is not None and study_condition(successor.folder).last_round:
        step = compose(
            "Its successor {!r} has taken over, without {}. {} ends this study; its results so far stay.",
            successor.name,
            without,
            Wording(f"`ledgerfed study close {record.name}`", "“Close it for this site”"),
        )
        wait = replace(wait, until=min(wait.until, successor.start.start.time, int(time.time())))
    elif successor.waits_for(waiting.own):
        approving = Wording(
            f"`ledgerfed study approve {successor.name}` approves it with the same files, and asks first.",
            "Your custodian answers on its page.",
        )
        step = compose("Its successor {!r} is proposed, without {}. {}", successor.name, without, approving)
    else:
        step = compose(
            "Its successor {!r}, without {}, has yet to make its first sum.", successor.name, without
        )
    if wait.awaits is Awaits.CLOSE:
        return replace(wait, steps=compose("It cannot go on without {}. {}", without, step), since=lack.since)
    return _with_steps(wait, wait.awaited, lack.since, step)


def with_lacking_sites(folder: Path, results: Results) -> Results:
    """Return a plan's results; those of a successor are headed by the predecessor's sites that they lack."""
    if not is_study(folder):
        return results
    book = StudyBook(folder)
    record, names = book.record_in(folder), member_names(book, require_founded(book.home))
    earlier = (
        study for study in book.read().values() if study.proposal.hash() == record.proposal.predecessor
    )
    lacking = [member for study in earlier for member in study.founders if member not in record.founders]
    if not lacking:
        return results
    sites = ", ".join(names.get(member, to_hex(member)) for member in lacking)
    return replace(
        results, heading=f"These results lack {sites}, which took part in the study before this one."
    )


def _with_steps(wait: Wait, awaited: Sequence[str], since: int, step: str) -> Wait:
    waited = (
        f"It has waited for {', '.join(awaited)} since {clock(since)}, and goes on by itself if "
        f"{'that site returns' if len(awaited) == 1 else 'those sites return'}."
    )
    return replace(wait, steps=join(" ", [waited, step]), since=since)


def _proposing(record: StudyRecord, successor: Successor, without: str) -> Wording:
    """Return all steps to a successor, and what it shows of the sites that it is `without`."""
    name, staying = successor.name, successor.members
    purpose = f"The plan of {record.name}, without {without}"
    options = ["--from", record.name, "--invite", ",".join(staying), "--purpose", purpose]
    of_two = ""
    if len(staying) == PAIR:
        options += ["--privacy", SECURE_SUM]
        of_two = f" By that they accept that, {SUM_OF_TWO}."
    command = shell_words("ledgerfed", "study", "propose", name, *options)
    steps = Wording(
        f"One of {', '.join(staying)} runs `{command}`, and each other `ledgerfed study approve {name}`."
        f"{of_two}",
        f"One of {', '.join(staying)} drafts it with “Draft a successor”, and the others approve it.",
    )
    sight = read_sight(record.folder)
    if sight is not None and sight.standing is not None and not is_roster_bound(sight.standing):
        risk = (
            f"This study has opened no sum, but if it did, the difference would show the figures of {without}"
        )
    else:
        risk = f"The difference between the two studies' sums can show the figures of {without}"
    return compose(
        "To go on without {} for good, run the same plan on the same files in a successor. {} {}. If that "
        "exposes one or two sites that have not allowed it, the successor pauses until each of its members "
        "has accepted it. Close this study last.",
        without,
        steps,
        risk,
    )


def _successor(
    waiting: Waiting, lost: Sequence[bytes], studies: Collection[StudyRecord]
) -> StudyRecord | None:
    """Return this site's successor without the `lost`: one that has sums, or else the oldest under way."""
    own, predecessor, under_way = waiting.own, waiting.record.proposal.hash(), []
    for study in studies:
        has_lost = any(study.stance_of(member) is Stance.APPROVE for member in lost)
        if study.proposal.predecessor != predecessor or study.proposal.task != STATISTICS or has_lost:
            continue
        if own in study.founders and study_condition(study.folder).last_round:
            return study
        is_willing = own in study.invited and study.stance_of(own) in (None, Stance.APPROVE)
        may_start = replace(waiting, record=study).of_proposal(int(time.time())) is not None
        if is_willing and (may_start or (study.stage is Stage.STARTED and own in study.founders)):
            under_way.append(study)
    return under_way[0] if under_way else None


def _free_name(record: StudyRecord) -> str:
    book = StudyBook(record.folder)
    names = (f"{record.name[:36]}-{number}" for number in count(2))  # a name has 40 characters at most
    return next(name for name in names if not book.is_taken(name))


def _unheard(record: StudyRecord, *, in_study: bool) -> set[str]:
    """Return the members of the study, or else of the consortium, that this site's node does not hear."""
    folder = record.folder if in_study else consortium_home(record.folder)
    sight = read_sight(folder)
    if sight is None or not sight.runs:
        return set()
    return {name for index, name in enumerate(read_names(folder)) if index in sight.away}
