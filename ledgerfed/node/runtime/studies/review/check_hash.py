"""The hash that a check returns and a signature takes: of the plan, the column settings and the rows.

Rules:
- a file counts by its bytes, a query by its rows in any order, and a folder of images, recordings or Parquet
  files by their names, sizes and times;
- it is computed within a `consistent_read`, so it is the hash of what all steps read;
- it stays at the site: whoever knows all rows but one could find that one from it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConflictError
from ledgerfed.protocol.charter import StudyProposal

_TERMS: Final = ("name", "purpose", "task", "settings", "invited", "least", "predecessor")


@dataclass(frozen=True, slots=True)
class _FileState:
    """The `digest` of the content, and a `stamp` that also differs once a change has been undone."""

    digest: bytes = b""
    stamp: tuple[int, ...] = ()


def check_hash(proposal: StudyProposal, source: Source, modalities: Mapping[str, str]) -> str:
    """Return the hash of a site's data for a proposal, whenever that is signed."""
    terms = [getattr(proposal, name) for name in _TERMS]
    return _digest([*terms, proposal.deadline - proposal.time, data_hash(source, modalities)]).hex()


def require_checked(checked: str, present: str) -> None:
    """Raise ConflictError unless the hash that a check has returned is the `present` one."""
    if checked != present:
        raise ConflictError(
            "the rows, their mapping or the plan have changed since the check, so nothing was signed; check "
            "the data again"
        )


def data_hash(source: Source, modalities: Mapping[str, str]) -> str:
    """Return the hash of the rows, and of all that says how they are read."""
    from ledgerfed.data.tables.formats.statistics_files import catalog_of

    tables = [Path(place) for place in (source.place, *modalities.values()) if place and "://" not in place]
    companions = filter(None, [settings_path(source), *map(catalog_of, tables)])
    options = asdict(source) | {"place": None, "mapping": None}
    return _digest([options, rows_hash(source, modalities), *map(_file_digest, companions)]).hex()


def rows_hash(source: Source, modalities: Mapping[str, str]) -> str:
    """Return the SHA-256 of a site's tables; a LedgerFedError: a database does not answer."""
    digest = hashlib.sha256(_table_digest(source.place, source.query or "outcomes"))
    for name in sorted(modalities):
        digest.update(name.encode() + _table_digest(modalities[name], name))
    return digest.hexdigest()


def settings_path(source: Source) -> Path | None:
    """Return where a table's column settings are looked for; there may be no such file."""
    if source.mapping:
        return Path(source.mapping)
    if not source.place or "://" in source.place:
        return None
    table = Path(source.place).expanduser()
    beside, beside_target = (path.parent / f"{path.stem}.columns.toml" for path in (table, table.resolve()))
    return beside if beside.is_file() else beside_target


def _table_digest(place: str, query: str) -> bytes:
    if "://" not in place:
        return _file_digest(Path(place)) if place else b""
    from ledgerfed.data.tables.formats.sql import run_query

    _, _, columns = run_query(place, query)
    rows = sorted(json.dumps(row, default=str) for row in zip(*columns.values(), strict=True))
    return _digest([[*columns], rows])


def _file_digest(path: Path) -> bytes:
    from ledgerfed.data.tables.consistent_read import watch

    return watch(path.expanduser().absolute(), _file_state).digest


def _file_state(path: Path) -> _FileState:
    if path.is_dir():
        files = {str(file.relative_to(path)): file.stat() for file in path.rglob("*") if file.is_file()}
        listing = sorted((name, status.st_size, status.st_mtime_ns) for name, status in files.items())
        return _FileState(_digest(listing))
    if not path.is_file():  # if it is needed, its reader says so
        return _FileState()
    status = path.stat()
    with path.open("rb") as file:
        digest = hashlib.file_digest(file, "sha256").digest()
    return _FileState(digest, (status.st_ino, status.st_mtime_ns, status.st_ctime_ns))


def _digest(document: object) -> bytes:
    return hashlib.sha256(json.dumps(document, default=str).encode()).digest()
