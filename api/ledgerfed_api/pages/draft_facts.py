"""A draft in words, for its page."""

from __future__ import annotations

from typing import Any

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.drafting.columns import offered_columns
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy, plan_document
from ledgerfed.sdk.drafting.plan_faults import plain_words
from ledgerfed.sdk.drafting.plan_words import Fact, PlanWords, describe_plan
from ledgerfed.sdk.drafting.plan_writing import merge_plan
from ledgerfed.sdk.drafting.task_questions import PRIVACY_MODES, TASK_TITLES
from ledgerfed.sdk.drafting.task_settings import describe_settings
from ledgerfed.sdk.drafts import SavedDraft
from ledgerfed_api.site.draft_desk import DraftDesk


def draft_facts(drafts: DraftDesk, draft: SavedDraft) -> dict[str, Any]:
    """Return the values of draft.html. A draft whose plan no longer holds opens with a `trouble`."""
    codebook, plan, trouble = drafts.codebook(draft.data), None, ""
    settings: list[Fact] = []
    if draft.task != STATISTICS:
        settings = [*describe_settings(draft.task, draft.settings, draft.event, codebook)]
    else:
        try:
            earlier = drafts.earlier(draft.predecessor)
            document = plan_document(draft)
            plan = describe_plan(
                document, merge_plan(document, earlier.plan if earlier else None), _titles(codebook)
            )
        except (InvalidValueError, NotFoundError) as error:
            trouble = plain_words(error, offered_columns(codebook))
    return {
        "task_title": TASK_TITLES[draft.task],
        "plan": plan,
        "settings": settings,
        "trouble": trouble,
        "privacy_modes": PRIVACY_MODES,
    }


def earlier_facts(study: EarlierStudy | None, codebook: Codebook | None) -> dict[str, Any]:
    """Return what the form shows of the study that it extends: its plan, or else its settings."""
    plan: PlanWords | None = None
    settings: list[Fact] = []
    if study is not None and study.plan is not None:
        plan = describe_plan(study.document(), study.plan, _titles(codebook))
    elif study is not None:
        settings = [*describe_settings(study.task, study.listed_settings(codebook), "", codebook)]
    return {"earlier_plan": plan, "earlier_settings": settings}


def _titles(codebook: Codebook | None) -> dict[str, str]:
    return {name: column.title for name, column in offered_columns(codebook).items()}
