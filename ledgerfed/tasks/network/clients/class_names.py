"""The names that members give to their classes, in the order of the class numbers.

A client may have `class_names` for another purpose, so a difference refuses it only if it also sets
`strict_classes`. Any other gets a warning.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import json
import unicodedata
from collections.abc import Callable, Sequence
from itertools import zip_longest
from numbers import Integral
from typing import Any, Final, TypeAlias

from ledgerfed.errors import FitError, InvalidValueError

ClassNames: TypeAlias = tuple[str, ...]
LONGEST_NAME: Final = 128
MOST_BYTES: Final = 32_768
"""Of all names as JSON. They travel with a study's settings, and ImageNet's thousand fit."""
NOT_COMPARED: Final = "the client's classes are not compared with other members'"
_LISTED: Final = 12


def read_class_names(given: Any) -> ClassNames:
    """Return the names in a list, an array or a text with commas; InvalidValueError: they are malformed."""
    listed = given.tolist() if hasattr(given, "tolist") else given
    if isinstance(listed, str):
        listed = listed.split(",")
    if not isinstance(listed, list | tuple | range) or len(listed) < 2:
        raise InvalidValueError(
            f"class_names is {_quote(given)}; list two or more names, in the order of the class numbers"
        )
    names = tuple(map(_read_name, listed[:MOST_BYTES]))
    if len(json.dumps(names)) > MOST_BYTES:
        raise InvalidValueError(
            f"the {len(listed):,} class_names take more than {MOST_BYTES:,} bytes; shorten them"
        )
    return names


def stated_class_names(given: Any, note: Callable[[str], object]) -> ClassNames | None:
    """Return the names in a client's attribute; it may serve another purpose, so a fault is only noted."""
    try:
        return None if given is None else read_class_names(given)
    except InvalidValueError as error:
        note(f"{NOT_COMPARED}: {error}")
        return None


def require_same_classes(
    own: ClassNames | None, agreed: ClassNames | None, whose: str = "the study's"
) -> None:
    """Raise FitError if both lists are stated and differ, also only in order."""
    if difference := class_difference(own, agreed, whose):
        raise FitError(difference)


def class_difference(
    own: ClassNames | None, agreed: ClassNames | None, whose: str = "the study's"
) -> str | None:
    """Return where two lists differ, and the remedy; None unless both are stated and differ."""
    if own is None or agreed is None or own == agreed:
        return None
    first = next(at for at, (name, other) in enumerate(zip_longest(own, agreed)) if name != other)
    start = 0 if first < _LISTED else first - 1
    difference = "the order differs" if sorted(own) == sorted(agreed) else "they differ"
    return (
        f"the client's classes are {list_classes(own, start)}, and {whose} are "
        f"{list_classes(agreed, start)}: {difference} at class {first}; renumber the labels in your data to "
        "match, then state the same class_names"
    )


def class_note(own: ClassNames | None, agreed: ClassNames | None) -> str | None:
    """Return what a member should know if only the study, or only its client, names the classes."""
    if own is None and agreed is not None:
        return (
            f"the study's classes are {list_classes(agreed)}, numbered from 0, and the client states none; "
            "check your labels, and give it class_names to have them compared"
        )
    if own is not None and agreed is None:
        return (
            f"the study names no classes, so the client's {list_classes(own)} are not compared; confirm "
            "their order with the other members"
        )
    return None


def list_classes(names: Sequence[str], start: int = 0) -> str:
    """Return some names from `start` on, quoted for one line of a terminal."""
    parts = [repr(name[:LONGEST_NAME]) for name in names[start : start + _LISTED]]
    if start:
        parts.insert(0, "...")
    if len(names) > start + _LISTED:
        parts.append(f"... ({len(names):,} in all)")
    return f"[{', '.join(parts)}]"


def _read_name(given: object) -> str:
    name = unicodedata.normalize("NFC", str(given)).strip() if isinstance(given, str | Integral) else ""
    has_controls = any(unicodedata.category(letter) in ("Cc", "Cs") for letter in name)
    if not 0 < len(name) <= LONGEST_NAME or has_controls:
        raise InvalidValueError(
            f"class_names has {_quote(given)}; give each class one line of 1 to {LONGEST_NAME} characters"
        )
    return name


def _quote(value: object) -> str:
    return " ".join(repr(value).split())[:60]
