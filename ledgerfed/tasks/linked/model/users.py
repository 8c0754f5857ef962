"""The service's users: a row for each, with the id, the time if the study has times, and any attributes."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import compress
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Flags, ModalityTable, Work
from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.modalities.reading.source import Source as OpenTable
from ledgerfed.data.modalities.reading.source_tables import further_tables
from ledgerfed.data.modalities.table_encoders.columns import OwnColumns
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.display.notes import Note, Weight, decisive, distinct, kind_of, weight_of, weight_of_loss
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.linked.model.ids import names_of, read_linkable_cases, time_kind_of
from ledgerfed.tasks.linked.model.signals import encode_signals
from ledgerfed.tasks.linked.model.tables import (
    ID,
    OUTCOME,
    TIME,
    Headings,
    column_settings_of,
    open_table,
    without_column,
)
from ledgerfed.tasks.risk.model.cases.data import read_tables, require_known
from ledgerfed.tasks.risk.model.cases.one_table import ATTRIBUTES, Encoders, predictors_of

USERS: Final = "users"
_FORMAT: Final = "ledgerfed linked users 1"
_NO_WORK: Final = Work()


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Users:
    """The service's users with their encoded signals.

    Attributes:
        ids: their ids as the service writes them.
        names: what is matched of each (`ids.py`).
        times: which of `TIME_KINDS` the service writes.
        basis: the encoders, and the units of the columns.
        columns: what was known of each user at its time [users, features].
        headings: what the service calls its columns of ids and times.
        notes: what of the service's tables is not used, or not as it is written.
    """

    ids: tuple[str, ...]
    names: tuple[bytes, ...]
    times: str
    basis: RiskBasis
    columns: Floats
    headings: Headings
    notes: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(self.ids)

    @property
    def signals(self) -> tuple[str, ...]:
        """The names of the modalities."""
        return self.basis.modalities

    def without(self, is_left_out: Flags) -> Users:
        """Return the other users; the basis stays."""
        is_kept = ~np.asarray(is_left_out, np.bool_)
        return replace(
            self,
            ids=tuple(compress(self.ids, is_kept)),
            names=tuple(compress(self.names, is_kept)),
            columns=self.columns[is_kept],
        )

    def digest(self) -> bytes:
        """Return a hash of all but the notes."""
        return hashlib.sha256(replace(self, notes=()).to_bytes()).digest()

    def to_bytes(self) -> bytes:
        """Return a line of JSON, followed by the columns as little-endian doubles, row by row."""
        header = {
            "format": _FORMAT,
            "ids": self.ids,
            "names": [name.decode() for name in self.names],
            "times": self.times,
            "basis": self.basis.to_bytes().decode(),
            "headings": [self.headings.id_col, self.headings.time_col],
            "notes": [[note, kind_of(note), weight_of(note)] for note in self.notes],
        }
        return json.dumps(header).encode() + b"\n" + self.columns.astype("<f8").tobytes()

    @classmethod
    def from_bytes(cls, data: bytes) -> Users:
        """Read what `to_bytes` wrote; ConfigurationError: it is damaged."""
        line, _, numbers = data.partition(b"\n")
        try:
            header = json.loads(line)
            if header["format"] != _FORMAT or len(header["ids"]) != len(header["names"]):
                raise ValueError("another format")
            basis = RiskBasis.from_bytes(header["basis"].encode())
            return cls(
                ids=tuple(header["ids"]),
                names=tuple(name.encode() for name in header["names"]),
                times=header["times"],
                basis=basis,
                columns=np.frombuffer(numbers, "<f8").reshape(len(header["ids"]), len(basis.columns)).copy(),
                headings=Headings(*header["headings"]),
                notes=tuple(Note(text, kind, Weight(weight)) for text, kind, weight in header["notes"]),
            )
        except (AttributeError, InvalidValueError, KeyError, TypeError, ValueError) as error:
            raise ConfigurationError(
                f"the file of the service's users is damaged ({error}); take it from a backup"
            ) from error


def read_user_ids(source: Source | Data) -> tuple[str, ...]:
    """Return the users' ids, without reading any signal; a LedgerFedError: they cannot be linked."""
    cases, _ = read_linkable_cases(open_users(source, Headings().named_by(source)))
    return tuple(cases.units)


