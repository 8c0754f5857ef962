"""Turns a data set into the keywords of a proposal or an approval, by its codebook.

Rules:
- what the caller has given goes first; with a file of column settings, the codebook gives only its listing
  and its missing codes (`listed_columns`);
- a data set's main table may also be named by its place, and then brings no further table along;
- a proposal is mapped only by a confirmed codebook: a plan's columns as a partner's would be, and all columns
  of a new risk study under their names and levels. That study names its event and its units, and calls its
  times `ds`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.files import read_saved
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.wanted_columns import TIMES, WantedColumn
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.node.runtime.task import task_named
from ledgerfed.options import Scope
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.task import FORECAST, LINKED, RISK, STATISTICS, TRANSFORMER
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, Entry, refuse_ids, require_listed
from ledgerfed.sdk.codebook.events import name_event
from ledgerfed.sdk.codebook.matching import with_missing_codes
from ledgerfed.sdk.column_keywords import listed_names, named_entries, with_names
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.keywords import Place, all_of
from ledgerfed.sdk.listed_columns import owner_of, through_codebooks
from ledgerfed.sdk.mappings import MappedColumn, by_column
from ledgerfed.sdk.series_keywords import KnownSeries, series_keywords
from ledgerfed.sdk.task_options import chosen_among, options_for
from ledgerfed.sdk.values import client_of, source_of
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.tasks.products import product_of
from ledgerfed.tasks.risk.options import unit_key
from ledgerfed.tasks.statistics.options import Controls

Mapped = Sequence[MappedColumn] | None
TableAndKeywords = tuple[Place, Mapping[str, Any]]


def find_data_set(home: Path, table: Place, mapped: Mapped, given: Mapping[str, Any]) -> SiteData | None:
    """Return the data set that a table stands for, if any; InvalidValueError: another table is `mapped`."""
    if isinstance(table, str) and (data := SiteData.all(home).get(table)) is not None:
        return data
    if mapped is not None:
        raise InvalidValueError("only a named data set is `mapped`; give a table its settings with `mapping`")
    owner = owner_of(home, source_of(table, given))
    return owner[0] if owner is not None and owner[1] == OUTCOMES else None


def further_tables(
    data: SiteData, table: Place, given: Mapping[str, Any], known: Iterable[str] | None
) -> list[str]:
    """Return which of a data set's modalities a study gets: the `known` ones, or with None all."""
    brought = data.places if table == data.name else as_places(given.get("modalities"))
    return [name for name in (brought if known is None else known) if name in brought]


def keywords_for_study(
    data: SiteData,
    given: Mapping[str, Any],
    mapped: Mapped,
    *,
    wanted: Sequence[WantedColumn],
    modalities: Sequence[str],
    series: KnownSeries | None = None,
) -> TableAndKeywords:
    """Return what brings a data set to a study of these columns and `modalities`, or of these `series`.

    InvalidValueError: a custodian must list a column, or choose a level or a factor.
    """
    codebook = data.codebook()
    if mapped is None and given.get("mapping"):
        return _merge(data, data.keywords((), modalities), given)
    if codebook is not None and series is not None:
        return _merge(data, *series_keywords(data, codebook, given, modalities, series))
    if codebook is not None:
        _require_roles_listed(data, codebook, given)
    mapped, given = with_times(data, wanted, mapped, given)
    if codebook is not None:  # a column that the study does not name keeps its heading
        names = {column.name for column in wanted}
        headings = {
            entry.name: entry.column for entry in codebook.readable(OUTCOMES) if entry.name not in names
        }
        given = with_names(given, headings | {heading: heading for heading in headings.values()})
    mapping = data.mapper().map_columns(wanted, mapped)
    if all(column.table == STATISTICS for column in wanted):
        return _merge(data, data.keywords(data.mapper().name_ids(mapping), modalities), given)
    return _merge(data, _with_ids(data, mapping, modalities, given), given)


