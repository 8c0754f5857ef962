"""A site's named data sets: their columns, and the mapping of these to a study's.

Rules:
- a name stands for its data set wherever a study's command takes a table;
- a mapping is remembered for the data set, by the study's names, once it has been signed with. A later study
  gets the entries for the columns that it wants;
- a study keeps its own file of column settings, so a later mapping changes no study that runs.

Internal: it may change in any release.
"""

from __future__ import annotations

import hashlib
import json
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_setup import DataSet, read_setup

if TYPE_CHECKING:
    from ledgerfed.data.tables.table import Table

MAPPINGS: Final = "mappings"
OUTCOMES: Final = "outcomes"


@dataclass(frozen=True, slots=True, kw_only=True)
class MappedColumn:
    """The study's column `name` of a `table` is the site's `column`.

    `codes` say how its values are read, those in `missing` are left out, and numbers become `factor` times
    themselves plus `offset`.
    """

    table: str
    name: str
    column: str
    codes: Mapping[str, str] = field(default_factory=dict)
    missing: Sequence[float] = ()
    factor: float = 1.0
    offset: float = 0.0

    def setting(self) -> dict[str, Any]:
        """Return the entry of a file of column settings, without what changes nothing."""
        given = {"values": dict(self.codes), "missing": [*self.missing], "offset": self.offset}
        given |= {"name": self.name * (self.name != self.column), "factor": self.factor * (self.factor != 1)}
        if not self.factor:
            raise InvalidValueError(f"the factor of {self.name!r} is 0; give 1 to keep its unit")
        return {key: value for key, value in given.items() if value}


@dataclass(frozen=True, slots=True)
class SiteData:
    """The data set `name` of the site in `home`."""

    home: Path
    name: str
    declared: DataSet

    @classmethod
    def all(cls, home: Path) -> dict[str, SiteData]:
        """Return the site's data sets by name; ConfigurationError: its setup is malformed."""
        setup = read_setup(home)
        return {} if setup is None else {name: cls(home, name, one) for name, one in setup.data.items()}

    @property
    def places(self) -> dict[str, str]:
        """The main table under OUTCOMES, and a folder's modalities by their files' names."""
        if not self.declared.folder:
            return {OUTCOMES: self.declared.path or self.declared.url}
        try:
            found = sorted(Path(self.declared.folder).iterdir())
        except OSError as error:
            raise ConfigurationError(
                f"the data set {self.name!r} cannot be read: {error.strerror}"
            ) from error
        shown = (one for one in found if not one.name.startswith((".", "~")) and one.suffix != ".toml")
        places = {one.name.partition(".")[0]: str(one) for one in shown}
        if OUTCOMES not in places:
            raise ConfigurationError(
                f"the folder of the data set {self.name!r} has no {OUTCOMES}.csv; add it"
            )
        return {OUTCOMES: places.pop(OUTCOMES), **places}

    def table(self, name: str = OUTCOMES) -> Table:
        """Return one of the `places` as a table; a LedgerFedError: it cannot be read."""
        from ledgerfed.data.tables.read import read_table

        own = self.declared
        return read_table(self.places[name], own.query or None, sheet=own.sheet or None, timed=False)

    def columns(self) -> dict[str, dict[str, str]]:
        """Return each table's columns with their kinds; a folder of images or recordings has none."""
        return {
            name: {} if Path(place).is_dir() and name != OUTCOMES else _kinds(self.table(name))
            for name, place in self.places.items()
        }

    def keywords(self, mapping: Sequence[MappedColumn], known: Iterable[str] | None) -> dict[str, Any]:
        """Return the keywords of a command that say what this data set does; `data` is its table.

        Of its modalities, those are given that are `known` to the study, or all.
        """
        table, *others = self.places.items()
        modalities = {name: place for name, place in others if known is None or name in {*known}}
        given = {"query": self.declared.query, "sheet": self.declared.sheet, "modalities": modalities}
        given["mapping"] = self._settings_file(mapping)
        return {"data": table[1], **{key: value for key, value in given.items() if value}}

    def empty_cells(
        self, wanted: Sequence[WantedColumn], mapping: Sequence[MappedColumn]
    ) -> tuple[ColumnCount, ...]:
        """Return the number of empty cells of those wanted columns that its tables have."""
        own = {(one.table, one.name): one.column for one in mapping}
        files = (name for name, place in self.places.items() if not Path(place).is_dir())
        tables = {
            name: self.table(name).columns for name in files if any(one.table == name for one in wanted)
        }
        found = (
            (one, tables.get(one.table, {}).get(own.get((one.table, one.name), one.name))) for one in wanted
        )
        return tuple(
            ColumnCount(one.table, one.name, len(column.cells), sum(not cell for cell in column.cells))
            for one, column in found
            if column is not None
        )

    def remembered(self, wanted: Iterable[WantedColumn]) -> tuple[MappedColumn, ...]:
        """Return how these columns were last mapped; StoreError: the file of that is damaged."""
        names = {(one.table, one.name) for one in wanted}
        return tuple(one for one in self._remembered() if (one.table, one.name) in names)

    def remember(self, mapping: Sequence[MappedColumn]) -> None:
        """Keep a mapping for later studies, in place of earlier entries for the same names."""
        kept = {(one.table, one.name): asdict(one) for one in (*self._remembered(), *mapping)}
        (self.home / MAPPINGS).mkdir(exist_ok=True)
        write_whole(self._memory, json.dumps([*kept.values()], indent=1).encode(), private=True)

    @property
    def _memory(self) -> Path:
        return self.home / MAPPINGS / f"{self.name}.json"

    def _remembered(self) -> list[MappedColumn]:
        try:
            written = json.loads(self._memory.read_bytes()) if self._memory.exists() else []
            return [MappedColumn(**one) for one in written]
        except (OSError, ValueError, TypeError) as error:
            raise StoreError(f"{self._memory} cannot be read ({error}); delete it, and map anew") from error

    def _settings_file(self, mapping: Sequence[MappedColumn]) -> str:
        """Return the path of a file with the mapping, over the settings beside the table; or nothing."""
        from ledgerfed.data.modalities.column_settings import column_settings
        from ledgerfed.data.tables.read import settings_beside

        taken: dict[tuple[str, str], MappedColumn] = {}
        for one in mapping:
            if (other := taken.setdefault((one.table, one.column), one)) is not one:
                raise InvalidValueError(
                    f"the column {one.column!r} is chosen for both {other.name!r} and {one.name!r}; choose "
                    "another for one of them"
                )
        if not any(one.setting() for one in mapping):
            return ""
        place = self.places[OUTCOMES]
        beside = None if "://" in place else settings_beside(Path(place))
        document = {} if beside is None else tomllib.loads(beside.read_text("utf-8-sig"))
        for one in (one for one in mapping if one.setting()):
            document.setdefault(one.table, {})[one.column] = one.setting()
            column_settings({one.column: one.setting()}, f"the mapping of {one.name!r}")
        text = toml_text(document).encode()
        path = self.home.absolute() / MAPPINGS / f"{self.name}-{hashlib.sha256(text).hexdigest()[:12]}.toml"
        path.parent.mkdir(exist_ok=True)
        write_whole(path, text, private=True)
        return str(path)


def _kinds(table: Table) -> dict[str, str]:
    return {name: column.kind.name.lower() for name, column in table.columns.items()}
