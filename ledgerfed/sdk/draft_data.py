"""Brings a draft, which speaks in its codebook's names, together with its data set."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ledgerfed.data.modalities.table_encoders.chosen_variables import all_variables_chosen
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.wanted_columns import AN_EVENT, WantedColumn
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.protocol.task import RISK
from ledgerfed.sdk.codebook.entries import OUTCOMES
from ledgerfed.sdk.codebook.events import event_column, event_label
from ledgerfed.sdk.data_keywords import Mapped
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.drafts import SavedDraft
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.tasks.risk.data_use import with_event


def drafted_columns(draft: SavedDraft, data: SiteData) -> tuple[WantedColumn, ...]:
    """Return the columns that are settled before any row is read; FieldError: it cannot be proposed."""
    wanted = draft.wanted(data.home)
    if draft.task != RISK or data.codebook() is None:
        return wanted
    if draft.predecessor is not None:
        return wanted_by(StudyBook(data.home).named(draft.predecessor))
    if not draft.event:
        return ()
    outcome = WantedColumn(OUTCOMES, draft.settings["target"], AN_EVENT)
    return with_event([outcome], _target_label(draft, data), draft.event)


def _target_label(draft: SavedDraft, data: SiteData) -> str:
    codebook, target = data.codebook(), draft.settings["target"]
    labels = (event_label(entry) for entry in (codebook.listed() if codebook else ()) if entry.name == target)
    return next(labels, str(target).replace("=", " ").strip() or str(target))


def event_mapping(draft: SavedDraft, data: SiteData) -> tuple[MappedColumn, ...]:
    """Return how a risk draft's target becomes 1 for its event; InvalidValueError: it has no such level."""
    if not draft.event or draft.predecessor is not None:
        return ()
    codebook, target = data.codebook(), draft.settings["target"]
    for entry in codebook.of_table(OUTCOMES) if codebook else ():
        if entry.name == target and draft.event in entry.levels:
            return (event_column(entry, target, draft.event),)
    raise InvalidValueError(
        f"the codebook has no level {draft.event!r} of {target!r}; edit the draft, and choose its event again"
    )


def draft_mapping(draft: SavedDraft, data: SiteData, chosen: Mapped) -> tuple[MappedColumn, ...]:
    """Return what a custodian has `chosen`, completed by the draft's event and the codebook."""
    named = {(mapped.table, mapped.name) for mapped in chosen or ()}
    event = [mapped for mapped in event_mapping(draft, data) if (mapped.table, mapped.name) not in named]
    given = [*(chosen or ()), *event] if event else chosen
    return data.mapper().map_columns(drafted_columns(draft, data), given)


@contextmanager
def draft_keywords(draft: SavedDraft, data: SiteData) -> Iterator[dict[str, Any]]:
    """Yield a draft's `keywords`, with the name of its event; a risk model must use what is ticked."""
    with draft.keywords() as keywords, all_variables_chosen():
        if draft.event and draft.predecessor is None:
            keywords["outcome_event"] = f"{_target_label(draft, data)}={draft.event}"
        yield keywords
