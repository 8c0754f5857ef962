"""Keeps a site's own answer to a study, and notes it in the site's record."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ledgerfed.data.tables.source import Source
from ledgerfed.files import read_saved
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.studies.review.check_hash import rows_hash, settings_path
from ledgerfed.protocol.charter import SignedAnswer
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.site_record import note
from ledgerfed.store.site_setup import read_setup


def add_own_answer(book: StudyBook, record: StudyRecord, signed: SignedAnswer, **more: Any) -> None:
    """Note an answer, and then keep it: nothing is signed that the record lacks."""
    note(book.home, more.pop("action", str(signed.answer.stance)), record.name, **about(signed), **more)
    book.add_answer(record, signed)


def about(signed: SignedAnswer) -> dict[str, Any]:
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
    entry = {"data": next(names, "a table without a name"), "rows": rows_hash(source, modalities)}
    if source.where:
        entry["where"] = source.where
    if (settings := settings_path(source)) is not None and settings.is_file():
        entry["mapping"] = read_saved(settings)
    return entry
