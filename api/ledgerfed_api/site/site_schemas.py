"""What a site's people send and get: data sets, signatures, answers to studies, and the record."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

from pydantic import BaseModel, ConfigDict, Field, JsonValue

from ledgerfed.membership.naming_consent import WHAT_NAMING_OPENS
from ledgerfed_api.schemas import Paged, Schema
from ledgerfed_api.site.codebook_schemas import EXAMPLES as CODEBOOK_EXAMPLES
from ledgerfed_api.site.codebook_schemas import LISTED_EXAMPLE, ListedEntry
from ledgerfed_api.site.record_schemas import EXAMPLE_INTEGRITY, RecordIntegrity

Name = Annotated[str, Field(max_length=200)]
Names = Annotated[list[Name], Field(max_length=1024)]
Least = Annotated[int | None, Field(ge=2, le=1024, description="The fewest members with which it runs")]
Named = Annotated[bool, Field(description=f"Consent in a statistics study: {WHAT_NAMING_OPENS}")]
Ethics = Annotated[str, Field(max_length=200, description="An ethics reference, for the site's record")]
CheckHash = Annotated[
    str | None,
    Field(
        max_length=200, description="What the check returned; other rows, mapping or plan are then refused"
    ),
]
_AS_IN_TRAINING = "A validation takes the risk study's files by default"
_HASH = "0" * 64


def strict_like(**example: Any) -> ConfigDict:
    """Return the configuration of a request's schema, which takes no unknown key."""
    return ConfigDict(extra="forbid", allow_inf_nan=False, json_schema_extra={"examples": [example]})


class ColumnMapping(BaseModel):
    """The site's own `column` for one of the study's; it adds to the codebook and to IT's settings."""

    model_config = strict_like(table="statistics", name="sex", column="GENDER", codes={"1": "M", "2": "F"})
    table: Name = Field(description="`statistics`, or for risks `outcomes` or a modality")
    name: Name
    column: Name = Field(description="An empty one is refused")
    codes: dict[Name, Name] = Field({}, max_length=200, description="How each of its values is read")
    missing: list[float] = Field([], max_length=50, description="Numbers that stand for a missing value")
    factor: float = Field(1.0, description="Numbers become factor times themselves, plus offset")
    offset: float = 0.0
    own_unit: bool = Field(
        default=False, description="Factor and offset replace IT's even if they are 1 and 0"
    )
    outside_missing: bool = Field(
        default=False,
        description="Treat values outside the plan's range as missing, in this statistics study",
    )


Mapped = Annotated[
    list[ColumnMapping] | None, Field(max_length=4000, description="Default: by the data set's codebook")
]


class SignedDraft(BaseModel):
    """A custodian's consent to a draft, which proposes and approves it."""

    model_config = strict_like(draft="aspirin", digest=_HASH, ethics="EC 2026-114")
    draft: Name
    digest: Name = Field(description="That of the draft as it was read; a changed draft is refused")
    mapping: Mapped = None
    ethics: Ethics = ""
    checked: CheckHash = None
    named: Named = False


class DraftCheck(BaseModel):
    """How a draft's data set is mapped for a check."""

    model_config = strict_like(mapping=[])
    mapping: Mapped = None
    digest: Name | None = Field(
        None, description="That of the draft as it was read; a changed one is refused"
    )


class DataCheck(BaseModel):
    """A data set, as it would be brought to a study."""

    model_config = strict_like(data="stroke")
    data: Name = Field("", description=f"The name of a data set; never a path or a query. {_AS_IN_TRAINING}")
    mapping: Mapped = None
    columns: dict[Literal["target", "time", "series"], Name] = Field({}, description="Default: detected")


class Approval(DataCheck):
    """A custodian's approval. Without `data`, it changes `least` or `expose` of one that stands."""

    model_config = strict_like(proposal=f"0x{_HASH}", data="stroke", ethics="EC 2026-114")
    proposal: Name = Field(description="The hash of the proposal that was read")
    data: Name = ""
    least: Least = None
    expose: Names = Field([], description="Members whose figures a difference from an earlier study may show")
    ethics: Ethics = ""
    checked: CheckHash = None
    named: Named = False


class ValidationPlan(BaseModel):
    """The validation of a risk study's certified model."""

    model_config = strict_like(name="stroke-validation", by="sex=F,M")
    name: Name = Field(min_length=1, description="Of the new study")
    model: Name | None = Field(None, description="The model's hash; default: the newest finished fit")
    data: Name = Field("", description=f"The name of a data set; never a path or a query. {_AS_IN_TRAINING}")
    mapping: Mapped = None
    by: Name | None = Field(None, description="Subgroups: a column with its levels, as in sex=F,M")
    against: Name | None = Field(None, description="An existing score with its range, as in nihss=0..42")
    columns: dict[Name, dict[Literal["levels", "range"], list[JsonValue]]] = Field(
        {},
        max_length=20,
        description="The levels or the range of `by` and `against`, if these only name a column",
    )
    thresholds: list[float] | None = Field(None, max_length=100, description="Of the decision curve")
    invite: Names = Field([], description="Default: all members")
    least: Least = None


class SignedValidation(ValidationPlan):
    """A custodian's consent to a validation, which proposes and approves it."""

    ethics: Ethics = ""
    checked: CheckHash = None
    named: Named = False


