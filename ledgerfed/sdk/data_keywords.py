"""Turns a data set's name into the keywords of a proposal or an approval, by its codebook.

Rules:
- what the caller has given goes first; with a file of column settings, the codebook is not asked;
- a proposal is mapped only by a confirmed codebook: a plan's columns as a partner's would be, and all columns
  of a new risk study under their names and levels;
- forecasts read a table as it is written.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.files import written_text
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.studies.table_check import wanted_by
from ledgerfed.node.runtime.task import task_named
from ledgerfed.options import Scope
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.task import RISK, STATISTICS
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.keywords import Place
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.sdk.task_options import chosen_among, options_for
from ledgerfed.sdk.values import client_of
from ledgerfed.store.study_folders import consortium_home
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
    mapping = mapper.map_columns(wanted, mapped)
    if task != RISK:
        return _merge(data.keywords(mapping, None), given)
    mapping = mapper.map_other_columns(mapping, target=given["target"] or "y")
    return _with_ids(data, mapping, None, given)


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
    mapper = data.mapper()
    if ids := given.get("series") or mapper.id_name(mapping):
        mapping = mapper.join_ids(mapping, ids)
    return _merge(data.keywords(mapping, modalities) | {"series": ids}, given)


def _merge(named: Mapping[str, Any], given: Mapping[str, Any]) -> TableAndKeywords:
    """Return a data set's table, and the keywords with its own, unless the caller has given them."""
    added = {key: value for key, value in named.items() if value and key != "data" and not given.get(key)}
    return named["data"], {**given, **added}
