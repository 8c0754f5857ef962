"""For whom a study waits, until when, and the one command that moves it on: the table of its waiting states.

Rules:
- every waiting state has a deadline. WAYS_OUT says what follows from it, and docs/operate/studies.md too;
- the command is one that the site which asks can run now. Once all sites have run theirs, or the deadline
  has passed, the study has left the state. Its `Action` is also what a page's button does;
- where the approvers can go on without somebody, the state has that `Remainder` and whose consent it lacks;
- a proposal that has lapsed waits for nobody, and a further approval revives it;
- it is all pure: the caller says what the rounds lack, and what time it is.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from enum import StrEnum
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.protocol.charter import FEWEST_IN_STUDY, LAST_TIME, Charter
from ledgerfed.protocol.hashing import to_hex

HOUR, DAY = 3_600, 86_400
LAPSE_SECONDS: Final = 14 * DAY
"""A proposal that cannot start lapses so long after its deadline or its newest answer."""
TURN_SECONDS, TURN_BLOCKS = 15, 10
"""The longer of the two is one node's turn to deploy a study, and to tell the others."""


class Awaits(StrEnum):
    """What a study waits for."""

    ANSWERS = "answers"
    INVITATIONS = "invitations"
    FEWER = "consent to fewer"
    PARTNERS = "partners"
    START = "start"
    FIRST_SUM = "first sum"
    RETURN = "return"
    CLOSE = "close"
    SITE = "this site"


class Action(StrEnum):
    """What a site can do next for a waiting study."""

    START = "start"
    INVITE = "invite"
    CONSENT = "consent to fewer"
    REMOVE = "remove"
    CLOSE = "close"
    SHOW = "show"
    DIAGNOSE = "diagnose"


_COMMANDS: Final = {
    Action.START: "study start {study}",
    Action.INVITE: "study invite {study} {member}",
    Action.CONSENT: "study approve {study} --least {least}",
    Action.REMOVE: "remove {member} --study {study}",
    Action.CLOSE: "study close {study}",
    Action.SHOW: "study show {study}",
    Action.DIAGNOSE: "status --study {study}",
}


@dataclass(frozen=True, slots=True)
class WayOut:
    """The `action` of a waiting state; what it `does`; what follows `at_deadline`."""

    action: Action
    does: str
    at_deadline: str = ""

    @property
    def command(self) -> str:
        """The action's command after `ledgerfed`, with fields for `study`, `member` and `least`."""
        return _COMMANDS[self.action]


_LAPSES, _CLOSES = "it lapses", "each site can close it alone"
WAYS_OUT: Final = {
    Awaits.ANSWERS: WayOut(
        Action.START,
        "starts it now with those who have approved",
        "it starts with those who have approved",
    ),
    Awaits.INVITATIONS: WayOut(
        Action.INVITE,
        "accepts that member as a partner",
        "it starts without that member, or lapses",
    ),
    Awaits.FEWER: WayOut(
        Action.CONSENT,
        "at each of them lets it go on with {least} members",
        "a proposal lapses, and each site can close a study alone",
    ),
    Awaits.PARTNERS: WayOut(Action.INVITE, "asks one more member", _LAPSES),
    Awaits.START: WayOut(Action.START, "starts it from this site", "the node of another approver starts it"),
    Awaits.FIRST_SUM: WayOut(
        Action.REMOVE,
        "votes to go on without that member",
        "the nodes vote to go on without them, if all approvals allow that",
    ),
    Awaits.RETURN: WayOut(Action.CLOSE, "votes to end it; a successor can have other members", _CLOSES),
    Awaits.CLOSE: WayOut(Action.CLOSE, "ends it; a successor can have other members", _CLOSES),
    Awaits.SITE: WayOut(Action.DIAGNOSE, "gives the cause and its remedy", _CLOSES),
}
SHOW: Final = WayOut(Action.SHOW, "says what it needs")
"""For a site that has not answered, or has no command of the state."""
CLOSE: Final = WAYS_OUT[Awaits.CLOSE]
_OF_ANSWERS: Final = (Awaits.ANSWERS, Awaits.INVITATIONS, Awaits.FEWER, Awaits.PARTNERS)


