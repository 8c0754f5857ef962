"""What a custodian reads before signing: the same for the site that proposes and for those that approve.

A review signs nothing. All of it comes from one `consistent_read`, whose hash the signature takes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Unpack

from ledgerfed.data.tables.consistent_read import consistent_read, require_unchanged
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.data_use import KnownBy
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.wanted_columns import TIMES, ColumnCount
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.studies.proposals.answering import (
    ROWS_ARE_FIXED,
    has_fixed_rows,
    unsigned_proposal,
)
from ledgerfed.node.runtime.studies.proposals.recording import about_data
from ledgerfed.node.runtime.studies.review.brief import exposures_in_words
from ledgerfed.node.runtime.studies.review.check_hash import check_hash
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.node.runtime.studies.review.site_view import SiteView, proposers_view
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.task import FORECAST, LINKED
from ledgerfed.sdk.data_keywords import Mapped, product_of_study, with_data_set
from ledgerfed.sdk.keywords import ApproveKeywords, Place
from ledgerfed.sdk.listed_columns import entries_read
from ledgerfed.sdk.signature import with_keywords
from ledgerfed.sdk.studies import contribution_of, prepare_proposal
from ledgerfed.sdk.study_settings import column_naming
from ledgerfed.sdk.study_view import columns_of, study_view
from ledgerfed.sdk.values import file_errors


@dataclass(frozen=True, slots=True, kw_only=True)
class Review:
    """How a site's data fit a study.

    Attributes:
        problem: why a signature would be refused, if it would.
        brief: the five lines, by question.
        weakened: the controls on what is released that are weaker than the defaults.
        columns: the site's own counts of each column.
        notes: how the data are read, and what else the custodian should know.
        checked: the hash of plan, mapping and rows for `approve` or `propose`; empty with a `problem`.
    """

    problem: str | None = None
    brief: Mapping[str, str] = field(default_factory=dict)
    weakened: tuple[str, ...] = ()
    columns: tuple[ColumnCount, ...] = ()
    notes: tuple[str, ...] = ()
    checked: str = ""


def review_approval(
    home: Path, name: str, table: Place, given: ApproveKeywords, mapped: Mapped, tell: Reporter
) -> Review:
    """Return the review of an approval with these arguments; NotFoundError: there is no such study."""
    record = StudyBook(home).named(name)
    columns: tuple[ColumnCount, ...] = ()
    try:
        with file_errors(), consistent_read():
            brought = contribution_of(home, name, table, given, mapped)
            checked = check_hash(record.proposal, brought.source, brought.modalities)
            columns = count_columns(home, record, brought.source, brought.modalities)
            view = study_view(home, name, tell, brought=brought, task=given["task"])
            require_unchanged()
    except LedgerFedError as error:
        return Review(problem=error_wording(error, str(error)), columns=columns)
    assert view.site is not None
    assert view.disclosure is not None
    notes = [*view.unlisted, *_about_event(record), *(view.table.notes if view.table else ())]
    notes += _about_ids(record, view.site)
    notes += _as_decisive(view.site.brief_lines())
    notes += _as_decisive(
        f"your approval shows all members this rule from your cases: {rule}" for rule in view.rules
    )
    if has_fixed_rows(record, brought.site(record.folder, tell)):
        notes.append(decisive(ROWS_ARE_FIXED))
    problem = (view.table.problem if view.table else None) or _refusal(view.site)
    return Review(
        problem=problem,
        brief=view.brief,
        weakened=view.disclosure.weakened,
        columns=columns,
        notes=tuple(notes),
        checked="" if problem else checked,
    )


def review_proposal(
    home: Path,
    name: str,
    table: Place,
    *,
    purpose: str,
    given: Mapping[str, Any],
    mapped: Mapped,
    tell: Reporter,
) -> Review:
    """Return the review of a proposal with these arguments."""
    try:
        with file_errors(), consistent_read():
            table, given = with_data_set(home, table, given, mapped)
            prepared = prepare_proposal(home, name, table, purpose, given, tell, watches=True)
            with (
                column_naming(given),
                unsigned_proposal(home, prepared.offer, prepared.founder, prepared.tell) as unsigned,
            ):
                record, site = unsigned.record, unsigned.site
                checked = check_hash(record.proposal, site.source, site.modalities)
                columns = count_columns(home, record, site.source, site.modalities)
                view = proposers_view(record.proposal, unsigned.config, site)
                disclosure = disclosure_of(record, record.proposal.task)
                brief = disclosure.brief(exposures_in_words(record))
            require_unchanged()
    except LedgerFedError as error:
        return Review(problem=error_wording(error, str(error)))
    problem = _refusal(view)
    return Review(
        problem=problem,
        brief=brief,
        weakened=disclosure.weakened,
        columns=columns,
        notes=(
            *_about_event(record),
            *_about_ids(record, view),
            *_as_decisive(view.brief_lines()),
            *prepared.describe(settings_of(record.proposal)).lines(),
        ),
        checked="" if problem else checked,
    )


@with_keywords
def is_as_recorded(
    home: Path, entry: Mapping[str, Any], table: Place, mapped: Mapped, **given: Unpack[ApproveKeywords]
) -> bool:
    """Return whether an approval would now take the rows and the mapping of an entry in the site's record."""
    with file_errors():
        brought = contribution_of(home, entry["study"], table, given, mapped)
        present = about_data(home, brought.source, brought.modalities)
    return all(present.get(key) == entry.get(key) for key in ("rows", "mapping"))


def count_columns(
    home: Path, record: StudyRecord, source: Source, modalities: Places
) -> tuple[ColumnCount, ...]:
    """Return how many values of each wanted column are missing or outside the codebook, with its label."""
    from ledgerfed.sdk.missing_values import count_missing, count_series

    if not (wanted := columns_of(record)):
        return ()
    config = planned_configuration(record.proposal)
    if product_of_study(record) == FORECAST:
        counts = count_series(wanted, source)
    else:
        counts = task_for(config).column_counts(source, config) or count_missing(wanted, source, modalities)
    entries, labelled = entries_read(home, source, modalities, wanted), []
    units = {(column.table, column.name): column.unit for column in wanted}
    for count in counts:
        entry, unit = entries.get((count.table, count.name)), units.get((count.table, count.name), "")
        label = (entry.label if entry else "") or ("Time" if count.name == TIMES else "")
        labelled.append(replace(count, label=label, heading=entry.column if entry else "", unit=unit))
    return tuple(labelled)


def _about_event(record: StudyRecord) -> list[str]:
    """Return a note if a study does not say which event its outcome is."""
    if record.proposal.task == LINKED or not any(column.is_unnamed_event for column in columns_of(record)):
        return []
    return [
        decisive("the study does not name its event; agree with the other sites on what its 1 stands for")
    ]


def _about_ids(record: StudyRecord, site: SiteView) -> list[str]:
    """Return a note if the study gets no ids from this site."""
    known_by = site.overlap.patients.known_by
    is_one_series = known_by is KnownBy.NOTHING and product_of_study(record) == FORECAST
    if known_by is not KnownBy.ROWS and not is_one_series:
        return []
    return [decisive("without ids, nobody can be withdrawn; if there are any, name them in the codebook")]


def _as_decisive(lines: Iterable[str]) -> list[str]:
    return [decisive(line) for line in lines]


def _refusal(site: SiteView) -> str | None:
    return f"this site refuses it: {'; '.join(site.objections)}" if site.objections else None
