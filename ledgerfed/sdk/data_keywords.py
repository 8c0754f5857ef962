"""Turns a data set's name into the keywords of a proposal or an approval, by its codebook.

Rules:
- what the caller has given goes first; with a file of column settings, the codebook is not asked;
- a proposal is mapped only by a confirmed codebook: a plan's columns as a partner's would be, and all columns
  of a new risk study under their names and levels. That study names their units, and calls its times `ds`;
- forecasts read a table as it is written.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import written_text
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.membership.wanted_columns import TIMES, WantedColumn
from ledgerfed.node.runtime.studies.table_check import wanted_by
from ledgerfed.node.runtime.task import task_named
from ledgerfed.options import Scope
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.task import RISK, STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES, ColumnKind
from ledgerfed.sdk.codebook.matching import with_missing_codes
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.keywords import Place
from ledgerfed.sdk.mappings import MappedColumn, by_column
from ledgerfed.sdk.task_options import chosen_among, options_for
from ledgerfed.sdk.values import client_of
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.tasks.risk.options import unit_key
from ledgerfed.tasks.statistics.options import Controls

Mapped = Sequence[MappedColumn] | None
TableAndKeywords = tuple[Place, Mapping[str, Any]]


def find_data_set(home: Path, table: Place, mapped: Mapped) -> SiteData | None:
    """Return the data set that a table names, if any; InvalidValueError: another table is `mapped`."""
    data = SiteData.all(home).get(table) if isinstance(table, str) else None
    if data is None and mapped is not None:
        raise InvalidValueError("only a named data set is `mapped`; give a table its settings with `mapping`")
    return data


def keywords_for_study(
    data: SiteData,
    given: Mapping[str, Any],
    mapped: Mapped,
    *,
    wanted: Sequence[WantedColumn],
    modalities: Iterable[str] | None,
) -> TableAndKeywords:
    """Return what brings a data set to a study of these columns and `modalities`; None stands for all.

    InvalidValueError: a custodian must choose a level or a factor.
    """
    if mapped is None and given.get("mapping"):
        return _merge(data.keywords((), modalities), given)
    mapped, given = with_times(data, wanted, mapped, given)
    mapping = data.mapper().map_columns(wanted, mapped)
    if all(column.table == STATISTICS for column in wanted):
        return _merge(data.keywords(mapping, modalities), given)
    return _with_ids(data, mapping, modalities, given)


def with_data_set(
    directory: Path, table: Place, given: Mapping[str, Any], mapped: Mapped = None
) -> TableAndKeywords:
    """Return a proposer's table and keywords, with those of the data set that the table may name."""
    home = consortium_home(directory)
    if (data := find_data_set(home, table, mapped)) is None:
        return table, given
    if given.get("mapping") or data.codebook() is None:
        return _merge(data.keywords(mapped or (), None), given)
    task, wanted = _proposed_columns(home, given)
    mapper = data.mapper()
    if task != RISK:
        return _merge(data.keywords(mapper.map_columns(wanted, mapped), None), given)
    mapped, given = with_times(data, None, mapped, given)
    mapping = mapper.map_other_columns(mapper.map_columns(wanted, mapped), target=given["target"] or "y")
    if not given.get("measured_in") and client_of(given).client is None:
        given = {**given, "measured_in": _new_units(data, mapping, wanted, given)}
    return _with_ids(data, mapping, None, given)


def with_times(
    data: SiteData, wanted: Sequence[WantedColumn] | None, mapped: Mapped, given: Mapping[str, Any]
) -> tuple[Mapped, Mapping[str, Any]]:
    """Return mapping and keywords with a `time` of numbers as the column TIMES, so that it gets its unit.

    `wanted` are the study's columns; None for a new one, whose `time` is a name in the codebook.
    """
    codebook, time = data.codebook(), given.get("time")
    if (
        codebook is None
        or not time
        or (wanted is not None and all(column.name != TIMES for column in wanted))
    ):
        return mapped, given
    for entry in codebook.entries:
        is_named = time == (entry.name if wanted is None else entry.column)
        if is_named and entry.kind is ColumnKind.NUMBER and {OUTCOMES} == {*data.places}:
            others = [column for column in mapped or () if column.name != TIMES]
            chosen = next((column for column in mapped or () if column.name == TIMES), None)
            times = chosen or with_missing_codes(
                MappedColumn(table=OUTCOMES, name=TIMES, column=entry.column), entry
            )
            return (*others, times), {**given, "time": None}
    return mapped, given


