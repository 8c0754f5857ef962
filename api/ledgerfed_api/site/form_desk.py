"""Opens, redraws and sends the form of a draft, for the person of one request."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any, Final

from fastapi import Request
from pydantic import TypeAdapter, ValidationError

from ledgerfed.errors import NotFoundError
from ledgerfed.results.value import Results
from ledgerfed.sdk.drafting import opening
from ledgerfed.sdk.drafting.changes import apply_action, drop_empty_rows
from ledgerfed.sdk.drafting.choices import AnalysisChoices, DraftChoices, PlanChoices
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy, data_set_used
from ledgerfed.sdk.drafting.questions import METHODS
from ledgerfed.sdk.drafting.sending import draft_to_preview, draft_to_send
from ledgerfed.sdk.drafting.task_questions import PRIVACY_MODES
from ledgerfed.sdk.drafts import TASKS, FieldError, SavedDraft, can_be_pair, require_whole_characters
from ledgerfed_api.pages.draft_facts import earlier_facts
from ledgerfed_api.pages.draft_form import DraftForm
from ledgerfed_api.site.draft_desk import DraftDesk
from ledgerfed_api.site.draft_schemas import FilledForm
from ledgerfed_api.site.site_desk import SiteDesk

_CHOICES: Final = TypeAdapter(DraftChoices)
_MALFORMED: Final = "the form was not sent as its page makes it; load the page anew"


class FormDesk:
    """The form of a draft."""

    def __init__(self, request: Request) -> None:
        self.drafts, self._site = DraftDesk(request), SiteDesk(request).site
        summaries = [study.summary for study in request.app.state.studies.readable(request)]
        self._waits = {study.name: study.wait for study in summaries}
        self._studies = [study.name for study in summaries if study.task in TASKS and not study.is_root]

    def open_new(self, data: str, task: Any) -> DraftChoices:
        """Return the choices of a new draft."""
        return DraftChoices(
            data=self._data_set(data), task=task, plan=PlanChoices(analyses=(AnalysisChoices(),))
        )

    def open_draft(self, name: str) -> DraftChoices:
        """Return the choices that edit a draft; ForbiddenError: it is another researcher's."""
        draft = self.drafts.own(name, "edits")
        return opening.choices_of_draft(
            draft, self.drafts.codebook(draft.data), self._earlier(draft.predecessor)
        )

    def can_start_from(self, name: str) -> bool:
        """Return whether this person can copy or extend a study."""
        return name in self._studies

    def open_study(self, name: str, data: str, *, extends: bool) -> DraftChoices:
        """Return the choices that copy or extend a study, by default with the data set that it has here."""
        study = self._earlier(name)
        assert study is not None
        data = self._data_set(data or data_set_used(self.drafts.home, name))
        choices_of = opening.choices_of_successor if extends else opening.choices_of_copy
        choices = choices_of(study, data, self.drafts.codebook(data))
        wait = self._waits.get(name)
        if extends and wait is not None and wait.to_propose is not None:
            return replace(choices, name=wait.to_propose.name, invite=wait.to_propose.members)
        return choices

    def read(self, filled: FilledForm) -> DraftChoices:
        """Return the choices of a form, after its upload and its button; FieldError: either is refused."""
        require_whole_characters({"form": filled.model_extra})
        try:
            choices = _CHOICES.validate_python(filled.model_extra)
        except ValidationError as error:
            raise FieldError(_MALFORMED, *map(str, error.errors()[0]["loc"])) from error
        if any(analysis.method not in METHODS for analysis in choices.plan.analyses):
            raise FieldError(_MALFORMED, "plan", "analyses")
        codebook, earlier = self.drafts.codebook(choices.data), self._earlier(choices.predecessor)
        if earlier is not None and earlier.task != choices.task:
            raise FieldError(_MALFORMED, "task")
        plan = drop_empty_rows(choices.plan)
        if filled.upload:
            plan = opening.choices_of_upload(filled.upload, codebook, earlier)
        if filled.action:
            plan = apply_action(plan, filled.action, codebook)
        return replace(choices, plan=plan)

    def context(self, choices: DraftChoices) -> dict[str, Any]:
        """Return the values of propose.html."""
        codebook, earlier = self.drafts.codebook(choices.data), self._earlier(choices.predecessor)
        edited = (draft for draft in self.drafts.store.all() if draft.name == choices.editing)
        least = int(choices.least) if re.fullmatch(r"[0-9]{1,4}", choices.least.strip()) else None
        return {
            "form": DraftForm(choices, codebook, earlier),
            "data_sets": {name: name for name in sorted(self._site.datasets)},
            "members": {name: name for name in (*self._site.members, *choices.invite)},
            "is_pair": can_be_pair(self.drafts.home, choices.invite, least),
            "privacy_modes": PRIVACY_MODES,
            "studies": self._studies,
            "edited": next(edited, None) if choices.editing else None,
            **earlier_facts(earlier, codebook),
        }

    def preview(self, choices: DraftChoices) -> Results:
        """Return what the choices would give on generated rows; FormError: they have mistakes."""
        codebook, earlier = self.drafts.codebook(choices.data), self._earlier(choices.predecessor)
        return self.drafts.preview(draft_to_preview(choices, codebook, earlier))

    def send(self, choices: DraftChoices) -> SavedDraft:
        """Keep the draft of the choices; FormError or FieldError: they have mistakes."""
        codebook, earlier = self.drafts.codebook(choices.data), self._earlier(choices.predecessor)
        draft = draft_to_send(choices, codebook, earlier, len(self._site.members))
        try:
            if choices.editing and any(other.name == choices.editing for other in self.drafts.store.all()):
                return self.drafts.edit(choices.editing, choices.digest, draft)
            return self.drafts.save(draft, is_new=True)
        except FieldError as error:
            if error.field == ("least",):  # its message is for a terminal
                raise FieldError("Give at most the number of sites that are asked.", "least") from error
            if error.field == ("privacy",):
                raise FieldError("Choose a mode, or ask for more than two sites.", "privacy") from error
            raise

    def _data_set(self, name: str) -> str:
        """Return the data set of a name, or else the first with a codebook, or else the first."""
        names = sorted(self._site.datasets)
        if name in names:
            return name
        described = (name for name in names if self.drafts.codebook(name) is not None)
        return next(described, names[0] if names else "")

    def _earlier(self, name: str | None) -> EarlierStudy | None:
        if name and not self.can_start_from(name):
            words = f"there is no study {name!r:.80} to copy or extend"
            raise NotFoundError(words, plain=words)
        return self.drafts.earlier(name)
