"""Matches headings by their words: `DEATH_EVENT`, `deathEvent` and `death.event2` have the same two."""

from __future__ import annotations

import re
import unicodedata
from typing import Final

from ledgerfed.data.tables.dates.month_names import unaccented

ROWS: Final = "rows"
"""Given for the column of times or of ids, where a table has none: the rows are counted."""
_WORD: Final = re.compile(r"[^\W\d_]+")
_HUMP: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")


def plain(name: str) -> str:
    """Return a name without differences of letter case, width, spaces, underscores and a closing period."""
    return re.sub(r"[\s_]+", "_", unicodedata.normalize("NFKC", name).strip(" .").casefold())


def words_of(name: str) -> list[str]:
    """Return a heading's words in small letters, without accents and digits."""
    return _WORD.findall(unaccented(_HUMP.sub(" ", name)))


def has_word(name: str, pattern: str) -> bool:
    """Return whether one of a heading's words matches a regular expression."""
    return any(re.fullmatch(pattern, word) for word in words_of(name))


def is_called(name: str, pattern: str) -> bool:
    """Return whether all of a heading's words, with spaces between them, match a regular expression."""
    return re.fullmatch(pattern, " ".join(words_of(name))) is not None