class Refusal(BaseModel):
    """Why a site declines or leaves a study; all members can read that."""

    model_config = strict_like(reason="No consent for this purpose")
    reason: str = Field("", max_length=2000)
    expose: bool = Field(default=False, description="A difference from an earlier study may show this site")


class Members(BaseModel):
    """Members by name."""

    model_config = strict_like(members=["west"])
    members: Names = Field(min_length=1)


class Closure(BaseModel):
    """Why a site votes to close a study."""

    model_config = strict_like(reason="It has its result")
    reason: str = Field("", max_length=2000)


class DataSetItem(Schema):
    """A data set that the site's IT has declared."""

    name: str = Field(examples=["stroke"])
    kind: str = Field(examples=["database"])
    description: str = Field(examples=["The stroke registry"])


class DataSets(Paged):
    """A site's data sets, by name."""

    items: list[DataSetItem]


class DataSetColumns(DataSetItem):
    """A data set's columns; none of its values."""

    tables: dict[str, dict[str, str]] = Field(
        description="Each column's kind, by table: for a custodian by heading, else by the codebook's names",
        examples=[{"outcomes": {"age": "number"}}],
    )
    codebook: list[ListedEntry] | None = Field(description="None until a custodian has confirmed one")


class ColumnCounts(Schema):
    """Of a column's rows, so many are missing, and so many outside its range or levels."""

    table: str
    name: str
    rows: int
    missing: int
    outside: int
    problem: str | None
    quartiles: list[float] = Field(description="The least number, the three quartiles and the largest")
    levels: dict[str, int] = Field(description="The rows of each level")
    doubt: str | None = Field(description="Why the values should be checked; it does not stop a signature")
    label: str = Field("", description="What the site's codebook calls it")
    heading: str = Field("", description="Its heading in the site's table, if a codebook has it")
    unit: str = Field("", description="That of its numbers, if the study names one")


class BriefLine(Schema):
    """One of the five lines on which a site decides."""

    question: str
    answer: str


class PlainNote(Schema):
    """A note without commands and flags. One that begins with a space belongs under the one before."""

    text: str
    decisive: bool = Field(description="Whether it could change the decision")


class Checked(Schema):
    """Whether a signature would be taken. Nothing was signed."""

    fits: bool
    problem: str | None
    columns: list[ColumnCounts]
    notes: list[str]
    brief: list[BriefLine] = Field(description="The five lines; they may be lacking unless it `fits`")
    weakened: list[str] = Field(description="Controls on what is released that are weaker than the defaults")
    checked: str = Field(description="If it `fits`, the hash of plan, mapping and rows, for the signature")
    plain_brief: list[BriefLine] = Field([], description="`brief` as the page has it, with the site's labels")
    short_brief: list[BriefLine] = Field([], description="`plain_brief` as the page shows it before its fold")
    plain_notes: list[PlainNote] = Field([], description="`notes` as the page has them")


class Outcome(Schema):
    """How a study stands after a request; `repeated`: the same request was carried out before."""

    study: str
    state: str
    detail: str
    repeated: bool
    notes: list[str]
    page: str


class RecordEntry(Schema):
    """Who did what at a Unix `time`. `rows` is the SHA-256 of the data, `answer` the signed answer's hash."""

    time: int
    person: str
    action: str
    study: str
    ethics: str = ""
    data: str = ""
    mapping: str = ""
    rows: str = ""
    checked: str = Field(default="", description="The hash of the check, if the signature has taken one")
    proposal: str = ""
    answer: str = ""
    what: str = ""
    line: int = Field(default=1, description="Its place in the record, from 1")


class SiteRecord(Paged):
    """Entries of the site's record, newest first."""

    items: list[RecordEntry]
    integrity: RecordIntegrity


_LAST_PAGE: Final = {"next_cursor": None, "next": None}
_DATA_SET: Final = {"name": "stroke", "kind": "database", "description": "The stroke registry"}
_COUNTS: Final = {
    "table": "statistics",
    "name": "age",
    "rows": 712,
    "missing": 3,
    "outside": 0,
    "problem": None,
    "quartiles": [19, 61, 72, 80, 97],
    "levels": {},
    "doubt": None,
    "label": "Age",
    "heading": "AGE_YRS",
    "unit": "years",
}
_ENTRY: Final = RecordEntry(time=1_798_000_000, person="data-office", action="decline", study="relapse")
EXAMPLES: Final[dict[str, dict[str, Any]]] = {
    "DataSets": {"items": [_DATA_SET], **_LAST_PAGE},
    "DataSetColumns": _DATA_SET | {"tables": {"outcomes": {"sex": "text"}}, "codebook": [LISTED_EXAMPLE]},
    **CODEBOOK_EXAMPLES,
    "Checked": {
        "fits": True,
        "problem": None,
        "columns": [_COUNTS],
        "notes": [],
        "brief": [{"question": "What is read", "answer": "one table, in all its rows: age"}],
        "weakened": [],
        "checked": _HASH,
        "plain_brief": [{"question": "What is read", "answer": "one table, in all its rows: Age"}],
        "short_brief": [],
        "plain_notes": [],
    },
    "Outcome": {
        **{"study": "relapse", "state": "proposed", "detail": "2 of 4 have approved"},
        **{"repeated": False, "notes": [], "page": "/studies/relapse"},
    },
    "SiteRecord": {"items": [_ENTRY.model_dump()], "integrity": EXAMPLE_INTEGRITY.model_dump(), **_LAST_PAGE},
}
"""Made-up answers for the OpenAPI document, by schema."""
