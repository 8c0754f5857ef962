"""Writes a JSON document as TOML, in which users' text stays text."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

from ledgerfed.errors import InvalidValueError


def toml_text(document: Mapping[str, Any]) -> str:
    """Return the text, with plain values before tables; InvalidValueError: a value is null."""
    plain, tables = list[str](), list[str]()
    for key, value in document.items():
        if isinstance(value, Mapping):
            tables += ["", f"[{_key(key)}]", *_lines(value)]
        elif isinstance(value, list) and value and all(isinstance(one, Mapping) for one in value):
            tables += [line for one in value for line in ("", f"[[{_key(key)}]]", *_lines(one))]
        else:
            plain += _lines({key: value})
    return "\n".join([*plain, *tables, ""]).lstrip("\n")


def _lines(table: Mapping[str, Any]) -> list[str]:
    return [f"{_key(key)} = {_value(value)}" for key, value in table.items()]


def _key(key: str) -> str:
    return key if re.fullmatch(r"[\w-]+", key, re.ASCII) else _value(key)


def _value(value: Any) -> str:
    if isinstance(value, Mapping):
        return f"{{{', '.join(_lines(value))}}}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_value, value))}]"
    if value is None:
        raise InvalidValueError("null is no value of a setting; leave it out")
    if isinstance(value, float):
        return repr(value)
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
