"""Keeps a site's drafts for the person of one request."""

from __future__ import annotations

import threading
import time
from dataclasses import asdict, replace
from typing import Final

from fastapi import Request

from ledgerfed.results.value import Results
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy, read_earlier_study
from ledgerfed.sdk.drafting.preview import MOST_SECONDS, preview_draft
from ledgerfed.sdk.drafts import Drafts, FieldError, Return, SavedDraft, about_field
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_record import acting, note
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.access import person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.problems import BusyError, ForbiddenError
from ledgerfed_api.site import draft_schemas as schemas
from ledgerfed_api.site.site_desk import SIGNING

_PREVIEWING: Final = threading.Lock()
"""One preview runs at a time, so that the node keeps its other cores."""


class DraftDesk:
    """The site's drafts as the person of one request reaches them."""

    def __init__(self, request: Request) -> None:
        self._top, self._person = top_of(request.scope), person_of(request)
        self.home = consortium_home(request.app.state.desk.settings.workspace)
        self.store = Drafts(self.home)

    def describe(self, draft: SavedDraft) -> schemas.DraftItem:
        """Return a draft as REST gives it."""
        fields = {key: value for key, value in asdict(draft).items() if key in schemas.DraftItem.model_fields}
        return schemas.DraftItem(**fields, digest=draft.digest, page=f"{self._top}/drafts/{draft.name}")

    def save(self, draft: SavedDraft, *, is_new: bool = False) -> SavedDraft:
        """Check and keep a draft as this person's; unless it `is_new`, in place of their own of its name."""
        with SIGNING:
            if is_new and any(other.name == draft.name for other in self.store.all()):
                raise FieldError(f"there is a draft {draft.name!r} already; choose another name", "name")
            return self._keep(replace(draft, author=self._person.in_record), None)

    def edit(self, name: str, digest: str | None, draft: SavedDraft) -> SavedDraft:
        """Replace a draft, which keeps its author; ConflictError: it no longer has the digest."""
        with SIGNING:
            earlier = self.own(name, "edits")
            if digest is not None:
                earlier.require_digest(digest)
            return self._keep(replace(draft, author=earlier.author), earlier)

    def give_back(self, name: str, given: schemas.DraftReturn) -> SavedDraft:
        """Return a draft to its author with a comment."""
        with SIGNING, acting(person=self._person.in_record):
            draft = self.store.named(name)
            if given.digest is not None:
                draft.require_digest(given.digest)
            returned = Return(comment=given.comment, person=self._person.in_record, time=int(time.time()))
            draft = self.store.give_back(draft, returned)
            note(self.home, "return the draft", name, what=given.comment)
            return draft

    def codebook(self, data: str) -> Codebook | None:
        """Return the confirmed codebook of a data set, if the site has both."""
        data_sets = SiteData.all(self.home)
        return data_sets[data].codebook() if data in data_sets else None

    def earlier(self, name: str | None) -> EarlierStudy | None:
        """Return the study of a name, if one is given; NotFoundError: there is none."""
        return read_earlier_study(self.home, name) if name else None

    def preview(self, draft: SavedDraft) -> Results:
        """Return a draft's results on generated rows; BusyError: other previews take too long."""
        codebook, earlier = self.codebook(draft.data), self.earlier(draft.predecessor)
        if not _PREVIEWING.acquire(timeout=MOST_SECONDS):
            raise BusyError("other previews are running; try again in a minute")
        try:
            return preview_draft(draft, codebook, earlier)
        finally:
            _PREVIEWING.release()

    def own(self, name: str, verb: str) -> SavedDraft:
        """Return a draft that this person may change; ForbiddenError: it is another researcher's."""
        draft = self.store.named(name)
        if draft.author != self._person.in_record and not self._person.may_sign:
            raise ForbiddenError(f"only its author or a custodian {verb} a draft")
        return draft

    def discard(self, name: str) -> None:
        """Delete a draft: one's own, or as a custodian any."""
        with SIGNING, acting(person=self._person.in_record):
            self.own(name, "discards")
            note(self.home, "discard the draft", name)
            self.store.discard(name)

    def _keep(self, draft: SavedDraft, replaces: SavedDraft | None) -> SavedDraft:
        saved = self.store.save(replace(draft, time=int(time.time())), replaces)
        is_written = saved.revision == draft.revision
        with acting(person=self._person.in_record):
            if is_written and saved.author != self._person.in_record:
                note(self.home, "edit the draft", saved.name, what=f"drafted by {saved.author}")
            elif is_written and saved.times_returned:
                note(self.home, "send the draft again", saved.name)
        return saved

    @staticmethod
    def draft_of(given: schemas.NewDraft) -> SavedDraft:
        """Return the draft that a request describes, not yet checked."""
        with about_field("plan"):
            plan = given.plan if isinstance(given.plan, str) else toml_text(given.plan)
        return SavedDraft(**given.model_dump(exclude={"digest", "plan"}), plan=plan)
