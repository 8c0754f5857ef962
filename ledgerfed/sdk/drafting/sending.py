"""Makes a draft of a form's choices."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any, Final

from ledgerfed.protocol.charter import FEWEST_IN_STUDY
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.drafting.answers import Mistakes, read_number, read_whole_number
from ledgerfed.sdk.drafting.choices import DraftChoices
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy
from ledgerfed.sdk.drafting.plan_writing import write_plan
from ledgerfed.sdk.drafting.task_settings import write_settings
from ledgerfed.sdk.drafts import FieldError, SavedDraft
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_setup import NAME

MOST_DAYS_TO_ANSWER: Final = 366


def draft_to_preview(
    choices: DraftChoices, codebook: Codebook | None, earlier: EarlierStudy | None
) -> SavedDraft:
    """Return a draft with what the choices compute, whether or not it has a name yet.

    Raises:
        FormError: the plan or the settings have mistakes.
    """
    draft = SavedDraft(
        name=choices.name,
        purpose=choices.purpose,
        data=choices.data,
        task=choices.task,
        predecessor=choices.predecessor or None,
    )
    if choices.task == STATISTICS:
        return replace(
            draft, plan=toml_text(write_plan(choices.plan, codebook, earlier.plan if earlier else None))
        )
    before = earlier.task_choices(codebook) if earlier else None
    settings, event = write_settings(choices.task, getattr(choices, choices.task), codebook, before)
    return replace(draft, settings=settings, event=event)


def draft_to_send(
    choices: DraftChoices, codebook: Codebook | None, earlier: EarlierStudy | None, members: int
) -> SavedDraft:
    """Return the choices' draft, among so many `members`; FormError: they have mistakes."""
    mistakes, offer = Mistakes(), dict[str, Any](invite=choices.invite, privacy=choices.privacy or None)
    if not re.fullmatch(NAME, choices.name):
        mistakes.add(
            FieldError("Give a name of small letters, digits and hyphens, such as stroke-2.", "name")
        )
    if not choices.purpose.strip():
        mistakes.add(FieldError("Say what the study is to find out.", "purpose"))
    with mistakes.noting():
        draft = draft_to_preview(choices, codebook, earlier)
    with mistakes.noting():
        if choices.least:
            offer["least"] = read_whole_number(choices.least, FEWEST_IN_STUDY, members, "least")
    with mistakes.noting():
        if choices.days:
            offer["days"] = float(read_number(choices.days, "days"))
            if not 0 < offer["days"] <= MOST_DAYS_TO_ANSWER:
                raise FieldError(f"Give a number of days above 0, and at most {MOST_DAYS_TO_ANSWER}.", "days")
    mistakes.raise_any()
    return replace(draft, **offer)
