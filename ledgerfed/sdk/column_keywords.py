"""The keywords of a proposal or an approval that name columns, held against a codebook."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.sdk.codebook.entries import Entry

_USED: Final = ("target", "time", "series", "predictors", "categories", "regime")
"""A study reads the columns that these keywords name."""


def listed_names(given: str | Sequence[str]) -> list[str]:
    """Return names, which may also stand in one text with commas."""
    texts = [given] if isinstance(given, str) else given
    return [name.strip() for text in texts for name in text.split(",")]


def named_entries(entries: Sequence[Entry], given: Mapping[str, Any]) -> list[Entry]:
    """Return the entries that the keywords ask a study to read, by their names or else their headings."""
    by_name = {plain(entry.column): entry for entry in entries} | {
        plain(entry.name): entry for entry in entries
    }
    texts = [given[key] for key in _USED if given.get(key)]
    whole = [text for text in texts if isinstance(text, str)]  # a heading may have a comma
    names = [*whole, *(name for text in texts for name in listed_names(text))]
    return [by_name[name] for name in dict.fromkeys(map(plain, names)) if name in by_name]


def with_names(given: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    """Return the keywords with each column that is among the keys of `names` under its new name."""
    known = {plain(old): new for old, new in names.items()}

    def rename(text: str) -> str:
        parts = [text] if plain(text) in known else text.split(",")
        return ",".join(known.get(plain(part), part) for part in parts)

    renamed = dict(given)
    for key in (*_USED, "ignore"):
        if value := given.get(key):
            renamed[key] = rename(value) if isinstance(value, str) else tuple(map(rename, value))
    return renamed
