"""Keeps a site's own answer to a study, and notes it in the site's record.

Internal: it may change in any release.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.protocol.charter import SignedAnswer
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.site_record import note
from ledgerfed.store.site_setup import read_setup


def add_own_answer(book: StudyBook, record: StudyRecord, signed: SignedAnswer, **more: Any) -> None:
    """Note an answer, and then keep it: nothing is signed that the record lacks."""
    note(book.home, more.pop("action", str(signed.answer.stance)), record.name, **about(signed), **more)
    book.add_answer(record, signed)


def about(signed: SignedAnswer) -> dict[str, str]:
    """Return the hashes of an answer and of its proposal."""
    return {"proposal": to_hex(signed.answer.proposal), "answer": to_hex(signed.answer.hash())}


def about_data(home: Path, source: Source, modalities: Mapping[str, str]) -> dict[str, Any]:
    """Return the data set's name, its column settings and its rows' SHA-256; nothing without a record."""
    if (setup := read_setup(home)) is None or not source.place:
        return {}
    place = source.resolved().place
    names = (
        name
        for name, one in setup.data.items()
        if (place, source.query or "") == (Source(one.path or one.url).resolved().place, one.query)
        or (one.folder and Path(place).parent == Path(one.folder).resolve())
    )
    mapping = {"mapping": Path(source.mapping).read_text("utf-8-sig")} if source.mapping else {}
    digest = hashlib.sha256(_rows(place, source.query or "outcomes"))
    for name in sorted(modalities):
        digest.update(name.encode() + _rows(modalities[name], name))
    return {"data": next(names, "a table without a name"), "rows": digest.hexdigest(), **mapping}


def _rows(place: str, query: str) -> bytes:
    """Return a digest of a query's answer, of a file, or of the names and sizes in a folder."""
    if "://" in place:
        from ledgerfed.data.tables.sql import run_query

        return hashlib.sha256(json.dumps(run_query(place, query)[2], default=str).encode()).digest()
    if (path := Path(place).expanduser()).is_dir():
        files = sorted((str(one.relative_to(path)), one.stat().st_size) for one in path.rglob("*"))
        return hashlib.sha256(json.dumps(files).encode()).digest()
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()