@dataclass(frozen=True, slots=True, kw_only=True)
class Remainder:
    """The members with which a waiting study can go on, all by name.

    Attributes:
        members: those who have approved, or after the start those who can send.
        without: those whom it would leave out.
        unconsenting: the members whose approvals hold only for a larger study.
    """

    members: tuple[str, ...]
    without: tuple[str, ...]
    unconsenting: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Successor:
    """A free `name` for a study's successor, and the `members` to invite."""

    name: str
    members: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Wait:
    """A study waits for something of its `awaited` members, by name, `until` a Unix time.

    Attributes:
        action: this site's next one; `member` is whom it invites or removes, if it does.
        command: that action in a terminal; `does` says what it does.
        at_deadline: what follows at `until`.
        is_own: the others wait for a document that this site signs.
        remainder: with whom the study can go on; None if it cannot do with fewer.
        steps: sentences on how to go on without a site that may be lost (`runtime.studies.lost_site`), for
            which it has waited `since` a Unix time; empty if it waits for none. They may name other studies.
        to_propose: the successor that those steps begin with, until somebody has proposed one.
    """

    awaits: Awaits
    awaited: tuple[str, ...]
    until: int
    command: str
    does: str
    at_deadline: str
    is_own: bool = False
    action: Action = Action.SHOW
    member: str | None = None
    remainder: Remainder | None = None
    steps: str = ""
    since: int | None = None
    to_propose: Successor | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Lack:
    """What the rounds of a study lack, `since` a Unix time.

    The `staying` members can send, and the `absent` are awaited. It `may_shrink` if it could go on with those
    who stay, were their approvals for so few. It `is_own` if this site's node, files or limits hold it up.
    """

    staying: tuple[bytes, ...]
    absent: tuple[bytes, ...]
    since: int
    may_shrink: bool = False
    is_own: bool = False


@dataclass(frozen=True, slots=True)
class Waiting:
    """A study as the site `own` sees it; `members` has the consortium's present names by address."""

    record: StudyRecord
    members: Mapping[bytes, str]
    own: bytes

    def of_proposal(self, now: int) -> Wait | None:
        """Return what a proposal waits for; None if it has lapsed, or is no proposal any more."""
        record, present = self.record, self.members.keys()
        if record.stage is not Stage.PROPOSED:
            return None
        charter, deadline = record.possible_charter(present), record.proposal.deadline
        if (due := record.due_charter(present, now)) is not None:
            way = None if self.own in due.members else SHOW
            if way is None and record.is_hurried and self.own != record.proposal.author:
                longest = len(record.invited) * _turn_seconds(record)
                does = f"was run here; this site's node starts it in its turn, within {longest} s"
                way = WayOut(Action.START, does)
            return self._wait(Awaits.START, [record.proposal.author], takeover_time(record, present), way)
        until = deadline if charter is not None else max(deadline, _last_word(record)) + LAPSE_SECONDS
        if now >= until or record.proposal.author not in present:
            return None
        return replace(self._of_answers(charter, now, until), remainder=self._approvers(charter))

    def of_rounds(self, lack: Lack) -> Wait:
        """Return what a study that has started waits for."""
        record, staying = self.record, lack.staying
        until = max(lack.since, _last_word(record)) + max(
            DAY, record.proposal.deadline - record.proposal.time
        )
        if lack.is_own:
            return self._wait(Awaits.SITE, [self.own], until)
        if not lack.may_shrink:
            return self._wait(Awaits.RETURN if lack.absent else Awaits.CLOSE, lack.absent or staying, until)
        keen = self._unconsenting(staying)
        if lack.absent:
            consent = WayOut(Action.CONSENT, f"is this site's consent to go on with {len(staying)} members")
            way = consent if self.own in keen else None
            wait = self._wait(
                Awaits.FIRST_SUM, lack.absent, until, way, member=lack.absent[0], least=len(staying)
            )
        else:
            way = None if self.own in keen else SHOW
            wait = self._wait(Awaits.FEWER, keen, until, way, least=len(staying), said=_CLOSES)
        gone = [member for member in record.founders if member not in staying]
        return replace(wait, remainder=self._remainder(staying, lack.absent or gone))

    def _of_answers(self, charter: Charter | None, now: int, until: int) -> Wait:
        """Return what a proposal waits for whose `charter`, if it has one, is not due."""
        record, present = self.record, self.members.keys()
        deadline = record.proposal.deadline
        is_founder = charter is not None and self.own in charter.members
        if silent := [one for one in record.silent if one in present]:
            is_final = (
                charter is not None or now < deadline or len(record.approvals(present)) < FEWEST_IN_STUDY
            )
            if is_final or self.own in silent:
                said = None if charter is not None else WAYS_OUT[Awaits.PARTNERS].at_deadline
                return self._wait(Awaits.ANSWERS, silent, until, None if is_founder else SHOW, said=said)
        for guest, inviters in record.inviters_awaited(present).items():
            way = None if self.own in inviters else WAYS_OUT[Awaits.ANSWERS] if is_founder else SHOW
            return self._wait(Awaits.INVITATIONS, inviters, until, way, member=guest)
        return self._of_too_few(until)

    def _of_too_few(self, until: int) -> Wait:
        record = self.record
        approvers = [one.answer.author for one in record.approvals(self.members.keys())]
        if len(approvers) >= FEWEST_IN_STUDY:
            keen = self._unconsenting(approvers)
            way = None if self.own in keen else SHOW
            return self._wait(Awaits.FEWER, keen, until, way, least=len(approvers), said=_LAPSES)
        others = [one for one in self.members if one not in record.invited]
        way = SHOW if self.own not in approvers else None if others else CLOSE
        return self._wait(Awaits.PARTNERS, approvers, until, way, member=others[0] if others else b"")

    def _approvers(self, charter: Charter | None) -> Remainder | None:
        """Return with whom a proposal can start now: this site's `charter`, or else all who have approved."""
        record, present = self.record, self.members.keys()
        if charter is not None and self.own in charter.members:
            members = [*charter.members]
        else:
            partners = present - record.inviters_awaited(present).keys()
            members = [approval.answer.author for approval in record.approvals(partners)]
        if len(members) < FEWEST_IN_STUDY:
            return None
        return self._remainder(members, [member for member in record.invited if member not in members])

    def _remainder(self, members: Collection[bytes], without: Iterable[bytes]) -> Remainder:
        return Remainder(
            members=self._names(members),
            without=self._names(without),
            unconsenting=self._names(self._unconsenting(members)),
        )

    def _unconsenting(self, members: Collection[bytes]) -> list[bytes]:
        return [member for member in members if self.record.fewest(member) > len(members)]

    def _wait(
        self,
        awaits: Awaits,
        awaited: Collection[bytes],
        until: int,
        way: WayOut | None = None,
        *,
        member: bytes = b"",
        least: int = 0,
        said: str | None = None,
    ) -> Wait:
        """Return a state with its usual command, or that of another `way`, and what is `said` of its end."""
        usual = WAYS_OUT[awaits]
        way = way or usual
        (name,) = self._names([member])
        values = {"study": self.record.name, "member": shell_words(name), "least": least}
        return Wait(
            awaits=awaits,
            awaited=self._names(awaited),
            until=until,
            command=f"ledgerfed {way.command.format(**values)}",
            does=way.does.format(**values),
            at_deadline=said or usual.at_deadline,
            is_own=self.own in awaited and awaits in _OF_ANSWERS,
            action=way.action,
            member=name if way.action in (Action.INVITE, Action.REMOVE) else None,
        )

    def _names(self, addresses: Iterable[bytes]) -> tuple[str, ...]:
        return tuple(self.members.get(one) or to_hex(one) for one in addresses)


