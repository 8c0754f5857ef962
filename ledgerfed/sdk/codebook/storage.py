"""Keeps a data set's codebook as JSON in the node's directory."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import NewerVersionError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry
from ledgerfed.sdk.codebook.migration import migrate_mappings
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.store.lock import locked

CODEBOOKS: Final = "codebooks"
FORMAT: Final = 2
"""Format 1 has no `agg` and no `id_column`."""


def load_codebook(home: Path, name: str) -> Codebook:
    """Return a data set's codebook, confirmed or not; until one is stored, that of its earlier mappings.

    Raises:
        StoreError: its file is damaged. NewerVersionError: a later release has written it.
    """
    shown = f"{CODEBOOKS}/{name}.json"
    if not (home / shown).exists():
        return migrate_mappings(home, name)
    try:
        document = json.loads((home / shown).read_bytes())
        if document["format"] > FORMAT:
            raise NewerVersionError(f"a later release has written {shown}; upgrade ledgerfed")
        entries = tuple(map(_read_entry, document["entries"]))
        person, time = document["confirmed_by"], int(document["time"])
        return Codebook(entries=entries, confirmed_by=person, time=time, id_column=document.get("id_column"))
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise StoreError(
            f"the codebook of {name!r} cannot be read; IT can restore or delete {shown}"
        ) from error


def update_codebook(home: Path, name: str, change: Callable[[Codebook], Codebook]) -> Codebook:
    """Store and return the changed codebook; a command and a page may both be changing it."""
    with locked(home / f"{CODEBOOKS}.lock"):
        before = load_codebook(home, name)
        if (after := change(before)) != before:
            (home / CODEBOOKS).mkdir(exist_ok=True)
            text = json.dumps(_document(after), indent=1)
            write_whole(home / CODEBOOKS / f"{name}.json", text.encode(), private=True)
        return after


def _document(codebook: Codebook) -> dict[str, Any]:
    document = asdict(codebook)
    for alias in (alias for entry in document["entries"] for alias in entry["aliases"]):
        del alias["mapped"]["outside_missing"]  # it holds for one study, so a codebook never keeps it
    return {"format": FORMAT, **document}


def _read_entry(document: Mapping[str, Any]) -> Entry:
    typed = {
        "kind": ColumnKind(document["kind"]),
        "codes": dict(document["codes"]),
        "missing": tuple(document["missing"]),
        "aliases": tuple(map(_read_alias, document["aliases"])),
    }
    return Entry(**{**document, **typed})


def _read_alias(document: Mapping[str, Any]) -> Alias:
    columns = (
        WantedColumn(**column | {"levels": tuple(column["levels"])}) for column in document["made_for"]
    )
    return Alias(MappedColumn(**document["mapped"]), tuple(columns))
