"""Facts about `federation.toml`: the keys that have an effect, and those that a founder must give."""

from __future__ import annotations

import json
import tomllib
from pathlib import Path
from typing import Any

from released.lister.facts import Facts
from released.lister.names import MISSING, find

from ledgerfed.errors import LedgerFedError

SAMPLE = Path(__file__).with_name("federation.toml")
_TOGETHER = {"anchor_every", "anchor_chain"}
"""Keys that are refused one without the other."""


def keys_of(path: Path) -> dict[str, Any]:
    """Return the values of a `federation.toml` by dotted key."""
    document = tomllib.loads(path.read_text("utf-8"))
    own = document.pop("own")
    return document | {f"own.{key}": value for key, value in own.items()}


def setting_facts(scratch: Path, keys: list[str]) -> Facts:
    """Return those of the keys that change what the program reads from the sample, or that it insists on.

    A key that is refused, or a new one that is required, makes the whole file unreadable: all are lost then.
    """
    read_founder = find("ledgerfed.node.founding.file:read_founder")
    if read_founder is MISSING:
        return {}
    values, path = keys_of(SAMPLE), scratch / SAMPLE.name

    def read(without: set[str]) -> object:
        given = (f"{key} = {json.dumps(values[key])}\n" for key in keys if key not in without)
        path.write_text("".join(given), "utf-8")
        try:
            return read_founder(path)
        except LedgerFedError as error:
            return error

    whole = read(set())
    if isinstance(whole, LedgerFedError):
        return {f"setting {key}": f"refused with the whole file ({whole})" for key in keys}
    found = {key: read(_TOGETHER if key in _TOGETHER else {key}) for key in keys}
    return {
        f"setting {key}": "required" if isinstance(without, LedgerFedError) else "optional"
        for key, without in found.items()
        if without != whole
    }
