"""Does for a site's people what the SDK does for its operator.

Rules:
- a request names a data set, and never a path or a query;
- one request signs at a time. The newest one that was carried out for a study is not carried out again,
  unless the data that it names have changed;
- a signature with the hash of a check takes only the plan, mapping and rows of that check;
- only a running node signs, and never for a study that runs a member's code.
"""

from __future__ import annotations

import hashlib
import re
import threading
from collections.abc import Callable, Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from fastapi import Request
from pydantic import BaseModel

from ledgerfed.data.tables.consistent_read import consistent_read
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import Weight, distinct, reworded, weight_of
from ledgerfed.display.wording import plain_of
from ledgerfed.errors import (
    ConfigurationError,
    ConflictError,
    InvalidValueError,
    LedgerFedError,
    NotFoundError,
    shown_url,
)
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.validations import training_study
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES, ColumnKind
from ledgerfed.sdk.consortium import Consortium, ConsortiumStudy
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.draft_data import draft_keywords, draft_mapping
from ledgerfed.sdk.drafts import APPROVED_IN_A_BROWSER, Drafts, FieldError, SavedDraft, about_field
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.sdk.review import Review, is_as_recorded
from ledgerfed.store.site_record import acting, entries
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.access import STUDY_PREFIX, person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.plain_review import in_page_order, in_short, labels_of, plain_note
from ledgerfed_api.query import single_values
from ledgerfed_api.site import site_schemas as schemas

SIGNING: Final = threading.Lock()
"""Held while a request signs, and while one changes a draft."""
_KINDS: Final = {ColumnKind.NUMBER: "number", ColumnKind.DATE: "time"}
_SILENT: Final = ("progress", "analysis", "codebook", "disclosure")
_LATER_FIELDS: Final[dict[str, Any]] = {
    "checked": True,
    "mapping": {"__all__": {"own_unit", "outside_missing"}},
}
"""Left out of a request's digest, which so stays that of release 0.2.0; the data are compared besides."""


