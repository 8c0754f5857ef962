"""The files that a node depends on, which no command may write over (`files.require_spared`)."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.files import read_toml, require_spared
from ledgerfed.gitignore import GITIGNORE
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_FILE
from ledgerfed.node.runtime.storage.places import with_present_places
from ledgerfed.node_files import FILES, FOLDERS

if TYPE_CHECKING:
    from ledgerfed.node.runtime.task import Task

_MOVE_TABLE: Final = "the node writes it, so move the table or choose another --dir"


def node_inputs(directory: Path, decided: Path = DEFAULT_FILE) -> list[Path]:
    """Return a node's files and folders, the founders' decisions, the member's table and its task's files.

    `decided` is where the command looks for the decisions; they are also looked for in and beside the
    directory, where `restore` puts them.
    """
    from ledgerfed.node.runtime.storage.kept_bundles import kept_files
    from ledgerfed.node.runtime.storage.task_files import tasks_of
    from ledgerfed.store.study_folders import consortium_home, study_folders

    directory = consortium_home(directory)  # it has the key, and all studies' folders
    decisions = _decisions(directory, decided)
    return [
        *_node_files(directory),
        directory / GITIGNORE,
        *(directory / folder for folder in FOLDERS),
        *kept_files(directory),
        *(path for one in (directory, *study_folders(directory)) for path in member_inputs(one, decided)),
        *(path for one in (directory, *study_folders(directory)) for path in _moved_bundles(one)),
        *tasks_of(directory, decisions).spared(),
    ]


def member_inputs(directory: Path, decided: Path = DEFAULT_FILE) -> list[Path]:
    """Return those of the `node_inputs` that the member has named: decisions, tables, modalities, client."""
    from ledgerfed.data.tables.read import files_of

    decisions = _decisions(directory, decided)
    places = [*_tables(directory, decisions), os.environ.get("LEDGERFED_DATABASE_URL", "")]
    return [*decisions, *(file for place in places if place for file in files_of(place))]


def require_table_spared(directory: Path, place: str, *others: str, task: Task | None = None) -> None:
    """Raise ConfigurationError if a member's table is one of the files that its node writes.

    `task` is the one that the node is about to run; by default the directory's files name it.
    """
    from ledgerfed.data.tables.read import files_of
    from ledgerfed.node.runtime.storage.task_files import task_name_in, tasks_of

    tables = [file for one in (place, *others) if one for file in files_of(one)]
    is_inside = any(table.resolve().is_relative_to(directory.resolve()) for table in tables)
    of_task: list[Path] = []
    if task is not None:
        of_task += task.files(directory)
    elif is_inside or task_name_in(directory) is not None:  # else all tasks would be loaded in vain
        of_task += tasks_of(directory).files()
    for path in (*_node_files(directory), *of_task):
        require_spared(tables, [path], _MOVE_TABLE)
    for table in tables:  # a task may name a folder
        require_spared(of_task, [table], _MOVE_TABLE)


def file_stamp(path: Path) -> tuple[int, int] | None:
    """Return what changes when a file is written; None if there is no such file."""
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size


def _decisions(directory: Path, decided: Path) -> tuple[Path, ...]:
    return decided, directory / DEFAULT_FILE, Path(os.path.realpath(directory)).parent / DEFAULT_FILE


def _moved_bundles(directory: Path) -> list[Path]:
    """Return the bundles that have the only copy of old rounds; a damaged record names none."""
    from ledgerfed.store.moved_rounds import read_moved

    try:
        return [one.path for one in read_moved(directory).bundles]
    except LedgerFedError:
        return []


def _node_files(directory: Path) -> list[Path]:
    return [directory / name for names in FILES.values() for name in names.split()]


def _tables(directory: Path, decisions: tuple[Path, ...]) -> Iterator[str]:
    """Yield each place that a node's settings name for its table, or for a modality."""
    for name in ("member.json", "joined.json"):
        document = _settings(directory / name, lambda path: json.loads(path.read_bytes()))
        if isinstance(document, dict):
            with suppress(LedgerFedError):  # as in `_settings`
                document = with_present_places(directory, document)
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
    specs = _texts(settings.get("client"))
    options = _texts(*_section(settings, "options").values())
    named = (*(spec.rpartition(":")[0] for spec in specs), *_texts(settings.get("public")))
    workdir = base.joinpath(*_texts(settings.get("workdir")))
    paths = (*(base / os.path.expanduser(one) for one in named), *(workdir / one for one in options))
    return [str(path) for path in paths if os.path.isfile(path)]


def _settings(path: Path, read: Callable[[Path], object]) -> object:
    """Return what a file of settings says; a missing or damaged file says nothing, and stops no backup."""
    try:
        return read(path)
    except LedgerFedError, OSError, ValueError:
        return None


def _section(document: object, name: str) -> Mapping[str, Any]:
    found = document.get(name) if isinstance(document, dict) else None
    return found if isinstance(found, dict) else {}


def _texts(*values: object) -> list[str]:
    return [value for value in values if isinstance(value, str) and value]
