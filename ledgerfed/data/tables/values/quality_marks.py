"""The headings and the words by which historians and loggers mark the quality of a reading."""

from __future__ import annotations

from typing import Final

from ledgerfed.data.tables.layout.headings import has_word, is_called

_BAD: Final = r"bad|invalid|uncertain|questionable|suspect"
_QUALITY: Final = (
    rf"(data |tag |opc |signal |reading )?quality( code| flag)?|(\w+ )*(valid|validity|qc|{_BAD})"
)
_STATUS: Final = r"(\w+ )?status( code| flag)?|flags?"


def says_bad(level: str) -> bool:
    """Return whether a level says that its reading is not to be used."""
    return has_word(level, _BAD)


def names_quality(heading: str) -> bool:
    """Return whether a heading is that of marks of quality."""
    return is_called(heading, _QUALITY)


def names_status(heading: str) -> bool:
    """Return whether a heading may be that of marks of quality, or of any other state."""
    return is_called(heading, _STATUS)
