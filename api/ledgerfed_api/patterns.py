"""The regular expressions of parameters, and what an error says in their place."""

from __future__ import annotations

from typing import Final

ROUND_PATTERN: Final = "^([0-9]{1,10}|head|latest|finalized|genesis|0x[0-9a-fA-F]{64})$"
EPOCH_PATTERN: Final = "^([0-9]{1,5}|head)$"
HASH_PATTERN: Final = "^0x[0-9a-fA-F]{64}$"
UPDATE_PATTERN: Final = "^([0-9]{1,7}|0x[0-9a-fA-F]{64})$"
_WORDS: Final = {
    ROUND_PATTERN: "a round's number, head, latest, finalized, genesis or a 0x transcript",
    EPOCH_PATTERN: "an epoch's number, or head",
    HASH_PATTERN: "0x and 64 hex digits",
    UPDATE_PATTERN: "a member's registry index, or 0x and 64 hex digits",
    r"\S": "more than spaces",
}


def pattern_in_words(pattern: str) -> str:
    """Return what a value must be to match a pattern."""
    return _WORDS.get(pattern, "of the form that /docs describes")
