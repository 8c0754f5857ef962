"""Guesses which of a member's names means one of the federation's. A guess is only ever proposed."""

from __future__ import annotations

import json
import re
from collections.abc import Collection
from difflib import SequenceMatcher
from typing import Final

from ledgerfed.data.modalities.table_encoders.missing_words import may_be_code
from ledgerfed.data.tables.layout.headings import plain

_ALIKE: Final = 0.7


def similar_name(name: str, others: Collection[str]) -> str | None:
    """Return the most similar of the others, if it is spelled alike or one abbreviates the other."""
    scores = {other: _similarity(_letters(name), _letters(other)) for other in others}
    return max((other for other in others if scores[other] >= _ALIKE), key=scores.__getitem__, default=None)


def renaming(own: str, usual: str) -> str:
    """Return the line of a member's column settings that gives a column the federation's name."""
    return f"{toml_key(own)} = {{name = {json.dumps(usual, ensure_ascii=False)}}}"


def as_missing(column: str, text: str) -> str:
    """Return the end of a remedy: the column setting that makes a word missing; none for a typing error."""
    setting = f'{toml_key(column)} = {{values = {{{toml_key(text)} = ""}}}}'
    return f", or if it means missing, write {setting} into your column settings" if may_be_code(text) else ""


def toml_key(name: str) -> str:
    """Return a name as a key of TOML."""
    return name if re.fullmatch(r"[A-Za-z0-9_-]+", name) else json.dumps(name, ensure_ascii=False)


def _letters(name: str) -> str:
    return re.sub(r"[\W_]", "", plain(name))


def _similarity(one: str, other: str) -> float:
    short, long = sorted((one, other), key=len)
    rest = iter(long)
    abbreviates = len(short) > 1 and short[0] == long[0] and all(letter in rest for letter in short)
    return max(SequenceMatcher(None, one, other).ratio(), _ALIKE * abbreviates)
