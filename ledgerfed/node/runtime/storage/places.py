"""Finds a member's files again after its directory was moved, copied or restored elsewhere.

The records `joined.json` and `member.json` have absolute paths. FILE, beside them, has the same paths
relative to the node's directory.

Rules:
- a file goes with the directory if it is inside it, or is a data set that `site.toml` names at its new place;
- a copy reads its own files, not the original's;
- any other file, and one that has not come along, is still read where it was.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole

FILE: Final = "places.json"
MEMBER_TABLES: Final = "member-tables"
"""The demo's folder of tables. Demos of earlier releases have no FILE, so its name stands for that."""
_SQLITE: Final = "sqlite:///"


def note_places(directory: Path, record: Mapping[str, Any], former_home: Path | None = None) -> None:
    """Note where the files of a record lie, seen from the node's directory or from where that has been."""
    from ledgerfed.store import site_setup  # the store's package loads SQLAlchemy, and `--help` must not

    home = _home_of(directory)
    has_data_sets = (home / site_setup.FILE).exists()
    origin = former_home or home
    noted = _read(directory)
    relative = dict(noted)
    for part, key in _keys_of_places(record):
        _, path, _ = _split(record[part][key])
        if path is None or path.anchor != origin.anchor:  # no relative path leads to another drive
            continue
        if has_data_sets or path.is_relative_to(origin):
            relative[str(path)] = os.path.relpath(path, origin)
    if former_home is not None:
        relative |= noted  # what was noted since the move is seen from the present place
    if relative != noted:
        write_whole(directory / FILE, json.dumps(relative, indent=1).encode(), private=True)


def with_present_places(directory: Path, record: Mapping[str, Any]) -> dict[str, Any]:
    """Return a record with its files where they are now; ConfigurationError: FILE is damaged."""
    noted = _read(directory)
    present = dict(record)
    for part, key in _keys_of_places(record):
        present[part] = {**present[part], key: _present_place(directory, record[part][key], noted)}
    return present


def _present_place(directory: Path, place: str, noted: Mapping[str, str]) -> str:
    scheme, before, options = _split(place)
    if before is None:
        return place
    relative = noted.get(str(before))
    if relative is None and before.parent.name == MEMBER_TABLES:
        relative = os.path.join(MEMBER_TABLES, before.name)
    if relative is None:
        return place
    home = _home_of(directory)
    now = Path(os.path.normpath(home / relative))
    if now == before or not now.exists():
        return place
    own = [home, *_data_sets(home)]
    has_stayed = before.exists() and any(map(before.is_relative_to, own))
    has_come_along = any(map(now.is_relative_to, own))
    return f"{scheme}{now}{options}" if has_come_along and not has_stayed else place


def _home_of(directory: Path) -> Path:
    from ledgerfed.store.study_folders import consortium_home

    return consortium_home(directory).resolve()


def _data_sets(home: Path) -> Iterator[Path]:
    """Yield the files and folders that a node's `site.toml` declares."""
    from ledgerfed.store.site_setup import read_setup

    setup = read_setup(home)
    for data in setup.data.values() if setup else ():
        _, path, _ = _split(data.path or data.folder or data.url)
        if path is not None:
            yield path.resolve()


def _split(place: str) -> tuple[str, Path | None, str]:
    """Return a place's absolute path, if it has one, between the scheme and the options of a SQLite URL."""
    before, sqlite, path = place.rpartition(_SQLITE)
    path, mark, options = path.partition("?") if sqlite else (path, "", "")
    return before + sqlite, Path(path) if os.path.isabs(path) else None, mark + options


def _keys_of_places(record: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the part and the key of each place in a record; whoever reads a malformed part reports it."""
    for part in ("source", "modalities"):
        fields = record.get(part)
        for key, value in fields.items() if isinstance(fields, dict) else ():
            if isinstance(value, str) and (part == "modalities" or key in ("place", "mapping")):
                yield part, key


def _read(directory: Path) -> dict[str, str]:
    path = directory / FILE
    try:
        noted = json.loads(path.read_bytes())
        if not isinstance(noted, dict) or not all(isinstance(value, str) for value in noted.values()):
            raise ValueError("it is no table of paths")
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise ConfigurationError(
            f"{path} is damaged ({error}); delete it, and name the member's files again if they have moved"
        ) from error
    return noted
