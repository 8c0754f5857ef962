"""The mappings with which a data set has been signed, for later studies.

Rules:
- an entry is kept with the unit or the levels that it was made for, and holds only for these;
- where no plan names a unit, a conversion holds only for the same range;
- a column that was signed without a mapping is in the unit of that study;
- an entry of release 0.2.0 names neither. It was made for the studies that the site's record has with this
  data set, and holds only if it would for each of them.

Internal: it may change in any release.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from functools import cached_property
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import write_whole
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.studies.table_check import wanted_by
from ledgerfed.protocol.task import BUILT_IN
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.store.site_record import entries

MAPPINGS: Final = "mappings"


@dataclass(frozen=True, slots=True)
class _Entry:
    mapped: MappedColumn
    made_for: WantedColumn | None


class MappingMemory:
    """That of the data set `name` at the site in `home`; its methods raise StoreError if it is damaged."""

    def __init__(self, home: Path, name: str) -> None:
        self._home, self._name = home, name
        self._path = home / MAPPINGS / f"{name}.json"

    def find(self, wanted: WantedColumn) -> MappedColumn | None:
        """Return the newest mapping that holds for a study's column."""
        holding = (entry.mapped for entry in self._named(wanted) if self._other_use(entry, wanted) is None)
        return next(holding, None)

    def missing_codes(self, wanted: WantedColumn) -> Sequence[float]:
        """Return those of a column's newest mapping; they hold in any unit."""
        return next((entry.mapped.missing for entry in self._named(wanted)), ())

    def why_asked_again(self, wanted: WantedColumn) -> str:
        """Return why a column that was mapped must be mapped anew; nothing if it need not."""
        earlier = self._named(wanted)
        if not earlier:
            return self._why_not_as_written(wanted)
        if self.find(wanted) is not None:
            return ""
        column, use = earlier[0].mapped.column, self._other_use(earlier[0], wanted)
        return f"{column!r} was mapped to {wanted.name!r} for {use}, and this plan has {wanted.expects}"

    def add(self, mapping: Sequence[MappedColumn], wanted: Iterable[WantedColumn]) -> None:
        """Keep a mapping that was made for a study with these columns."""
        columns = {(column.table, column.name): column for column in wanted}
        added = [_Entry(mapped, columns.get((mapped.table, mapped.name))) for mapped in mapping]
        kept = [old for old in self._entries if not any(_replaces(new, old) for new in added)]
        self._entries[:] = [*kept, *added]
        documents = [
            asdict(entry.mapped) | {"made_for": asdict(entry.made_for) if entry.made_for else None}
            for entry in self._entries
        ]
        self._path.parent.mkdir(exist_ok=True)
        write_whole(self._path, json.dumps(documents, indent=1).encode(), private=True)

    def _why_not_as_written(self, wanted: WantedColumn) -> str:
        """Return why a column that was signed without a mapping needs one now; nothing if it does not."""
        if not wanted.unit:
            return ""
        uses = [
            column for column in self._recorded_columns if _is_same_column(column, wanted) and column.unit
        ]
        if not uses or any(column.unit == wanted.unit for column in uses):
            return ""
        return f"{wanted.name!r} was read as {uses[-1].expects}, and this plan has {wanted.expects}"

    def _named(self, wanted: WantedColumn) -> list[_Entry]:
        """Return the entries for a column's name, newest first."""
        return [entry for entry in reversed(self._entries) if _is_same_column(entry.mapped, wanted)]

    def _other_use(self, entry: _Entry, wanted: WantedColumn) -> str | None:
        """Return in words what an entry was made for, unless it holds for this column too."""
        uses = [entry.made_for] if entry.made_for else self._recorded_columns
        uses = [column for column in uses if _is_same_column(column, wanted)]
        if not uses and entry.mapped.converts and wanted.expects:
            return "a unit that is not known"
        return next((column.expects for column in uses if not _holds(entry.mapped, column, wanted)), None)

    @cached_property
    def _recorded_columns(self) -> list[WantedColumn]:
        signed = {entry["study"] for entry in entries(self._home) if entry.get("data") == self._name}
        records = StudyBook(self._home).read().values()
        studies = [record for record in records if record.name in signed and record.proposal.task in BUILT_IN]
        return [column for record in studies for column in wanted_by(record)]

    @cached_property
    def _entries(self) -> list[_Entry]:
        if not self._path.exists():
            return []
        try:
            kept = []
            for document in map(dict, json.loads(self._path.read_bytes())):
                column = document.pop("made_for", None)
                made_for = WantedColumn(**column | {"levels": tuple(column["levels"])}) if column else None
                kept.append(_Entry(MappedColumn(**document), made_for))
        except (OSError, ValueError, TypeError, KeyError) as error:
            raise StoreError(f"{self._path} cannot be read ({error}); delete it, and map anew") from error
        return kept


def _is_same_column(first: MappedColumn | WantedColumn, second: MappedColumn | WantedColumn) -> bool:
    return (first.table, first.name) == (second.table, second.name)


def _replaces(new: _Entry, old: _Entry) -> bool:
    """Return whether an entry is obsolete; one for another unit of the same column of the site's is not."""
    if not _is_same_column(new.mapped, old.mapped):
        return False
    if old.made_for is None or new.made_for is None or old.mapped.column != new.mapped.column:
        return True
    return _holds(old.mapped, old.made_for, new.made_for)


def _holds(mapped: MappedColumn, made_for: WantedColumn, wanted: WantedColumn) -> bool:
    is_as_written = not mapped.codes and not mapped.converts
    if made_for.levels and wanted.levels:
        return is_as_written or {*made_for.levels} == {*wanted.levels}
    if made_for.unit or wanted.unit:
        return made_for.unit == wanted.unit
    return is_as_written or made_for.expects == wanted.expects
