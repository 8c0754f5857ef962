"""Settings as a member reads and compares them: a line for each subject."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

from ledgerfed.display.notes import Note
from ledgerfed.display.text import without_middle
from ledgerfed.display.wording import Wording, plain_of

LONGEST: Final = 300
"""The characters of a value that are shown; the digest of a longer one stands for the rest."""
ADDED: Final = "added setting"
"""The kind of a difference whose subject is new."""
_UNSET: Final[tuple[object, ...]] = (None, "", [], {})


def in_words(document: Mapping[str, Any]) -> dict[str, str]:
    """Return each value of a JSON object that is set, as text."""
    return {key: _text(value) for key, value in document.items() if value not in _UNSET}


def differences(before: Mapping[str, str], after: Mapping[str, str]) -> Iterator[str]:
    """Yield what was added, changed and left out between two settings in words."""
    for subject, text in after.items():
        if subject not in before:
            yield Note(f"adds {subject}: {text}", ADDED, about=subject)
        elif text != before[subject]:
            is_short = max(len(text), len(before[subject])) <= LONGEST // 2
            yield f"changes {subject}" + (f" to {text}; it was {before[subject]}" if is_short else "")
    yield from (f"leaves out {subject}" for subject in before if subject not in after)


def plain_value(value: object) -> str:
    """Return a setting's value without the brackets and quotes of JSON or TOML."""
    if isinstance(value, Mapping):
        return "; ".join(
            f"{key}: {plain_value(inner)}" for key, inner in value.items() if inner not in _UNSET
        )
    if isinstance(value, list | tuple):
        return ", ".join(map(plain_value, value))
    if isinstance(value, bool):
        return "yes" if value else "no"
    return plain_of(value)


def _text(value: object) -> str:
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    if len(text) > LONGEST:
        text = f"{text[:LONGEST]}… (SHA-256 {sha256(text.encode(errors='replace')).hexdigest()[:16]})"
    return Wording(text, without_middle(plain_value(value), LONGEST))
