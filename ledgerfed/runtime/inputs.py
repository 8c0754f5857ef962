"""The files that a node depends on, which no command may write over (`files.require_spared`)."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.files import read_toml, require_spared
from ledgerfed.runtime.directory import DEFAULT_FILE

_FILES: Final = (
    *("key.json", "key.password", "cursor.key", "readers.json", "guests.json", "statement.json"),
    *("founded.json", "federation.json", "joined.json", "member.json", "names.json", "peers.json"),
    *("chain.url", "chain.behind", "directory.version", "page.port", "seed"),
    *("member.lock", "key.lock", "guests.lock"),
    *("ledgerfed.sqlite", "ledgerfed.sqlite-wal", "ledgerfed.sqlite-shm"),
)
_FOLDERS: Final = ("devnet", "founders-chain", "blobs", "locks", "owner", "nodes")
"""All in them is the node's. Elsewhere in its directory people may keep backups, bundles and reports."""


def node_inputs(directory: Path, decided: Path = DEFAULT_FILE) -> list[Path]:
    """Return a node's own files and folders, the founders' decisions, the member's table and its models.

    `decided` is where the command looks for the decisions; they are also looked for in and beside the
    directory, where `restore` puts them.
    """
    from ledgerfed.forecasting.plugins import model_files
    from ledgerfed.tables.read import files_of

    name = DEFAULT_FILE
    decisions = (decided, directory / name, Path(os.path.realpath(directory)).parent / name)
    places = [*_tables(directory, decisions), os.environ.get("LEDGERFED_DATABASE_URL", "")]
    return [
        *_own_files(directory),
        *(directory / folder for folder in _FOLDERS),
        *decisions,
        *(file for place in places if place for file in files_of(place)),
        *model_files(),
    ]


def require_table_spared(directory: Path, place: str) -> None:
    """Raise ConfigurationError if a member's table is one of the files that its node writes."""
    from ledgerfed.tables.read import files_of

    for own in _own_files(directory):
        require_spared(
            files_of(place), [own], "the node writes it, so move the table or choose another --dir"
        )


def _own_files(directory: Path) -> list[Path]:
    return [*(directory / name for name in _FILES), *directory.glob("forecasts/round-*.csv")]


def _tables(directory: Path, decisions: tuple[Path, ...]) -> Iterator[str]:
    """Yield each place that a node's settings name for its table."""
    for name in ("member.json", "joined.json"):
        if place := _named(directory / name, lambda path: json.loads(path.read_bytes()), "source", "place"):
            yield place
    for file in decisions:
        if place := _named(file, lambda path: read_toml(path, ""), "own", "data"):
            yield place if "://" in place else str(file.parent / place)


def _named(path: Path, read: Callable[[Path], Mapping[str, Any]], section: str, key: str) -> str | None:
    """Return a text in a file of settings; a missing or damaged file names none, and stops no backup."""
    try:
        found = read(path)[section][key]
    except (LedgerFedError, OSError, ValueError, KeyError, TypeError):
        return None
    return found if isinstance(found, str) else None
