"""A site's record of which patients it has given to which study, and at which epsilon.

Rules:
- a study has one file in the consortium's directory, so erasing the study leaves it, and backups have it;
- it has keyed hashes of the ids, and a key of its own. So two files cannot be joined without the ids;
- an id is found by its plain or its compact spelling (`modalities.patients.same_ids`). Taking two patients
  for one only overstates a budget;
- once a study may have sent something, patients are only added;
- a file that cannot be read is an error, and never counts as empty.
"""

from __future__ import annotations

import hmac
import json
import secrets
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import compress
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError, NewerVersionError, without_secrets
from ledgerfed.files import write_whole
from ledgerfed.membership.data_use import KnownBy, Patients
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import Hash
from ledgerfed.store.lock import locked

FOLDER, LOCK = "patients", "patients.lock"
VERSION: Final = 1
_ROOT: Final = "root"


@dataclass(frozen=True, slots=True, kw_only=True)
class About(Record):
    """The study `name` with its `outline`, and the marks of the `tables` that it has read.

    Its patients have been `known_by` these means; `how` has the last of them in words.
    """

    name: str
    outline: Outline
    salt: Hash
    known_by: tuple[KnownBy, ...] = ()
    how: str = ""
    tables: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class PatientRecord:
    """All patients that a study has had at this site.

    Attributes:
        about: the study.
        marks: those of the patients' plain spellings.
        compact_marks: those of their compact spellings, where these differ.
        plain_only: the `marks` of an earlier release, whose compact spellings are not known.
    """

    about: About
    marks: frozenset[str] = frozenset()
    compact_marks: frozenset[str] = frozenset()
    plain_only: frozenset[str] = frozenset()

    def among(self, names: Iterable[str], *, is_compact: bool = False) -> set[str]:
        """Return those of the ids, series or rows that the study has had, if `is_compact` in any grouping."""
        from ledgerfed.data.modalities.patients.withdrawn import Withdrawn

        marks, asked = self.marks | self.compact_marks if is_compact else self.marks, [*names]
        return {*compress(asked, Withdrawn(self.about.salt, marks, is_compact).among(asked))}

    def has_read(self, source: Source) -> bool:
        """Return whether the study has read a table at this place."""
        return bool(source.place) and self._table(source) in self.about.tables

    def extended(self, patients: Patients, source: Source) -> PatientRecord:
        """Return the record with the patients of this table too."""
        from ledgerfed.data.modalities.patients.same_ids import compact, plain
        from ledgerfed.data.modalities.patients.withdrawn import Withdrawn

        about = replace(
            self.about,
            known_by=tuple(sorted({*self.about.known_by, patients.known_by})),
            how=patients.how,
            tables=tuple(sorted({*self.about.tables, self._table(source)})),
        )
        hashing = Withdrawn(about.salt)
        marks = {*map(hashing.mark, patients.names)}
        regrouped = (name for name in patients.names if compact(name) != plain(name))
        compact_marks = self.compact_marks.union(map(hashing.compact_mark, regrouped))
        return PatientRecord(about, self.marks | marks, compact_marks, self.plain_only - marks)

    def _table(self, source: Source) -> str:
        place = json.dumps([without_secrets(source.resolved().place), source.query, source.sheet])
        return hmac.digest(self.about.salt, place.encode(), "sha256")[:16].hex()


def record_path(home: Path, proposal: StudyProposal | None) -> Path:
    """Return where a consortium's directory has a study's record; None is the study on its own contract."""
    return home / FOLDER / f"{_ROOT if proposal is None else proposal.hash().hex()}.json"


def record_paths(home: Path) -> list[Path]:
    """Return the files of all records in a consortium's directory."""
    return sorted((home / FOLDER).glob("[!.]*.json"))


def read_patients(path: Path) -> PatientRecord | None:
    """Return a record, or None if there is none; ConfigurationError: it is damaged."""
    try:
        document = json.loads(path.read_bytes())
        if document["version"] > VERSION:
            raise NewerVersionError(f"a later release has written {path}; upgrade ledgerfed")
        record = PatientRecord(
            About.from_document(document["study"]),
            marks=frozenset(document["marks"]),
            compact_marks=frozenset(document.get("compact_marks", ())),
            plain_only=frozenset(document.get("plain_only", document["marks"])),
        )
        if any(len(bytes.fromhex(mark)) != 16 for mark in record.marks | record.compact_marks):
            raise ValueError("a hash is cut short")
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError, InvalidValueError, RecursionError) as error:
        raise ConfigurationError(
            f"{path} cannot be read ({error}); take it from a backup, or move it away: a study that runs "
            "then records the patients of its present table"
        ) from error
    return record


def record_patients(
    path: Path, *, name: str, outline: Outline, patients: Patients, source: Source, anew: bool = False
) -> PatientRecord:
    """Add the `patients` of a table to a study's record, or begin it `anew`; raises as `read_patients`."""
    with locked(path.parent.parent / LOCK):
        before = None if anew else read_patients(path)
        record = before or PatientRecord(About(name=name, outline=outline, salt=secrets.token_bytes(32)))
        record = record.extended(patients, source)
        if record != before:
            document = {"version": VERSION, "study": record.about.document(), "marks": sorted(record.marks)}
            document["compact_marks"] = sorted(record.compact_marks)
            document["plain_only"] = sorted(record.plain_only)
            path.parent.mkdir(mode=0o700, exist_ok=True)
            write_whole(path, json.dumps(document).encode(), private=True)
    return record