def _new_units(
    data: SiteData, mapping: Sequence[MappedColumn], wanted: Sequence[WantedColumn], given: Mapping[str, Any]
) -> tuple[str, ...]:
    """Return `measured_in` for the listed numbers that a risk study may read, and that have no unit yet."""
    codebook, units = data.codebook(), []
    entries = {(entry.table, entry.column): entry for entry in codebook.listed(None)} if codebook else {}
    settled = {(column.table, column.name) for column in wanted if column.unit}
    predictors = listed_names(given.get("predictors") or ())
    for mapped in mapping:
        entry = entries.get((mapped.table, mapped.column))
        if entry is None or not entry.unit or (mapped.table, mapped.name) in settled:
            continue
        declared = by_column(data.settings(mapped.table), [mapped.column]).get(mapped.column)
        is_converted = mapped.converts or (declared is not None and declared.converts)
        is_unused = mapped.table == OUTCOMES and predictors and mapped.name not in (*predictors, TIMES)
        if not is_converted and not is_unused:
            units.append(f"{unit_key(mapped.table, mapped.name)}={entry.unit}")
    return tuple(units)


def listed_names(given: str | Sequence[str]) -> list[str]:
    """Return names, which may also stand in one text with commas."""
    texts = [given] if isinstance(given, str) else given
    return [name.strip() for text in texts for name in text.split(",")]


def _proposed_columns(home: Path, given: Mapping[str, Any]) -> tuple[str | None, tuple[WantedColumn, ...]]:
    """Return a proposal's task, and the columns that are settled before any row is read."""
    studies = {record.name: record for record in StudyBook(home).read().values()}
    earlier = studies.get(given["predecessor"])
    task = given["task"] if earlier is None else earlier.proposal.task
    if task != STATISTICS:
        return task, wanted_by(earlier) if earlier is not None and task == RISK else ()
    if not (plan := client_of(given).options.get("plan")) and earlier is None:  # a template is written
        return task, ()
    text = written_text(Path(str(plan)).read_bytes(), "replace") if plan else ""
    settings = None if earlier is None else settings_of(earlier.proposal)
    statistics = task_named(STATISTICS)
    options = options_for(statistics, STATISTICS, chosen_among(given, Scope.FOUNDING))
    controls = {name: value for name, value in options.items() if name in field_names(Controls)}
    return task, statistics.drafted_columns(text, settings, controls)


def _with_ids(
    data: SiteData,
    mapping: Sequence[MappedColumn],
    modalities: Iterable[str] | None,
    given: Mapping[str, Any],
) -> TableAndKeywords:
    """Return a risk study's keywords, with tables joined by the ids that are given, or the codebook's."""
    if data.declared.query:
        raise ConfigurationError(
            f"the data set {data.name!r} is a query, and a risk study reads a database's table or view "
            "`outcomes`; ask your IT to make the query that view, and to declare the data set without a query"
        )
    mapper = data.mapper()
    if ids := given.get("series") or mapper.id_name(mapping):
        mapping = mapper.join_ids(mapping, ids)
    return _merge(data.keywords(mapping, modalities) | {"series": ids}, given)


def _merge(named: Mapping[str, Any], given: Mapping[str, Any]) -> TableAndKeywords:
    """Return a data set's table, and the keywords with its own, unless the caller has given them."""
    added = {key: value for key, value in named.items() if value and key != "data" and not given.get(key)}
    return named["data"], {**given, **added}
