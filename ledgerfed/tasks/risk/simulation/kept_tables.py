"""The tables that a simulation has read from files; predictions use them while those files are unchanged."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.tables.formats.parquet import PARQUET
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.tasks.risk.model.cases.data import Tables

Stamps = Mapping[str, object]
_SUFFIXES: Final = (*PARQUET, ".csv", ".tsv")
"""These are read alike under all settings, and change in no other file."""


def stamps_of(modalities: Mapping[str, Data]) -> Stamps:
    """Return the place and state of each modality that is one file of Parquet or delimited text."""
    return {
        name: (os.fspath(data), os.path.abspath(data), file_stamp(Path(data)))
        for name, data in (modalities.items() if isinstance(modalities, Mapping) else ())
        if isinstance(data, str | os.PathLike)
        and Path(data).suffix.lower() in _SUFFIXES
        and os.path.isfile(data)
    }


@dataclass(frozen=True, slots=True, eq=False)
class KeptTables:
    """The `tables` by modality, with the `stamps` that their files had before they were read."""

    stamps: Stamps = field(default_factory=dict)
    tables: Tables = field(default_factory=dict)

    @classmethod
    def of(cls, stamps: Stamps, tables: Tables, but: str | None) -> KeptTables:
        """Keep the tables that have a stamp, `but` for one that is no longer as it was read."""
        return cls(stamps, {name: replace(tables[name]) for name in stamps if name != but})

    def unchanged(self, modalities: Mapping[str, Data]) -> dict[str, ModalityTable]:
        """Return the tables of those modalities that are the same files as then."""
        now = stamps_of(modalities)
        return {name: table for name, table in self.tables.items() if now.get(name) == self.stamps[name]}