def with_data_set(
    directory: Path, table: Place, given: Mapping[str, Any], mapped: Mapped = None
) -> TableAndKeywords:
    """Return a proposer's table and keywords, with those of the data set that the table may stand for."""
    home = consortium_home(directory)
    if (data := find_data_set(home, table, mapped, given)) is None:
        return table, given
    modalities, codebook = further_tables(data, table, given, None), data.codebook()
    if given.get("mapping") or codebook is None:
        return _merge(data, data.keywords(mapped or (), modalities), given)
    earlier = next((one for one in StudyBook(home).read().values() if one.name == given["predecessor"]), None)
    product = _proposed_product(home, earlier, given)
    if product == FORECAST:
        known = KnownSeries() if earlier is None else KnownSeries.of(earlier)
        return _merge(data, *series_keywords(data, codebook, given, modalities, known))
    if product == RISK:
        return _risk_keywords(
            data, codebook, given, mapped, modalities, () if earlier is None else wanted_by(earlier)
        )
    wanted = _planned_columns(earlier, given) if product == STATISTICS else ()
    mapping = data.mapper().map_columns(wanted, mapped)
    if product == STATISTICS:
        mapping = data.mapper().name_ids(mapping)
    elif product == LINKED:
        given = {**given, "series": given.get("series") or data.mapper().id_name(mapping) or None}
    return _merge(data, data.keywords(mapping, modalities), given)


def _risk_keywords(
    data: SiteData,
    codebook: Codebook,
    given: Mapping[str, Any],
    mapped: Mapped,
    modalities: Sequence[str],
    wanted: Sequence[WantedColumn],
) -> TableAndKeywords:
    """Return the keywords of a risk study that is proposed; `wanted` are its predecessor's columns."""
    settled = {column.name for column in wanted}
    names = {entry.column: entry.name for entry in codebook.readable(OUTCOMES) if entry.column not in settled}
    given = with_names(given, names | {name: name for name in names.values()})
    target = given["target"] or next((column.name for column in wanted if column.is_event), "y")
    _require_roles_listed(data, codebook, {**given, "target": target})

    # `ignore` may name a variable of a further table, as TABLE.NAME.
    ignored = listed_names(given.get("ignore") or ())
    if ids := {entry.name for entry in codebook.entries if entry.kind is ColumnKind.ID} & {*ignored}:
        ignored = [name for name in ignored if name not in ids]  # the study never gets them as predictors
        given = {**given, "ignore": tuple(ignored)}
    further = {
        unit_key(table, entry.name): entry for table in modalities for entry in codebook.variables(table)
    }
    left_out = [further[name] for name in ignored if name in further and further[name].table != OUTCOMES]
    if left_out:
        given = {**given, "ignore": tuple(name for name in ignored if further.get(name) not in left_out)}
        modalities = [name for name in modalities if not _is_all_among(codebook.variables(name), left_out)]

    mapper = data.mapper()
    mapped, given = with_times(data, None, mapped, given)
    if not wanted and client_of(given).client is None:
        mapped, event = name_event(codebook, target, mapped, given.get("outcome_event") or "")
        given = {**given, "outcome_event": event or given.get("outcome_event")}
    mapping = mapper.map_other_columns(mapper.map_columns(wanted, mapped), target=target)
    if not given.get("measured_in") and client_of(given).client is None:
        dropped = {(entry.table, entry.column) for entry in left_out}
        read = [
            one
            for one in mapping
            if one.table in (OUTCOMES, *modalities) and (one.table, one.column) not in dropped
        ]
        given = {**given, "measured_in": _new_units(data, read, wanted, given)}
    return _merge(data, _with_ids(data, mapping, modalities, given), given, left_out)


def _is_all_among(variables: Sequence[Entry], left_out: Sequence[Entry]) -> bool:
    return bool(variables) and all(entry in left_out for entry in variables)


def _require_roles_listed(data: SiteData, codebook: Codebook, given: Mapping[str, Any]) -> None:
    """Raise InvalidValueError if a keyword names an unlisted column; ids may join rows all the same."""
    entries = codebook.of_table(OUTCOMES)
    joining = named_entries(entries, {"series": given.get("series")})
    needed = named_entries(entries, {**given, "series": None})
    refuse_ids(needed)
    require_listed(data.name, [*needed, *(entry for entry in joining if entry is not codebook.id_entry())])


