"""A custodian's mapping of a data set's columns to a study's, over the column settings of the site's IT.

Rules:
1. IT's missing codes, its rows to `keep` and its settings of other columns stay.
2. IT's codes stay, unless the mapping reads the same value otherwise.
3. IT's factor and offset stay, unless the mapping has its own conversion, which replaces both.
4. Only the chosen column is read under the study's name, with any that IT has joined to it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.task import STATISTICS

if TYPE_CHECKING:
    from ledgerfed.data.modalities.reading.column_settings import ColumnSetting, ColumnSettings

MAPPINGS: Final = "mappings"
"""The folder with the column settings that studies were signed with."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MappedColumn:
    """The study's column `name` of a `table` is the site's `column`.

    `codes` say how its values are read, those in `missing` are left out, and numbers become `factor` times
    themselves plus `offset`. With `own_unit`, these two replace IT's even if they change nothing. With
    `outside_missing`, this one statistics study treats values outside its range as missing.
    """

    table: str
    name: str
    column: str
    codes: Mapping[str, str] = field(default_factory=dict)
    missing: Sequence[float] = ()
    factor: float = 1.0
    offset: float = 0.0
    own_unit: bool = False
    outside_missing: bool = False

    @property
    def converts(self) -> bool:
        """Whether it says how numbers get the study's unit."""
        return self.own_unit or (self.factor, self.offset) != (1, 0)


def require_valid(mapping: Sequence[MappedColumn]) -> None:
    """Raise InvalidValueError unless each of the study's names has one column, and no column has two."""
    if unchosen := [repr(entry.name) for entry in mapping if not entry.column.strip()]:
        raise InvalidValueError(f"no column is chosen for {', '.join(unchosen)}; choose one of yours")
    first: dict[tuple[str, str], MappedColumn] = {}
    for entry in mapping:
        if not entry.factor:
            raise InvalidValueError(f"the factor of {entry.name!r} is 0; give 1 to keep its unit")
        if entry.outside_missing and entry.table != STATISTICS:
            raise InvalidValueError(
                f"only statistics have ranges; leave out outside_missing for {entry.name!r}"
            )
        if (other := first.setdefault((entry.table, entry.column), entry)) != entry:
            raise InvalidValueError(
                f"the column {entry.column!r} is chosen for both {other.name!r} and {entry.name!r}; choose "
                "another for one of them"
            )


def merge_settings(
    declared: ColumnSettings, mapping: Sequence[MappedColumn], read_headings: Callable[[], Collection[str]]
) -> ColumnSettings:
    """Return IT's `declared` settings of a table, and the mapping over them."""
    from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
    from ledgerfed.data.tables.layout.headings import plain

    unset, before = ColumnSetting(), by_column(declared, [entry.column for entry in mapping])
    chosen = {entry.column: entry for entry in mapping}
    merged, taken = dict(before), set()
    for column, entry in chosen.items():
        setting = before.get(column, unset)
        merged[column] = merge_setting(setting, entry)
        if plain(setting.name or column) != plain(entry.name):
            taken.add(plain(entry.name))
    if taken:  # rule 4
        headings = read_headings()
        merged = by_column(merged, headings)
        for other in sorted({*headings} - {_spelled(column, headings) for column in chosen}):
            setting = merged.get(other, unset)
            if plain(setting.name or other) in taken:
                merged[other] = replace(setting, name=f"{other} (not chosen)")
    return {column: setting for column, setting in merged.items() if setting != unset}


def by_column(settings: ColumnSettings, columns: Collection[str]) -> dict[str, ColumnSetting]:
    """Return settings under the table's own spellings of their columns."""
    return {_spelled(name, columns): setting for name, setting in settings.items()}


def setting_document(setting: ColumnSetting) -> dict[str, Any]:
    """Return the entry of a file of column settings, without what changes nothing."""
    usual = asdict(type(setting)())
    entry = {key: value for key, value in asdict(setting).items() if value != usual[key]}
    if setting.values:
        entry["values"] = dict(setting.values)
    return entry


def _spelled(name: str, columns: Collection[str]) -> str:
    from ledgerfed.data.modalities.reading.source import find_name

    return find_name({*columns}, name) or name


def merge_setting(declared: ColumnSetting, entry: MappedColumn) -> ColumnSetting:
    """Return IT's `declared` setting of one column, and its mapping over that."""
    from ledgerfed.data.tables.layout.headings import plain

    merged = replace(declared, name="" if entry.name == entry.column else entry.name)
    if entry.missing:  # rule 1
        merged = replace(merged, missing=tuple(dict.fromkeys([*(declared.missing or ()), *entry.missing])))
    codes = {plain(code): (code, level) for code, level in (*declared.values, *entry.codes.items())}  # rule 2
    unchanged = {(code, level) for code, level in entry.codes.items() if code == level}
    merged = replace(merged, values=tuple(pair for pair in codes.values() if pair not in unchanged))
    if entry.outside_missing:
        merged = replace(merged, outside_missing=True)
    if entry.converts:  # rule 3
        merged = replace(merged, factor=entry.factor, offset=entry.offset, unit_confirmed=False)
    return merged