def read_users(
    source: Source | Data, places: Mapping[str, Data], encoders: Encoders | None = None, work: Work = _NO_WORK
) -> Users:
    """Return the users of a table, with the signals at these `places` and the table's other columns.

    Users who have withdrawn, and users of whom nothing was known at their time, are left out with a note.

    Raises:
        NotFoundError: there is no such file, or a column is missing.
        InvalidValueError: an id or a time cannot be linked, or a modality cannot be used.
    """
    headings = Headings().named_by(source)
    table = open_users(source, headings)
    cases, on_times = read_linkable_cases(table)
    notes = [*table.notes, *on_times]
    chosen = {name: dict(settings) for name, settings in (encoders or {}).items()}
    tables: dict[str, ModalityTable] = {}
    if places:
        listed_places = further_tables(source, places) if isinstance(source, Source) else places
        renamed = {name: headings.applied(place) for name, place in listed_places.items()}
        tables |= read_tables(renamed, ID, TIME, settings=chosen)
    attributes, chosen[ATTRIBUTES], on_attributes = _read_attributes(table, headings, chosen, tables)
    notes += on_attributes
    if attributes is not None:
        tables[ATTRIBUTES] = attributes
    if not tables:
        raise InvalidValueError(
            f"{table.origin} has no attributes, and there are no signals; add such as --modality "
            "vitals=vitals.csv, or `modalities` in Python"
        )
    require_known(encoders or (), [*tables])

    withdrawn = work.withdrawn()
    if (is_withdrawn := withdrawn.among(cases.units)).any():
        cases = cases[~is_withdrawn]
        tables = {name: rows[~withdrawn.among(rows.units)] for name, rows in tables.items()}
        gone = counted(int(is_withdrawn.sum()), "withdrawn user")
        notes.append(Note(f"{table.origin}: left out {gone}", "withdrawn"))
    if not len(cases):
        raise InvalidValueError(f"all users of {table.origin} have withdrawn; name a table with others")

    signals = encode_signals(cases, tables, chosen, work)
    notes += signals.notes
    if (is_unknown := ~signals.has_signal).any():
        text = (
            f"{table.origin}: left out {counted(int(is_unknown.sum()), 'user')} without any signal by their "
            f"time, such as {cases.units[is_unknown.argmax()]!r}; if they have some, write ids and times "
            "alike in all your tables"
        )
        notes.append(Note(text, "users without signals", weight_of_loss(int(is_unknown.sum()), len(cases))))
    users = Users(
        ids=tuple(cases.units),
        names=names_of(cases),
        times=time_kind_of(cases),
        basis=signals.basis,
        columns=signals.columns,
        headings=Headings(headings.id_col, headings.time_col),
        notes=tuple(distinct(notes)),
    )
    return users.without(is_unknown)


def open_users(source: Source | Data, headings: Headings) -> OpenTable:
    """Return the table of users under the usual headings; raises what `open_table` raises."""
    settings = column_settings_of(source)
    tables = [table for own in settings.tables.values() for table in own.values()]
    if not all(_only_leaves_out(setting) for table in tables for setting in table.values()):
        raise InvalidValueError(
            f"the service takes no column settings, since its model could not apply them to new users, and "
            f"got {settings.origin}; change the tables themselves, and remove the settings"
        )
    return open_table(USERS, source, headings)


def _only_leaves_out(setting: ColumnSetting) -> bool:
    """Return whether a setting is a codebook's, and has no more than missing codes."""
    recodes = any(level for _, level in setting.values)
    return setting.listed and not (setting.name or setting.converts or setting.keep or recodes)


def _read_attributes(
    table: OpenTable, headings: Headings, encoders: Encoders, signals: Mapping[str, ModalityTable]
) -> tuple[ModalityTable | None, dict[str, Any], list[str]]:
    """Return the columns beside the ids and times if any can be used, their settings, and notes."""
    notes, settings = list[str](), dict(encoders.get(ATTRIBUTES, {}))
    for outcome in {table.find(OUTCOME), table.find(headings.outcome)} - {None, ID, TIME}:
        table = without_column(table, str(outcome))
        text = (
            f"{table.origin}: left out {outcome!r}, which seems to be an outcome; the hospitals bring those"
        )
        notes.append(decisive(text, "predictors left out"))
    if not {*table.frame.columns} - {ID, TIME}:
        return None, settings, notes
    if ATTRIBUTES in signals:
        raise InvalidValueError(
            f"the columns beside the ids in {table.origin} are the modality {ATTRIBUTES!r}; give your other "
            "table another name"
        )
    attributes, settings, on_columns = predictors_of(
        read_modality(ATTRIBUTES, table), {"encoder": OwnColumns.name, **settings}
    )
    notes += on_columns
    if not len(attributes.frame.columns):
        return None, settings, notes
    try:
        settle(ATTRIBUTES, attributes, settings)
    except InvalidValueError as error:  # such as a table with names and addresses alone
        if not signals or ATTRIBUTES in encoders:
            raise
        return None, settings, [*notes, decisive(f"no attributes are used: {error}", "predictors left out")]
    return attributes, settings, notes