def clock(moment: int) -> str:
    """Return a Unix time as people read it."""
    return datetime.fromtimestamp(min(moment, LAST_TIME), UTC).strftime("%Y-%m-%d %H:%M UTC")


def takeover_time(record: StudyRecord, present: Collection[bytes]) -> int:
    """Return the Unix time from which other approvers' nodes start a study whose charter is due."""
    due = _last_word(record)
    return (due if record.is_answered(present) else max(due, record.proposal.deadline)) + HOUR


def may_deploy(
    record: StudyRecord, charter: Charter, present: Collection[bytes], own: bytes, now: int
) -> bool:
    """Return whether a member's node deploys a charter that is due, once it `has_turn`."""
    is_called = own == record.proposal.author or record.is_hurried or now >= takeover_time(record, present)
    return own in charter.members and is_called


def has_turn(record: StudyRecord, own: bytes, now: int, waited: int) -> bool:
    """Return whether a node that has `waited` so many seconds to deploy does so at this Unix time.

    Two contracts would split the study. The proposer's node deploys at once, and the others leave it a turn.
    Their turns go round by the clock, so no two share one, whenever their members ask. A node begins only in
    the first third of its turn; the rest is for deploying, telling the others, and clocks that differ.
    """
    proposer, *others = record.invited
    length = _turn_seconds(record)
    turn, elapsed = divmod(now, length)
    return own == proposer or (
        waited >= length and others[turn % len(others)] == own and 3 * elapsed < length
    )


def _turn_seconds(record: StudyRecord) -> int:
    return max(TURN_SECONDS, TURN_BLOCKS * record.proposal.block_millis // 1000)


def _last_word(record: StudyRecord) -> int:
    return max([record.proposal.time, *(one.answer.time for one in record.answers)])
