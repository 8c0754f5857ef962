"""Maps all columns of a study by one data set's codebook, and keeps what a signature adds to that."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache, cached_property
from pathlib import Path

from ledgerfed.data.modalities.patients.id_columns import USUAL_ID, usual_id
from ledgerfed.data.modalities.reading.column_settings import ColumnSettings
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, refuse_ids, require_listed
from ledgerfed.sdk.codebook.matching import Match, match_column, with_missing_codes
from ledgerfed.sdk.codebook.migration import signed_columns
from ledgerfed.sdk.codebook.signatures import add_alias
from ledgerfed.sdk.codebook.storage import load_codebook, update_codebook
from ledgerfed.sdk.mappings import MappedColumn


class Mapper:
    """The codebook of the data set `name` at the site in `home`, over IT's `settings` of each table."""

    def __init__(self, home: Path, name: str, settings: Callable[[str], ColumnSettings]) -> None:
        self._home, self._name, self._settings = home, name, cache(settings)
        self.codebook = load_codebook(home, name)

    def match(self, wanted: WantedColumn, chosen: MappedColumn | None = None) -> Match | None:
        """Return how one of a study's columns is read, as `match_column` does.

        A number whose entry names no unit is asked for again if it was signed in another.
        """
        match = match_column(self.codebook, wanted, self._settings(wanted.table), chosen)
        if match is None or match.entry is None or match.entry.kind is not ColumnKind.NUMBER:
            return match
        if match.entry.unit or match.mapped.converts:
            return match
        return replace(match, question=self._other_unit_as_written(wanted))

    def map_columns(
        self, wanted: Iterable[WantedColumn], chosen: Sequence[MappedColumn] | None = None
    ) -> tuple[MappedColumn, ...]:
        """Return what is `chosen`, completed by the codebook; a column that neither has is read by its name.

        A predictor that is not listed is left out, as one that the site lacks.

        Raises:
            InvalidValueError: a custodian must list a column, or choose a level or a factor.
        """
        if chosen is not None and not self.codebook.is_confirmed:
            return tuple(chosen)
        columns = distinct_columns(wanted)
        names = {(column.table, column.name) for column in columns}
        given = {(mapped.table, mapped.name): mapped for mapped in chosen or ()}
        taken = {(mapped.table, mapped.column) for mapped in given.values()}
        mapping = [mapped for place, mapped in given.items() if place not in names]
        questions, needed = [], []
        for column in columns:
            own = given.get((column.table, column.name))
            match = self.match(column, own)
            if match and match.entry and column.table == STATISTICS and (column.bounds or column.levels):
                refuse_ids([match.entry])
            if match is None:
                questions.append(self._other_unit_as_written(column))
            elif match.entry is not None and not match.entry.is_listed:
                is_chosen = own is not None and own.column != own.name
                if column.is_required or is_chosen:
                    needed.append(match.entry)
            elif own is not None or (column.table, match.mapped.column) not in taken:
                questions.append(match.question)
                mapping.append(match.mapped)
        require_listed(self._name, needed)
        if any(questions):
            remedy = "map it anew on the study's page, or give a mapping"
            raise InvalidValueError(f"{'; '.join(filter(None, questions))}; {remedy}")
        return tuple(mapping)

    def map_other_columns(self, mapping: Sequence[MappedColumn], target: str) -> tuple[MappedColumn, ...]:
        """Return a new risk study's mapping, with every other listed column as its entry describes it.

        A `target` that is written as 0 and 1 stays so: its levels need not say which is the event.
        """
        columns = {(mapped.table, mapped.column) for mapped in mapping}
        names = {(mapped.table, mapped.name) for mapped in mapping}
        others = []
        for entry in self.codebook.entries:
            if entry not in self.codebook.readable(entry.table):
                continue
            if (entry.table, entry.column) in columns or (entry.table, entry.name) in names:
                continue
            stays = (entry.table, entry.name) == (OUTCOMES, target) and {*entry.codes} <= {"0", "1"}
            codes = {} if stays else entry.codes
            mapped = MappedColumn(table=entry.table, name=entry.name, column=entry.column, codes=codes)
            others.append(with_missing_codes(mapped, entry))
        return *mapping, *others

    def join_ids(self, mapping: Sequence[MappedColumn], name: str) -> tuple[MappedColumn, ...]:
        """Return a risk study's mapping, with the modalities' ids under the `name` of the outcomes' ids.

        The column of that name keeps its own codes, by which patients are withdrawn.
        """
        joined = [replace(mapped, codes={}) if self._is_key(mapped, name) else mapped for mapped in mapping]
        for table in dict.fromkeys(entry.table for entry in self.codebook.entries):
            has_own_key = any(mapped.table == table and self._is_key(mapped, name) for mapped in mapping)
            if table != OUTCOMES and not has_own_key and (entry := self.codebook.id_entry(table)):
                joined = [
                    mapped for mapped in joined if (mapped.table, mapped.column) != (table, entry.column)
                ]
                joined.append(MappedColumn(table=table, name=name, column=entry.column))
        return tuple(joined)

    def _is_key(self, mapped: MappedColumn, name: str) -> bool:
        """Return whether a column that holds no ids has the `name` by which rows are joined."""
        ids = self.codebook.id_entry(mapped.table)
        return mapped.name == name and (ids is None or ids.column != mapped.column)

    def name_ids(self, mapping: Sequence[MappedColumn]) -> tuple[MappedColumn, ...]:
        """Return a plan's mapping, with ids that the plan does not name under a heading that it finds."""
        ids, names = self.codebook.id_entry(), {mapped.column: mapped.name for mapped in mapping}
        headings = [entry.column for entry in self.codebook.of_table(OUTCOMES)]
        if ids is None or ids.column in (*names, usual_id(headings)) or USUAL_ID in names.values():
            return tuple(mapping)
        return *mapping, MappedColumn(table=STATISTICS, name=USUAL_ID, column=ids.column)

    def id_name(self, mapping: Sequence[MappedColumn]) -> str:
        """Return the name that the outcomes' ids have with a mapping; nothing if the codebook has none."""
        if (entry := self.codebook.id_entry(OUTCOMES)) is None:
            return ""
        renamed = (
            mapped.name for mapped in mapping if (mapped.table, mapped.column) == (OUTCOMES, entry.column)
        )
        return next(renamed, entry.column)

    def keep_aliases(self, chosen: Sequence[MappedColumn], wanted: Iterable[WantedColumn]) -> None:
        """Store what was `chosen` for a study's columns, as far as the codebook would not say the same."""
        columns = {(column.table, column.name): column for column in distinct_columns(wanted)}

        def add_aliases(codebook: Codebook) -> Codebook:
            for mapped in chosen:
                column = columns.get((mapped.table, mapped.name))
                if not codebook.is_confirmed:
                    codebook = add_alias(codebook, Alias(mapped, (column,) if column else ()))
                elif column and (alias := self._alias_for(codebook, column, mapped)):
                    codebook = add_alias(codebook, alias)
            return codebook

        self.codebook = update_codebook(self._home, self._name, add_aliases)

    def _alias_for(self, codebook: Codebook, wanted: WantedColumn, chosen: MappedColumn) -> Alias | None:
        declared = self._settings(wanted.table)
        signed = match_column(codebook, wanted, declared, chosen)
        usual = match_column(codebook, replace(wanted, label=""), declared)  # a later study may have no label
        if signed is None or signed.entry is None or (usual is not None and usual.mapped == signed.mapped):
            return None
        codes = {
            code: level for code, level in signed.mapped.codes.items() if code not in signed.entry.missing
        }
        return Alias(replace(chosen, column=signed.entry.column, codes=codes), (wanted,))

    def _other_unit_as_written(self, wanted: WantedColumn) -> str:
        """Return why a column that was signed without a unit of its own needs a factor now; or nothing."""
        if not wanted.unit:
            return ""
        uses = [
            use for use in self._signed if (use.table, use.name) == (wanted.table, wanted.name) and use.unit
        ]
        if not uses or any(use.unit == wanted.unit for use in uses):
            return ""
        return f"{wanted.name!r} was read as {uses[-1].expects}, and this plan has {wanted.expects}"

    @cached_property
    def _signed(self) -> list[WantedColumn]:
        return signed_columns(self._home, self._name)


def distinct_columns(wanted: Iterable[WantedColumn]) -> list[WantedColumn]:
    """Return each column once; a plan may have that of visits in its codebook too."""
    first: dict[tuple[str, str], WantedColumn] = {}
    for column in wanted:
        first.setdefault((column.table, column.name), column)
    return [*first.values()]
