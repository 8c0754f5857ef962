"""Keeps a site's drafts for the person of one request.

Internal: it may change in any release.
"""

from __future__ import annotations

import time
from dataclasses import asdict

from fastapi import Request

from ledgerfed.sdk.drafts import Drafts, SavedDraft, about_field
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_record import acting, note
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api import draft_schemas as schemas
from ledgerfed_api.access import person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.problems import ForbiddenError
from ledgerfed_api.site_desk import SIGNING


class DraftDesk:
    """The site's drafts as the person of one request reaches them."""

    def __init__(self, request: Request) -> None:
        self._top, self._person = top_of(request.scope), person_of(request)
        self.home = consortium_home(request.app.state.desk.settings.workspace)
        self.store = Drafts(self.home)

    def describe(self, draft: SavedDraft) -> schemas.DraftItem:
        """Return a draft as REST gives it."""
        fields = {key: value for key, value in asdict(draft).items() if key != "revision"}
        return schemas.DraftItem(**fields, digest=draft.digest, page=f"{self._top}/drafts/{draft.name}")

    def save(self, given: schemas.NewDraft) -> SavedDraft:
        """Check and keep a draft."""
        with about_field("plan"):
            plan = given.plan if isinstance(given.plan, str) else toml_text(given.plan)
        fields = given.model_dump() | {"plan": plan, "author": self._person.in_record}
        with SIGNING:
            return self.store.save(SavedDraft(**fields, time=int(time.time())))

    def discard(self, name: str) -> None:
        """Delete a draft: one's own, or as a custodian any."""
        with SIGNING, acting(person=self._person.in_record):
            if self.store.named(name).author != self._person.in_record and not self._person.may_sign:
                raise ForbiddenError("only its author or a custodian discards a draft")
            note(self.home, "discard the draft", name)
            self.store.discard(name)