class SiteDesk:
    """The site as the person of one request reaches it."""

    def __init__(self, request: Request) -> None:
        self._request, self._notes = request, list[str]()
        self.home: Path = consortium_home(request.app.state.desk.settings.workspace)
        self.site = Consortium(self.home, on_event=lambda event: self._hear(event.name, event.detail))
        self.drafts = Drafts(self.home)

    def data(self, name: str) -> SiteData:
        """Return a data set; NotFoundError: there is none of this name."""
        known = self.site.datasets
        if name not in known:
            raise NotFoundError(f"there is no data set {name!r:.80}; there are {', '.join(known) or 'none'}")
        return known[name]

    def columns(self, name: str) -> dict[str, dict[str, str]]:
        """Return the kinds of a data set's columns: its headings for a custodian, and else the codebook's."""
        data = self.data(name)
        codebook, is_custodian = data.codebook(), person_of(self._request).is_member
        if codebook is None and is_custodian:
            try:
                return data.columns()
            except LedgerFedError as error:
                raise InvalidValueError(f"the data set {name!r} cannot be read: {error}") from error
        tables: dict[str, dict[str, str]] = {OUTCOMES: {}}
        for entry in codebook.entries if codebook else ():
            if is_custodian or entry.is_listed:
                kinds = tables.setdefault(entry.table, {})
                kinds[entry.column if is_custodian else entry.name] = _KINDS.get(entry.kind, "text")
        return tables

    @property
    def query(self) -> Mapping[str, str]:
        """The request's query parameters."""
        return single_values(self._request)

    def check_draft(self, name: str, given: schemas.DraftCheck) -> schemas.Checked:
        """Return what a proposal of the draft would say, or why it would be refused."""
        draft = self.drafts.named(name)
        if given.digest is not None:
            draft.require_digest(given.digest)
        try:
            with draft_keywords(draft, self.data(draft.data)) as keywords, consistent_read():
                mapped = self._of(draft, given.mapping)
                review = self.site.review(name, draft.data, purpose=draft.purpose, mapped=mapped, **keywords)
                if review.problem and not review.columns:
                    review = replace(review, columns=draft.counts(self.data(draft.data), mapped))
        except LedgerFedError as error:
            review = Review(problem=error.plain or str(error))
        return self._checked(review)

    def propose(self, given: schemas.SignedDraft) -> schemas.Outcome:
        """Sign a draft."""

        def sign() -> None:
            draft = self.drafts.named(given.draft)
            draft.require_digest(given.digest)
            signing = acting(ethics=given.ethics, drafted_by=draft.author)
            with draft_keywords(draft, self.data(draft.data)) as keywords, signing:
                mapped = self._of(draft, given.mapping)
                if given.named:
                    keywords["options"] = {**keywords.get("options", {}), NAMED: True}
                self.site.propose(
                    draft.name,
                    draft.data,
                    purpose=draft.purpose,
                    mapped=mapped,
                    checked=given.checked,
                    **keywords,
                )
            self.drafts.discard(draft.name)

        return self._once(given.draft, "propose", given, sign)

    def check_validation(self, name: str, given: schemas.ValidationPlan) -> schemas.Checked:
        """Return what the proposal of a risk study's validation would say, or why it would be refused."""
        return self._checked(self.site.studies[name].review_validation(given.data, **self._keywords(given)))

    def validate(self, name: str, given: schemas.SignedValidation) -> schemas.Outcome:
        """Sign the proposal of a risk study's validation."""
        study, keywords = self.site.studies[name], self._keywords(given)
        if given.named:
            keywords["options"] = {NAMED: True}

        def sign() -> None:
            study.validate(given.data, ethics=given.ethics, checked=given.checked, **keywords)

        return self._once(given.name, f"validate {name}", given, sign)

    def check(self, name: str, given: schemas.DataCheck) -> schemas.Checked:
        """Return whether a data set fits a study, with the counts of its columns."""
        study = self._plain(name)
        if given.data or training_study(StudyBook(self.home).named(name)) is None:
            with about_field("data"):
                self.data(given.data)
        return self._checked(study.review(given.data, mapped=_mapped(given.mapping), **_columns(given)))

    def approve(self, name: str, given: schemas.Approval) -> schemas.Outcome:
        """Sign an approval."""
        study = self._plain(name)
        record, own = StudyBook(self.home).named(name), study.status.own
        is_first = own is None or own.time is None
        if to_hex(record.proposal.hash()) != given.proposal.lower():
            raise ConflictError(
                f"{name!r} is another proposal than the one that you have read; read it again"
            )
        with about_field("data"):
            if given.data:
                self.data(given.data)
            elif is_first and training_study(record) is None:
                raise InvalidValueError("a first approval names its data set; choose one")
        terms: dict[str, Any] = {"least": given.least, "expose": given.expose, **_columns(given)}
        if record.proposal.task == STATISTICS and (given.data or is_first):
            terms["options"] = {NAMED: given.named}
        mapped = _mapped(given.mapping) if given.data else None

        def sign() -> None:
            if given.named and "options" not in terms:
                raise InvalidValueError("`named` goes with the data set of a statistics study; leave it out")
            study.approve(given.data, mapped=mapped, ethics=given.ethics, checked=given.checked, **terms)

        def has_same_data(entry: dict[str, Any]) -> bool:
            if given.checked != entry.get("checked"):
                return False
            if "rows" not in entry or not given.data:
                return True
            return is_as_recorded(self.home, entry, given.data, mapped, **terms)

        return self._once(name, "approve", given, sign, has_same_data)

    def act(
        self, name: str, action: str, given: BaseModel | None, does: Callable[[ConsortiumStudy], object]
    ) -> schemas.Outcome:
        """Do something else for a study."""
        study = self.site.studies[name]
        return self._once(name, action, given, lambda: does(study))

    def for_people(self, text: str) -> str:
        """Return a message without commands, and with names in place of the site's paths."""
        return self._with_names(plain_note(text, {})).replace(f"of {self.home}", "of this site")

    @property
    def _person(self) -> str:
        return person_of(self._request).in_record

    def _hear(self, kind: str, detail: str) -> None:
        if kind not in _SILENT:
            self._notes.append(detail)

    def _checked(self, review: Review) -> schemas.Checked:
        notes, labels = distinct([*self._notes, *review.notes]), labels_of(review.columns)
        plain = distinct(reworded(note, self._with_names(plain_note(note, labels))) for note in notes)
        brief = in_page_order(review.brief, is_weakened=bool(review.weakened))
        return schemas.Checked(
            fits=review.problem is None,
            problem=review.problem and self._with_names(plain_of(review.problem)),
            columns=[
                schemas.ColumnCounts.model_validate(asdict(count) | {"levels": dict(count.levels)})
                for count in review.columns
            ],
            notes=[*dict.fromkeys(map(self._with_names, notes))],
            brief=[schemas.BriefLine(question=key, answer=text) for key, text in review.brief.items()],
            weakened=[*review.weakened],
            checked=review.checked,
            plain_brief=[
                schemas.BriefLine(question=question, answer=plain_of(answer, labels))
                for question, answer in brief.items()
            ],
            short_brief=[
                schemas.BriefLine(question=question, answer=answer)
                for question, answer in in_short(brief, labels).items()
            ],
            plain_notes=[
                schemas.PlainNote(text=note, decisive=weight_of(note) >= Weight.DECISIVE) for note in plain
            ],
        )

    def _with_names(self, text: str) -> str:
        """Return a text that calls the site's tables by their data sets' names, and not by their paths."""
        for name, data in self.site.datasets.items():
            text = re.sub(rf"\b{re.escape(name)}-[0-9a-f]{{12}}\.toml", "the mapping", text)
            place = data.declared.path or data.declared.folder or data.declared.url
            for path in (place, Source(place).resolved().place):
                shown = shown_url(path) if data.declared.url else path
                text = re.sub(rf"{re.escape(shown)}(?![\w.-])", name, text)
        return text

    def _plain(self, name: str) -> ConsortiumStudy:
        study = self.site.studies[name]
        if (task := study.status.task) not in APPROVED_IN_A_BROWSER:
            raise ConflictError(
                f"the task {task!r} runs code; IT approves it, with `ledgerfed study approve`"
            )
        return study

    def _keywords(self, given: schemas.ValidationPlan) -> dict[str, Any]:
        if given.data:
            with about_field("data"):
                self.data(given.data)
        planned = {*schemas.ValidationPlan.model_fields} - {"data", "mapping"}
        return given.model_dump(include=planned, exclude_defaults=True) | {"mapped": _mapped(given.mapping)}

    def _of(self, draft: SavedDraft, given: list[schemas.ColumnMapping] | None) -> tuple[MappedColumn, ...]:
        return draft_mapping(draft, self.data(draft.data), _mapped(given))

    def _once(
        self,
        name: str,
        action: str,
        given: BaseModel | None,
        does: Callable[[], object],
        has_same_data: Callable[[dict[str, Any]], bool] = lambda _: True,
    ) -> schemas.Outcome:
        if self._request.app.state.answer is None:
            raise ConflictError("this server only reads; the page of the running node signs")
        later = _LATER_FIELDS if getattr(given, "named", False) else _LATER_FIELDS | {"named": True}
        said = f"{action} {given.model_dump_json(exclude=later) if given else ''}"
        digest = hashlib.sha256(said.encode()).hexdigest()
        with SIGNING, acting(person=self._person):
            signed = [entry for entry in entries(self.home) if _has_signed(entry, name)]
            newest = signed[-1] if signed else {}
            is_same_request = newest.get("request") == digest and name in self.site.studies
            try:
                is_repeated = is_same_request and has_same_data(newest)
                if not is_repeated:
                    with acting(request=digest):
                        does()
            except FieldError, ConflictError, NotFoundError:
                raise
            except (ConfigurationError, InvalidValueError) as error:
                raise InvalidValueError(f"Nothing was signed: {error}") from error
        study = self.site.studies[name].status
        return schemas.Outcome(
            study=name,
            state=study.state,
            detail=study.detail,
            repeated=is_repeated,
            notes=self._notes,
            page=f"{top_of(self._request.scope)}{STUDY_PREFIX}{quote(name)}",
        )


def _has_signed(entry: dict[str, Any], study: str) -> bool:
    return entry.get("study") == study and ("request" in entry or "answer" in entry)


def _mapped(given: list[schemas.ColumnMapping] | None) -> tuple[MappedColumn, ...] | None:
    return None if given is None else tuple(MappedColumn(**one.model_dump()) for one in given)


def _columns(given: schemas.DataCheck) -> dict[str, Any]:
    return {str(role): name for role, name in given.columns.items()}
