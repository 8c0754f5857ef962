"""What a site's people send and get about drafts."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

from pydantic import BaseModel, ConfigDict, Field, JsonValue

from ledgerfed_api.result_schemas import Result
from ledgerfed_api.schemas import Paged, Schema
from ledgerfed_api.site.site_schemas import Least, Name, Names, strict_like

DigestAsRead = Annotated[
    str | None,
    Field(max_length=200, description="That of the draft as it was read; a changed one is refused"),
]


class NewDraft(BaseModel):
    """A study as a researcher would propose it."""

    model_config = strict_like(name="aspirin", purpose="Deaths by arm", data="stroke", task="risk")
    name: Name
    purpose: str = Field(max_length=2000)
    data: Name = Field(description="The name of a data set; never a path or a query")
    task: Literal["statistics", "risk", "forecast"]
    plan: str | dict[str, JsonValue] = Field("", description="Statistics: the plan as TOML, or as an object")
    settings: dict[Name, JsonValue] = Field({}, description="The task's, and `target`, `time` and `series`")
    event: Name = Field("", description="Risks: the level of the `target` that is the event, by the codebook")
    predecessor: Name | None = Field(None, description="The study whose settings it starts from")
    invite: Names = Field([], description="Default: all members")
    least: Least = None
    privacy: Literal["secure-sum", "open"] | None = Field(
        None, description="Default: secure-sum. A study that two sites can start must state it"
    )
    days: float = Field(14.0, gt=0, le=366, description="How long it waits for answers")


class EditedDraft(NewDraft):
    """A draft in place of another, whose name it may change."""

    digest: DigestAsRead = None


class DraftReturn(BaseModel):
    """Why a custodian returns a draft to its author."""

    model_config = strict_like(comment="The protocol has ages from 18 on")
    comment: str = Field(max_length=2000)
    digest: DigestAsRead = None


class FilledForm(BaseModel):
    """The page's form as its script sends it. Its further keys may change in any release."""

    model_config = ConfigDict(
        extra="allow", json_schema_extra={"examples": [{"data": "stroke", "action": "add"}]}
    )
    action: Name = Field("", description="What a button of the form does")
    upload: str = Field("", description="A plan's file, which replaces the chosen plan")


class ReturnedItem(Schema):
    """The `comment` with which a `person` has returned a draft at a Unix `time`."""

    comment: str
    person: str
    time: int


class DraftItem(Schema):
    """A draft; unless `returned`, it waits for a custodian. `plan` is TOML, and `time` a Unix time."""

    name: str
    purpose: str
    data: str
    task: str
    plan: str
    settings: dict[str, Any]
    event: str
    predecessor: str | None
    invite: list[str]
    least: int | None
    privacy: str | None
    days: float
    author: str
    time: int
    returned: ReturnedItem | None
    digest: str
    page: str


class DraftList(Paged):
    """The drafts of a site, oldest first."""

    items: list[DraftItem]


class DraftPreview(Schema):
    """What a draft would give. The rows behind it are always `generated`, and never a site's."""

    generated: Literal[True]
    notes: list[str]
    results: list[Result]


_DRAFT: Final = {
    **{"name": "relapse", "purpose": "Who relapses", "data": "stroke", "task": "risk", "plan": ""},
    **{"settings": {}, "predecessor": None, "invite": [], "least": None, "days": 14.0},
    **{"event": "", "privacy": None, "returned": None},
    **{"author": "research-office", "time": 1_798_000_000, "digest": "0" * 64, "page": "/drafts/relapse"},
}
DRAFT_EXAMPLES: Final[dict[str, dict[str, Any]]] = {
    "DraftItem": _DRAFT,
    "DraftPreview": {"generated": True, "notes": ["No patient's row was read."], "results": []},
    "DraftList": {"items": [_DRAFT], "next_cursor": None, "next": None},
}
"""Made-up answers for the OpenAPI document, by schema."""
