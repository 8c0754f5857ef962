"""Gives a configuration one spelling as JSON: a later field is left out while it has its default."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ledgerfed.errors import InvalidValueError


def omit_defaults(document: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return a JSON object without the keys that have their value in `defaults`."""
    return {
        name: value for name, value in document.items() if name not in defaults or value != defaults[name]
    }


def restore_defaults(document: object, defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return those `defaults` that a JSON object leaves out; InvalidValueError: it writes one out."""
    fields = document if isinstance(document, dict) else {}
    for name, value in defaults.items():
        if name in fields and fields[name] == value:
            raise InvalidValueError(f"a configuration has one spelling: leave out {name} if it is {value}")
    return {name: value for name, value in defaults.items() if name not in fields}
