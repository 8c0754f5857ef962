"""The record of withdrawn patients or machines in a node's directory.

Rules:
- it has keyed hashes of the ids, and the key. Only the directory's owner reads it, and it is in backups;
- an entry is never changed or removed;
- a consortium's record holds for all its studies, also later ones. A study has a record of its own only once
  somebody is withdrawn from it alone, and that begins as a copy;
- a record that cannot be read is an error, so that nobody is trained on by mistake.
"""

from __future__ import annotations

import json
import secrets
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.withdrawn import Withdrawn, short_hash
from ledgerfed.errors import ConfigurationError, NewerVersionError
from ledgerfed.files import write_whole
from ledgerfed.store.lock import locked
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders

FILE, LOCK = "withdrawals.json", "withdrawals.lock"
VERSION: Final = 1


@dataclass(frozen=True, slots=True)
class Entry:
    """The `mark` of an id, withdrawn `at` a time; earlier releases journaled it by its `spellings`' marks."""

    mark: str
    at: str
    spellings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Record:
    """The `entries`, oldest first, and the `salt` of their marks."""

    salt: bytes
    entries: tuple[Entry, ...] = ()

    @property
    def withdrawn(self) -> Withdrawn:
        """What tells the withdrawn ids from others."""
        return Withdrawn(self.salt, frozenset(entry.mark for entry in self.entries))

    def entry(self, unit: str, spellings: Collection[str] = ()) -> Entry:
        """Return the entry of an id, or the one that it would get now."""
        withdrawn = self.withdrawn
        now = datetime.now(UTC).isoformat(timespec="seconds")
        marks = sorted({withdrawn.mark_of_hash(short_hash(one.encode())) for one in (unit, *spellings)})
        new = Entry(withdrawn.mark(unit), now, tuple(marks))
        return next((entry for entry in self.entries if entry.mark == new.mark), new)


def read_record(home: Path) -> Record:
    """Return a directory's record; an empty one if nobody is withdrawn. ConfigurationError: it is damaged."""
    try:
        document = json.loads((home / FILE).read_bytes())
        if document["version"] > VERSION:
            raise NewerVersionError(f"a later release has written {home / FILE}; upgrade ledgerfed")
        entries = (Entry(one["mark"], one["at"], tuple(one["spellings"])) for one in document["withdrawals"])
        record = Record(bytes.fromhex(document["salt"]), tuple(entries))
        if not record.salt or any(len(bytes.fromhex(entry.mark)) != 16 for entry in record.entries):
            raise ValueError("a hash is cut short")
    except (FileNotFoundError, NotADirectoryError):
        return read_record(consortium_home(home)) if is_study(home) else Record(b"")
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise ConfigurationError(
            f"{home / FILE} cannot be read ({error}); take it from a backup, or move it away and run "
            "`ledgerfed withdraw` again for everybody who was withdrawn"
        ) from error
    return record


def add_to_record(home: Path, units: Mapping[str, Collection[str]]) -> Record:
    """Write down ids, each with its spellings in the member's files; return the whole record."""
    with locked(consortium_home(home) / LOCK):
        record = _added(home, units)
        for folder in (folder for folder in study_folders(home) if (folder / FILE).exists()):
            with suppress(ConfigurationError):  # that study uses nobody until its record is mended
                _added(folder, units)
    return record


def _added(home: Path, units: Mapping[str, Collection[str]]) -> Record:
    record = read_record(home)
    record = Record(record.salt or secrets.token_bytes(32), record.entries)
    for unit, spellings in units.items():
        if (entry := record.entry(unit, spellings)) not in record.entries:
            record = Record(record.salt, (*record.entries, entry))
    entries = [*map(asdict, record.entries)]
    document = {"version": VERSION, "salt": record.salt.hex(), "withdrawals": entries}
    write_whole(home / FILE, json.dumps(document, indent=1).encode(), private=True)
    return record
