"""What the API answers about a consortium's studies. Times are in UTC, by the signer's clock."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from ledgerfed_api.schemas import Address, Check, Hash, Paged, Schema

Time = Annotated[str, Field(json_schema_extra={"format": "date-time"}, examples=["2026-03-02T08:00:00Z"])]
EventKind = Literal["propose", "approve", "decline", "leave", "close", "start"]
_PART = "asked, approved, declined, member, left, not in it, or not invited"


class StudyAnswer(Schema):
    """An invited member's newest answer; `time` is null until it has given one."""

    member: str
    part: str = Field(description=_PART)
    time: Time | None
    reason: str
    least: int | None = Field(description="The fewest members for which its approval holds")
    votes_to_close: bool


class StudyEvent(Schema):
    """A signed document of a study."""

    time: Time
    kind: EventKind
    member: str
    address: Address
    reason: str
    words: str = Field(description="What happened, in a sentence")
    document: Hash = Field(description="The hash that the member has signed")
    in_charter: bool = Field(description="The study's configuration binds it, so every certified round does")


class StudyLinks(Schema):
    """Paths on this server; those of rounds are null unless this site is in the study, and has its files."""

    study: str
    page: str
    base: str | None = Field(description="Put it before any other path of this description")
    federation: str | None = Field(description="Its rounds, models, proofs and events are below it")
    results: str | None = Field(description="Its tables, risks, forecasts or certified model")
    trail: str | None
    bundle: str | None
    report: str | None = Field(description="Only on the member's machine")


class StudyWait(Schema):
    """For whom a study waits, and its way out."""

    awaits: str = Field(description="As in the manual's table of states", examples=["answers", "first sum"])
    awaited: list[str]
    until: Time
    at_deadline: str = Field(description="What follows then")
    command: str = Field(description="This site's next command")
    does: str = Field(description="What that command does")


class StudyItem(Schema):
    """A study as this site knows it. One that `is_root` runs on the federation's own contract."""

    name: str
    is_root: bool
    purpose: str
    task: str | None = Field(description="Null if the study is damaged")
    privacy: str | None = Field(description="open, secure-sum, or messages if each role sends its own")
    state: str = Field(description="As in `ledgerfed study list`", examples=["proposed", "running", "closed"])
    detail: str = Field(description="The state in words")
    part: str | None = Field(description=f"This site's: {_PART}")
    waits: str | None = Field(description="The command that this site should run, if any")
    wait: StudyWait | None = Field(description="Null unless it waits for a member")
    concerns: list[Check] = Field(description="What holds its rounds up at this site, or waits for somebody")
    warnings: list[str] = Field(default=[], description="Of a network's members whose updates do harm")
    proposer: str | None
    proposed_at: Time | None
    deadline: Time | None = Field(
        description="After it the study starts without those that have not answered"
    )
    least: int | None = Field(description="The fewest members with which it starts")
    predecessor: str | None = Field(
        description="The study that it succeeds; a hash if the key does not read it"
    )
    members: list[str] = Field(description="Those in it now; before the start, those that have approved")
    answers: list[StudyAnswer]
    contract: Address | None
    last_round: int | None = Field(description="The newest certified round that this site's node has seen")
    links: StudyLinks


class StudyList(Paged):
    """One page of the studies, oldest first. `next` is the path of the page after it, null on the last."""

    items: list[StudyItem]


class DisclosureSection(Schema):
    """A part of what a study takes from a site, in plain words."""

    key: str
    title: str
    lines: list[str]


class StudyDetails(Schema):
    """A study with its signed documents, and with what leaves a site that is in it."""

    study: StudyItem
    events: list[StudyEvent] = Field(description="Oldest first")
    disclosure: list[DisclosureSection]
