"""What the API says of the hash chain of the site's record."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Query
from pydantic import Field

from ledgerfed_api.schemas import Schema

KeptHead = Annotated[
    str,
    Query(
        description="A head from an earlier check, which the record must still have", examples=[f"0:{0:064}"]
    ),
]


class RecordBreak(Schema):
    """Tampering between the lines `first` and `last`, which count from 1."""

    kind: str = Field(description="changed, added, removed, reordered, cut, head-lost or head-unknown")
    first: int
    last: int
    message: str


class RecordIntegrity(Schema):
    """The check of the whole record."""

    intact: bool = Field(description="No break was found")
    sealed: bool = Field(description="False while it is empty, or has only lines of release 0.2.0")
    verdict: str
    lines: int
    head: str = Field(description="Keep it elsewhere: only that shows a record that was hashed anew")
    breaks: list[RecordBreak]


EXAMPLE_INTEGRITY: Final = RecordIntegrity(
    intact=True, sealed=True, verdict="The record is intact.", lines=1, head=f"1:{0:064}", breaks=[]
)
