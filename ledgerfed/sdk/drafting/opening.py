"""The choices with which the form opens: for a new draft, a saved one, or from an earlier study."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.drafting.answers import number_text
from ledgerfed.sdk.drafting.choices import DraftChoices, PlanChoices
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy, plan_document
from ledgerfed.sdk.drafting.plan_reading import read_plan
from ledgerfed.sdk.drafting.plan_writing import read_document
from ledgerfed.sdk.drafting.task_settings import read_settings
from ledgerfed.sdk.drafts import SavedDraft, about_field
from ledgerfed.tasks.statistics.plans.plan_file import KEYS, require_known_keys


def choices_of_draft(
    draft: SavedDraft, codebook: Codebook | None, earlier: EarlierStudy | None
) -> DraftChoices:
    """Return the choices that edit a draft; `earlier` is its predecessor."""
    choices = DraftChoices(
        name=draft.name,
        purpose=draft.purpose,
        data=draft.data,
        predecessor=draft.predecessor or "",
        invite=tuple(draft.invite),
        least="" if draft.least is None else str(draft.least),
        privacy=draft.privacy or "",
        days=number_text(draft.days),
        editing=draft.name,
        digest=draft.digest,
    )
    if draft.task == STATISTICS:
        return replace(
            choices, plan=read_plan(plan_document(draft), codebook, earlier.plan if earlier else None)
        )
    before = earlier.task_choices(codebook) if earlier else None
    return _with_task(
        choices, draft.task, read_settings(draft.task, draft.settings, draft.event, codebook, before)
    )


def choices_of_copy(study: EarlierStudy, data: str, codebook: Codebook | None) -> DraftChoices:
    """Return the choices of a new study that is like an earlier one, and independent of it."""
    choices = DraftChoices(purpose=study.purpose, data=data)
    if study.task == STATISTICS:
        return replace(choices, plan=read_plan(study.document(), codebook))
    return _with_task(choices, study.task, study.task_choices(codebook))


def choices_of_successor(study: EarlierStudy, data: str, codebook: Codebook | None) -> DraftChoices:
    """Return the choices of a study that extends an earlier one, and changes nothing yet."""
    choices = DraftChoices(purpose=study.purpose, data=data, predecessor=study.name)
    if study.task == STATISTICS:
        return replace(choices, plan=read_plan({}, codebook, study.plan))
    return _with_task(choices, study.task, replace(study.task_choices(codebook), settings={}))


def choices_of_upload(text: str, codebook: Codebook | None, earlier: EarlierStudy | None) -> PlanChoices:
    """Return the choices of an uploaded plan; FieldError: it has a mistake, said in its file's terms."""
    with about_field("upload"):
        document = read_document(text)
        require_known_keys(document, KEYS, "part of a plan")
        return read_plan(document, codebook, earlier.plan if earlier else None)


def _with_task(choices: DraftChoices, task: str, chosen: object) -> DraftChoices:
    changes: dict[str, Any] = {"task": task, task: chosen}
    return replace(choices, **changes)
