"""The files that a node depends on, which no command may write over (`files.require_spared`)."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.files import read_toml, require_spared
from ledgerfed.runtime.storage.directory import (
    BASIS,
    CERTIFIED,
    CLIENT_LOG,
    DEFAULT_FILE,
    ENCODINGS,
    EXTENT,
    MODELS,
    OWN_MODEL,
)

_FILES: Final = (
    *("key.json", "key.password", "cursor.key", "readers.json", "guests.json", "statement.json"),
    *("founded.json", "federation.json", "joined.json", "member.json", "names.json", "peers.json"),
    *("chain.url", "chain.behind", "directory.version", "page.port", "seed", BASIS, EXTENT, MODELS),
    *("last-backup", "private", "deployments.sent", "block.seconds", "door.json", "doors.json"),
    *("votes.json", "votes.lock", "motions.json", "handovers.json", "history.cache"),
    *("terms.json", "terms.lock", "withdrawals.json", "withdrawals.lock"),
    *("chain.place", "chain.vote", "followed.json", CERTIFIED, CLIENT_LOG, OWN_MODEL),
    *("member.lock", "key.lock", "guests.lock"),
    *("ledgerfed.sqlite", "ledgerfed.sqlite-wal", "ledgerfed.sqlite-shm"),
)
_FOLDERS: Final = (
    "devnet",
    "founders-chain",
    "blobs",
    "shares",
    "locks",
    "owner",
    "nodes",
    "proposals",
    ENCODINGS,
)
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


def require_table_spared(directory: Path, place: str, *others: str) -> None:
    """Raise ConfigurationError if a member's table is one of the files that its node writes."""
    from ledgerfed.tables.read import files_of

    files = [file for one in (place, *others) if one for file in files_of(one)]
    for own in _own_files(directory):
        require_spared(files, [own], "the node writes it, so move the table or choose another --dir")


def file_stamp(path: Path) -> tuple[int, int] | None:
    """Return what changes when a file is written; None if there is no such file."""
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size


def _own_files(directory: Path) -> list[Path]:
    return [*(directory / name for name in _FILES), *directory.glob("forecasts/round-*.csv")]


def _tables(directory: Path, decisions: tuple[Path, ...]) -> Iterator[str]:
    """Yield each place that a node's settings name for its table, or for a modality."""
    for name in ("member.json", "joined.json"):
        document = _settings(directory / name, lambda path: json.loads(path.read_bytes()))
        yield from _texts(
            _section(document, "source").get("place"), *_section(document, "modalities").values()
        )
        yield from _of_client(_section(document, "client"), directory)
    for file in decisions:
        document = _settings(file, lambda path: read_toml(path, ""))
        modalities = _section(document, "modalities")
        tables = (_section(document, "own"), *(_section(modalities, name) for name in modalities))
        for place in _texts(*(table.get("data") for table in tables)):
            yield place if "://" in place else str(file.parent / os.path.expanduser(place))
        yield from _of_client(_section(document, "own"), file.parent)


def _of_client(settings: Mapping[str, Any], base: Path) -> list[str]:
    """Return the file of a member's client, the public data set, and the files among the client's options."""
    specs, options = _texts(settings.get("client")), _texts(*_section(settings, "options").values())
    named = (*(spec.rpartition(":")[0] for spec in specs), *_texts(settings.get("public")))
    workdir = base.joinpath(*_texts(settings.get("workdir")))
    paths = (*(base / os.path.expanduser(one) for one in named), *(workdir / one for one in options))
    return [str(path) for path in paths if os.path.isfile(path)]


def _settings(path: Path, read: Callable[[Path], object]) -> object:
    """Return what a file of settings says; a missing or damaged file says nothing, and stops no backup."""
    try:
        return read(path)
    except (LedgerFedError, OSError, ValueError):
        return None


def _section(document: object, name: str) -> Mapping[str, Any]:
    found = document.get(name) if isinstance(document, dict) else None
    return found if isinstance(found, dict) else {}


def _texts(*values: object) -> list[str]:
    return [value for value in values if isinstance(value, str) and value]
