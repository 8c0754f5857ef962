"""Facts about `federation.toml` and `site.toml`: the keys that have an effect, and the required ones."""

from __future__ import annotations

import json
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import Any

from released.lister.facts import Facts
from released.lister.names import MISSING, find

from ledgerfed.errors import LedgerFedError

SAMPLE = Path(__file__).with_name("samples") / "federation.toml"
"""The keys of the other samples beside it, which exclude its own, are written NAME:KEY."""
SITE_SAMPLE = SAMPLE.parent / "site" / "site.toml"
_TOGETHER = {"anchor_every", "anchor_chain"}
"""Keys that are refused one without the other."""


def keys_of(path: Path) -> dict[str, Any]:
    """Return the values of a `federation.toml` by dotted key."""
    document = tomllib.loads(path.read_text("utf-8"))
    modalities = {f"modalities.{name}": table for name, table in document.pop("modalities", {}).items()}
    tables = {"own": document.pop("own")} | modalities
    return document | {f"{name}.{key}": v for name, table in tables.items() for key, v in table.items()}


def sample_keys() -> list[str]:
    """Return the keys of all samples."""
    return [_prefix(sample) + key for sample in _samples() for key in keys_of(sample)]


def setting_facts(scratch: Path, keys: list[str]) -> Facts:
    """Return those of the keys that change what the program reads from their sample, or that it insists on.

    A key that is refused, or a new one that is required, makes a whole file unreadable: all are lost then.
    """
    read_founder = find("ledgerfed.node.founding.file:read_founder")
    if read_founder is MISSING:
        return {}
    found: Facts = {}
    for sample in _samples():
        prefix = _prefix(sample)
        values = {key: value for key, value in keys_of(sample).items() if prefix + key in keys}
        read = _effects(scratch / SAMPLE.name, values, read_founder)
        found |= {f"setting {prefix}{key}": detail for key, detail in read.items()}
    return found


def site_values() -> dict[str, Any]:
    """Return the values of the sample of `site.toml` by dotted key."""
    return _flatten(tomllib.loads(SITE_SAMPLE.read_text("utf-8")))


def site_facts(scratch: Path, keys: list[str]) -> Facts:
    """Return for `site.toml` what `setting_facts` does for `federation.toml`."""
    read_setup = find("ledgerfed.store.site_setup:read_setup")
    if read_setup is MISSING:
        return {}
    values = {key: value for key, value in site_values().items() if key in keys}
    effects = _effects(scratch / SITE_SAMPLE.name, values, lambda path: read_setup(path.parent))
    return {f"site {key}": detail for key, detail in effects.items()}


def _flatten(table: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    values = {}
    for key, value in table.items():
        values |= _flatten(value, f"{prefix}{key}.") if isinstance(value, dict) else {prefix + key: value}
    return values


def _effects(path: Path, values: dict[str, Any], read_file: Callable[[Path], object]) -> dict[str, str]:
    def read(without: set[str]) -> object:
        given = (f"{key} = {_spelled(value)}\n" for key, value in values.items() if key not in without)
        path.write_text("".join(given), "utf-8")
        try:
            return read_file(path)
        except LedgerFedError as error:
            return error

    whole = read(set())
    if isinstance(whole, LedgerFedError):
        return dict.fromkeys(values, f"refused with the whole file ({whole})")
    found = {key: read(_TOGETHER if key in _TOGETHER else {key}) for key in values}
    return {
        key: "required" if isinstance(without, LedgerFedError) else "optional"
        for key, without in found.items()
        if without != whole
    }


def _samples() -> list[Path]:
    return sorted(SAMPLE.parent.glob("*.toml"))


def _prefix(sample: Path) -> str:
    return "" if sample == SAMPLE else f"{sample.stem}:"


def _spelled(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {_spelled(inner)}" for key, inner in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_spelled, value)) + "]"
    return json.dumps(value)
