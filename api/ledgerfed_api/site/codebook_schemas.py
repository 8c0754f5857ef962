"""A data set's codebook, as researchers get it and as a custodian confirms it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field

from ledgerfed_api.schemas import Schema

if TYPE_CHECKING:
    from ledgerfed.sdk.codebook.entries import Entry

Text = Annotated[str, Field(max_length=200)]
Kind = Literal["number", "category", "date", "id", "text"]
_SEX: Final = {"table": "outcomes", "name": "sex", "kind": "category", "label": "Sex", "unit": ""}
_OWN: Final[dict[str, Any]] = _SEX | {
    "column": "GENDER",
    "agg": "",
    "codes": {"1": "male", "2": "female"},
    "missing": ["9"],
    "listed": True,
}
LISTED_EXAMPLE: Final = _SEX | {"levels": ["male", "female"]}


class ListedEntry(Schema):
    """A column as researchers see it; a plan calls it by its `name`, and by its `levels`."""

    table: str
    name: str
    kind: Kind
    label: str
    unit: str
    levels: list[str]

    @classmethod
    def of(cls, entry: Entry) -> Self:
        """Return what an entry lists."""
        fields = {name: getattr(entry, name) for name in cls.model_fields}
        return cls.model_validate(fields | {"kind": entry.kind.value})


class OwnEntry(BaseModel):
    """One of the site's own columns."""

    model_config = ConfigDict(extra="forbid")
    table: Text = Field("outcomes", description="`outcomes` for the main table, or a modality")
    column: str = Field(max_length=2000, description="Its heading, or a variable in the rows of a long table")
    name: Text = Field(description="What plans call it: letters, digits and _")
    kind: Kind
    label: Text = ""
    unit: Text = Field("", description="That of a number, as it is written")
    agg: Text = Field("", description="How a forecast aggregates a number's rows, as `--agg` does")
    codes: dict[Text, Text] = Field({}, max_length=200, description="A category's level for each value")
    missing: list[Text] = Field([], max_length=250, description="Values that stand for a missing one")
    listed: bool = Field(default=False, description="Whether researchers see it")


class NewCodebook(BaseModel):
    """The entries that a custodian confirms; they replace all earlier ones."""

    model_config = ConfigDict(extra="forbid", json_schema_extra={"examples": [{"entries": [_OWN]}]})
    entries: list[OwnEntry] = Field(min_length=1, max_length=4000)
    id_column: str | None = Field(
        None,
        max_length=2000,
        description="The heading of the patients' ids, or empty if there is none. Default: that of the entry "
        "of the kind `id`; without one there is none, and a note says so",
    )


class OwnCodebook(Schema):
    """A codebook, as `confirmed_by` a custodian at a Unix `time`; without these it is only suggested."""

    entries: list[OwnEntry]
    id_column: str | None = Field(description="The heading of the ids; empty: there is none; null: not known")
    confirmed_by: str | None
    time: int | None
    notes: list[str] = Field(description="What has changed in the rows since, and doubts about a table")
    page: str


EXAMPLES: Final[dict[str, dict[str, Any]]] = {
    "OwnCodebook": {
        "entries": [_OWN],
        "id_column": "",
        "confirmed_by": "data-office",
        "time": 1_798_000_000,
        "notes": [],
        "page": "/data?data=stroke",
    }
}
"""Made-up answers for the OpenAPI document, by schema."""
