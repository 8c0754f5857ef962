"""The column settings of a member's tables, or of a simulation's members, and the file that holds them.

The file stands beside the outcomes: `outcomes.columns.toml` for `outcomes.csv`. It has a TOML table for
`outcomes` and for each modality; in a simulation, those under `members.NAME` are for one member's rows.

Internal: it may change in any release.
"""

from __future__ import annotations

import os
import tomllib
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.data.modalities.column_settings import (
    ColumnSettings,
    column_settings,
    with_settings,
    without_listing,
)
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.labels import label, labels, listed
from ledgerfed.data.modalities.named_events import NamedEvents
from ledgerfed.data.modalities.source import Changed, Data, Source, plain
from ledgerfed.data.tables.read import settings_beside
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.tasks.risk.model.data import RiskData, has_rows
from ledgerfed.tasks.risk.model.event_tables import members_by_unit
from ledgerfed.tasks.risk.model.one_table import ATTRIBUTES, own_encoding

OUTCOMES, MEMBERS = "outcomes", "members"
_EVERYBODY: Final = ""


@dataclass(frozen=True, slots=True)
class OwnSettings:
    """Settings by member and table; the member "" is everybody. `origin` names them in messages.

    In a simulation, a row is a member's by its column `member_col`, or by the member that `of_unit` names.
    Its `events` are read after all settings.
    """

    origin: str = ""
    tables: Mapping[str, Mapping[str, ColumnSettings]] = field(default_factory=dict)
    id_col: str = "unique_id"
    time_col: str = "ds"
    member_col: str | None = None
    of_unit: Mapping[str, str] = field(default_factory=dict)
    events: NamedEvents | None = None

    @classmethod
    def of(cls, data: RiskData, given: object = None, member_col: str | None = None) -> OwnSettings:
        """Return the `given` settings, by default those beside the outcomes, or none.

        Raises:
            InvalidValueError: they are malformed, or name a member that the outcomes do not.
        """
        origin, document = ("columns", given) if given is not None else _beside(data.outcomes)
        document = dict(_mapping(document, origin))
        of_members = _mapping(document.pop(MEMBERS, {}), f"{origin}, {MEMBERS}") if member_col else {}
        tables = {
            label(member): {
                name: column_settings(one, f"{origin}, {name}") for name, one in _mapping(own, origin).items()
            }
            for member, own in {**of_members, _EVERYBODY: document}.items()
        }
        found = cls(origin, tables, data.id_col, data.time_col, member_col).knowing(data.outcomes)
        known = {_EVERYBODY, *found.of_unit.values()}
        if found.of_unit and (strangers := sorted(tables.keys() - known)):
            raise InvalidValueError(
                f"{origin}: {strangers[0]!r} is no member; name one of {listed(sorted(known)[1:])}"
            )
        return found

    def knowing(self, cases: Data | None) -> OwnSettings:
        """Return the settings with the members of these cases' units, if any member has its own."""
        if cases is None or self.tables.keys() <= {_EVERYBODY}:
            return self
        more = members_by_unit(cases, self.id_col, self.time_col, self.member_col)
        return replace(self, of_unit={**self.of_unit, **{unit: name for unit, name in more.items() if name}})

    def require_known(self, modalities: Collection[str]) -> None:
        """Raise InvalidValueError if there are settings for a table that is none of these."""
        for name in (name for own in self.tables.values() for name in own):
            if name not in (OUTCOMES, STATISTICS, *modalities):
                raise InvalidValueError(
                    f"{self.origin} has settings for {name!r}, and the tables are "
                    f"{listed([OUTCOMES, *modalities])}; write the table's name first, such as [{OUTCOMES}]"
                )

    def for_other_tables(self) -> OwnSettings:
        """Return the settings for the tables of a prediction, which no codebook describes."""
        tables = {
            member: {name: without_listing(settings) for name, settings in own.items()}
            for member, own in self.tables.items()
        }
        return replace(self, tables=tables)

    def applied(self, data: RiskData) -> RiskData:
        """Return the data with each table to be opened by its settings."""
        outcomes, modalities = self.table(OUTCOMES, data.outcomes), self.each(data.modalities)
        return replace(
            data, outcomes=outcomes, modalities=modalities, confirmed=self.confirmed(), recoded=self.recoded
        )

    @property
    def recoded(self) -> frozenset[str]:
        """The columns of the outcomes whose values anybody has recoded, by their `plain` names."""
        names = [] if self.events is None else [self.events.outcome]
        for tables in self.tables.values():
            names += [new.name or own for own, new in tables.get(OUTCOMES, {}).items() if new.values]
        return frozenset(map(plain, names))

    def confirmed(self, member: str = _EVERYBODY) -> frozenset[str]:
        """Return the variables whose units a member has confirmed, by their `plain` names."""
        tables = (one for name in (_EVERYBODY, member) for one in self.tables.get(name, {}).values())
        return frozenset(
            plain(one.name or own) for table in tables for own, one in table.items() if one.unit_confirmed
        )

    def cases(self, basis: RiskBasis, cases: Data | None) -> Data | None:
        """Return the cases of a prediction; where they may have attributes, with the outcomes' settings."""
        return cases if cases is None or not own_encoding(basis.encodings) else self.table(OUTCOMES, cases)

    def each(self, modalities: Mapping[str, Data]) -> Mapping[str, Data]:
        """Return `table` of each modality; attributes without settings have those of the outcomes."""
        if not isinstance(modalities, Mapping):
            return modalities
        named = {name for own in self.tables.values() for name in own}
        return {
            name: self.table(OUTCOMES if name == ATTRIBUTES and name not in named else name, data)
            for name, data in modalities.items()
        }

    def table(self, name: str, data: Data) -> Data:
        """Return a table that is opened with each member's settings for it, and then with everybody's."""
        for member, own in self.tables.items():
            if name in own and has_rows(data):
                rows = partial(self._rows_of, member) if member else None
                data = with_settings(
                    data, own[name], f"{self.origin} for {member!r}" if member else self.origin, rows
                )
        if self.events is not None and name == OUTCOMES and has_rows(data):
            return Changed(data, self.events.applied, {})
        return data

    def _rows_of(self, member: str, source: Source) -> Flags:
        if (column := source.find(self.member_col)) is not None:
            return np.asarray(labels(source.frame[column]) == member)
        units = labels(source.frame[source.require(self.id_col, "the id of the patient or machine")])
        return np.array([self.of_unit.get(unit) == member for unit in units], np.bool_)


def _beside(outcomes: Data) -> tuple[str, object]:
    place = os.fspath(outcomes) if isinstance(outcomes, str | os.PathLike) else ""
    if not place or "://" in place or (file := settings_beside(Path(place).expanduser())) is None:
        return "", {}
    try:
        return file.name, tomllib.loads(file.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError) as error:
        raise InvalidValueError(f"{file} cannot be read as TOML: {error}; correct it") from error


def _mapping(given: object, where: str) -> Mapping[str, object]:
    if not isinstance(given, Mapping):
        example = '{"labs": {"hgb": {"name": "hb"}}}'
        raise InvalidValueError(f"{where} has settings by table and column, such as {example}; got {given!r}")
    return given