def with_times(
    data: SiteData, wanted: Sequence[WantedColumn] | None, mapped: Mapped, given: Mapping[str, Any]
) -> tuple[Mapped, Mapping[str, Any]]:
    """Return mapping and keywords with a `time` of numbers as the column TIMES, so that it gets its unit.

    `wanted` are the study's columns; None for a new one.
    """
    codebook, time = data.codebook(), given.get("time")
    if (
        codebook is None
        or not time
        or (wanted is not None and all(column.name != TIMES for column in wanted))
    ):
        return mapped, given
    entries = named_entries(codebook.of_table(OUTCOMES), {"time": time})
    if len(entries) != 1 or entries[0].kind is not ColumnKind.NUMBER:
        return mapped, given
    # A further table has its times under the same name.
    tables = {column.table for column in mapped or () if column.name == TIMES}
    times = [
        entry for entry in codebook.entries if entry.name == entries[0].name and entry.table not in tables
    ]
    require_listed(data.name, (entry for entry in times if codebook.variables(entry.table)))
    added = (
        with_missing_codes(MappedColumn(table=entry.table, name=TIMES, column=entry.column), entry)
        for entry in times
    )
    return (*(mapped or ()), *added), {**given, "time": None}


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


def _proposed_product(home: Path, earlier: StudyRecord | None, given: Mapping[str, Any]) -> str:
    """Return a proposal's task; of the Transformer, the task whose files it reads."""
    if earlier is not None:
        return product_of_study(earlier)
    if given["predecessor"] is not None and summary_named(home, given["predecessor"]).is_root:
        return product_of(require_founded(home).config)
    return str(given["task"] or FORECAST)


def product_of_study(record: StudyRecord) -> str:
    """Return a study's task; of the Transformer, the task whose files it reads. No plug-in is loaded."""
    task = record.proposal.task
    return product_of(planned_configuration(record.proposal)) if task == TRANSFORMER else task


def _planned_columns(earlier: StudyRecord | None, given: Mapping[str, Any]) -> tuple[WantedColumn, ...]:
    """Return the columns of a statistics plan that is proposed."""
    if not (plan := client_of(given).options.get("plan")) and earlier is None:  # a template is written
        return ()
    text = read_saved(Path(str(plan))) if plan else ""
    settings = None if earlier is None else settings_of(earlier.proposal)
    statistics = task_named(STATISTICS)
    options = options_for(statistics, STATISTICS, chosen_among({**given, "ignore": ()}, Scope.FOUNDING))
    controls = {name: value for name, value in options.items() if name in field_names(Controls)}
    return statistics.drafted_columns(text, settings, controls)


def _with_ids(
    data: SiteData, mapping: Sequence[MappedColumn], modalities: Sequence[str], given: Mapping[str, Any]
) -> dict[str, Any]:
    """Return a risk study's keywords, with tables joined by the ids that are given, or the codebook's."""
    mapper = data.mapper()
    if ids := given.get("series") or mapper.id_name(mapping):
        mapping = mapper.join_ids(mapping, ids)
    return data.keywords(mapping, modalities) | {"series": ids}


def _merge(
    data: SiteData, named: Mapping[str, Any], given: Mapping[str, Any], left_out: Sequence[Entry] = ()
) -> TableAndKeywords:
    """Return a data set's table, and the keywords with its own, unless the caller has given them."""
    added = {key: value for key, value in named.items() if value and key != "data" and not given.get(key)}
    # The caller can choose among a data set's rows, but cannot get others.
    merged = {**given, **added, "where": all_of([data.declared.where, given.get("where") or ""])}
    source, places = source_of(named["data"], merged), as_places(merged.get("modalities"))
    source = through_codebooks(data.home, source, places, named=data, left_out=left_out)
    return named["data"], merged | {"mapping": source.mapping}
