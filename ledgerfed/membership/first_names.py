"""The names that `init` suggests for a federation and for its founder."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.settings import LONGEST

COMMON: Final = frozenset(
    (
        *("data", "table", "values", "export", "series", "history", "daily", "daten", "tabelle", "werte"),
        *("downloads", "documents", "dokumente", "desktop", "home", "root", "tmp", "ledgerfed"),
    )
)
"""Words in the names of files and folders that say nothing about whose they are."""


def name_after(target: str) -> str:
    """Return a name for the federation: the target's in one line, cut to the length that a name may have."""
    line = " ".join("".join(sign if sign.isprintable() else " " for sign in target).split()) or "federation"
    return line if len(line) <= LONGEST["name"] else f"{line[: LONGEST['name'] - 1].rstrip()}…"


def own_name(source: Source, target: str) -> str:
    """Return a name for the founder: its file's, or its folder's where the file's only says what it holds."""
    if "://" in source.place:
        return "founder"
    place = Path(source.place).resolve()
    names = (place.stem, place.parent.name)
    return next((name for name in names if _words(name) - _words(target) - COMMON), place.stem)


def _words(text: str) -> set[str]:
    return set(re.findall(r"[^\W\d_]+", text.casefold()))
