"""The record of withdrawn patients or machines in a node's directory.

Rules:
- it has keyed hashes of the ids, and the key. Only the directory's owner reads it, and it is in backups;
- an entry is never removed, and never changed, except that one of an earlier release gets its compact mark;
- a consortium's record holds for all its studies, also later ones. A study has a record of its own only once
  somebody is withdrawn from it alone, and that begins as a copy;
- a record that cannot be read is an error, so that nobody is trained on by mistake.
"""

from __future__ import annotations

import json
import secrets
import shutil
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from ledgerfed.data.modalities.patients.same_ids import is_distinctive
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn, short_hash
from ledgerfed.errors import ConfigurationError, NewerVersionError
from ledgerfed.files import write_whole
from ledgerfed.store.lock import locked
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders

FILE, LOCK = "withdrawals.json", "withdrawals.lock"
VERSION: Final = 1


@dataclass(frozen=True, slots=True)
class Entry:
    """One withdrawn id.

    Attributes:
        mark: that of its plain spelling.
        at: when it was withdrawn.
        spellings: the marks by which earlier releases have journaled it.
        compact: the mark of its compact spelling; empty in an entry of an earlier release.
        is_ambiguous: whether an id with other separators may be another patient's.
    """

    mark: str
    at: str
    spellings: tuple[str, ...] = ()
    compact: str = ""
    is_ambiguous: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """The `entries`, oldest first, and the `salt` of their marks."""

    salt: bytes = field(repr=False)
    entries: tuple[Entry, ...] = ()

    @property
    def withdrawn(self) -> Withdrawn:
        """What tells the withdrawn ids from others."""
        return Withdrawn(self.salt, frozenset(entry.mark for entry in self.entries))

    @property
    def withdrawn_when_linked(self) -> Withdrawn:
        """The same for a task that links ids, to which all with one compact spelling are one patient."""
        marks = (mark for entry in self.entries for mark in (entry.mark, entry.compact) if mark)
        return Withdrawn(self.salt, frozenset(marks), is_compact=True)

    def has(self, unit: str) -> bool:
        """Return whether an id is surely withdrawn, in this spelling or another."""
        return self.entry(unit) in self.entries or bool(self.other_spellings([unit]))

    def other_spellings(self, units: Iterable[str]) -> list[str]:
        """Return, ascending, the ids that are surely withdrawn, but only in another spelling."""
        withdrawn = self.withdrawn
        sure = {entry.compact or entry.mark for entry in self.entries if not entry.is_ambiguous}
        alike = (unit for unit in units if sure and withdrawn.compact_mark(unit) in sure)
        return sorted(
            unit for unit in alike if is_distinctive(unit) and withdrawn.mark(unit) not in withdrawn.marks
        )

    def entry(self, unit: str, spellings: Collection[str] = ()) -> Entry:
        """Return the entry of an id, or the one that it would get now."""
        withdrawn = self.withdrawn
        now = datetime.now(UTC).isoformat(timespec="seconds")
        marks = sorted({withdrawn.mark_of_hash(short_hash(one.encode())) for one in (unit, *spellings)})
        new = Entry(
            withdrawn.mark(unit), now, tuple(marks), withdrawn.compact_mark(unit), not is_distinctive(unit)
        )
        return next((entry for entry in self.entries if entry.mark == new.mark), new)


def read_record(home: Path) -> Record:
    """Return a directory's record; an empty one if nobody is withdrawn. ConfigurationError: it is damaged."""
    try:
        document = json.loads((home / FILE).read_bytes())
        if document["version"] > VERSION:
            raise NewerVersionError(f"a later release has written {home / FILE}; upgrade ledgerfed")
        record = Record(bytes.fromhex(document["salt"]), tuple(map(_read_entry, document["withdrawals"])))
        if not record.salt or any(len(bytes.fromhex(entry.mark)) != 16 for entry in record.entries):
            raise ValueError("a hash is cut short")
    except FileNotFoundError, NotADirectoryError:
        return read_record(consortium_home(home)) if is_study(home) else Record(b"")
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise ConfigurationError(
            f"{home / FILE} cannot be read ({error}); take it from a backup, or move it away and run "
            "`ledgerfed withdraw` again for everybody who was withdrawn"
        ) from error
    return record


@contextmanager
def scratch_directory(site: Path | None) -> Iterator[Path]:
    """Yield a temporary directory for a study that has none yet, which knows the `site`'s withdrawals."""
    with TemporaryDirectory() as scratch:
        if site is not None and (site / FILE).exists():
            read_record(site)  # a damaged record is named by its own path
            shutil.copy(site / FILE, scratch)
        yield Path(scratch)


def _read_entry(fields: Mapping[str, Any]) -> Entry:
    entry = Entry(fields["mark"], fields["at"], tuple(fields["spellings"]))
    if "compact" not in fields:
        return entry
    if len(bytes.fromhex(fields["compact"])) not in (0, 16):
        raise ValueError("a hash is cut short")
    return replace(entry, compact=fields["compact"], is_ambiguous=bool(fields["is_ambiguous"]))


def add_to_record(home: Path, units: Mapping[str, Collection[str]], twins: Collection[str] = ()) -> Record:
    """Write down ids, each with its spellings in the member's files; return the whole record.

    The `twins` are those of the ids beside which a table has another patient with the same compact spelling.
    """
    with locked(consortium_home(home) / LOCK):
        record = _added(home, units, twins)
        for folder in (folder for folder in study_folders(home) if (folder / FILE).exists()):
            with suppress(ConfigurationError):  # that study uses nobody until its record is mended
                _added(folder, units, twins)
    return record


def _added(home: Path, units: Mapping[str, Collection[str]], twins: Collection[str]) -> Record:
    record = read_record(home)
    record = Record(record.salt or secrets.token_bytes(32), record.entries)
    for unit, spellings in units.items():
        entry, by_mark = record.entry(unit, spellings), {kept.mark: kept for kept in record.entries}
        if entry.mark not in by_mark or not entry.compact:
            is_ambiguous = unit in twins or not is_distinctive(unit)
            compact = record.withdrawn.compact_mark(unit)
            by_mark[entry.mark] = replace(entry, compact=compact, is_ambiguous=is_ambiguous)
            record = Record(record.salt, tuple(by_mark.values()))
    entries = [*map(asdict, record.entries)]
    document = {"version": VERSION, "salt": record.salt.hex(), "withdrawals": entries}
    write_whole(home / FILE, json.dumps(document, indent=1).encode(), private=True)
    return record
