"""The review page's form, on which a custodian checks the site's data and signs a draft or an approval."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from urllib.parse import quote

from fastapi import Request

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.naming_consent import WHAT_NAMING_OPENS
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.wanted_columns import TIMES, WantedColumn
from ledgerfed.node.runtime.studies.overview import Part, StudySummary, study_overview
from ledgerfed.node.runtime.studies.review.disclosing import naming_offer
from ledgerfed.node.runtime.studies.review.exposure import Exposures
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.node.runtime.studies.validations import training_study
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES
from ledgerfed.sdk.datasets import CONFIRMATION, SiteData
from ledgerfed.sdk.draft_data import drafted_columns, event_mapping
from ledgerfed.sdk.drafts import APPROVED_IN_A_BROWSER, TASKS, SavedDraft
from ledgerfed.store.site_record import entries
from ledgerfed_api.pages.mapping_form import MappingRow, describe_entry, mapping_rows
from ledgerfed_api.query import single_values
from ledgerfed_api.site.site_desk import SiteDesk


@dataclass(frozen=True, slots=True, kw_only=True)
class ReviewForm:
    """What differs between the reviews of a draft and of a proposal.

    Attributes:
        check_path, sign_path: the two REST resources.
        sent: the fields of both requests; `signed` are those of the signature alone.
        label, question: the signing button's text, and what it asks.
        copies_rows: whether the study keeps the rows as they are signed.
        data: the chosen data set, of the `data_sets` that are offered.
        trouble: why nothing can be checked, if so.
        codebook_page: where the data set's codebook is confirmed, with the way back to this page.
        needs_codebook: whether that has yet to be done.
        mapping: a row for each of the study's columns.
        roles: for each role that a column has in the study, its label and the heading that is preselected.
        columns: the label of each column that may have a role, by its heading.
        exposed: by member, the earlier study whose difference from this one shows its figures.
        own_name: this site's name; if it is among the `exposed`, its approval must accept that.
        naming_offer: what the site's consent to be named would open; empty if it cannot be given.
        trained_in: the risk study whose files a validation takes if no data set is chosen.
    """

    check_path: str
    sign_path: str
    sent: Mapping[str, str]
    signed: Mapping[str, str]
    label: str
    question: str
    copies_rows: bool
    data: str
    data_sets: Sequence[str] = ()
    trouble: str = ""
    mapping: Sequence[MappingRow] = ()
    codebook_page: str = ""
    needs_codebook: bool = False
    roles: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    columns: Mapping[str, str] = field(default_factory=dict)
    exposed: Mapping[str, str] = field(default_factory=dict)
    own_name: str = ""
    naming_offer: str = ""
    trained_in: str | None = None


def draft_review(site: SiteDesk, draft: SavedDraft) -> ReviewForm:
    """Return the form that proposes a draft."""
    form = ReviewForm(
        check_path=f"/v1/drafts/{draft.name}/check",
        sign_path="/v1/studies",
        sent={"digest": draft.digest},
        signed={"draft": draft.name},
        label="Propose and sign",
        question=f"Sign that this site proposes {draft.name}, and takes part?",
        copies_rows=draft.task == STATISTICS,
        data=draft.data,
        naming_offer=WHAT_NAMING_OPENS if draft.task == STATISTICS else "",
    )
    try:
        data = site.data(draft.data)
        if (form := _with_codebook(form, data, f"/drafts/{draft.name}")).needs_codebook:
            return form
        rows = mapping_rows(data, drafted_columns(draft, data), site.query, event_mapping(draft, data))
        return replace(form, mapping=rows)
    except LedgerFedError as error:
        return replace(form, trouble=str(error))


def may_approve_anew(study: StudySummary) -> bool:
    """Return whether a custodian can still replace the data of the site's approval."""
    is_own = study.own is not None and study.own.member == study.proposer
    tasks = TASKS if is_own else APPROVED_IN_A_BROWSER  # a service's users are fixed with its proposal
    return study.part is Part.APPROVED and study.state == Stage.PROPOSED and study.task in tasks


def approved_before_confirmation(home: Path) -> dict[str, str]:
    """Return the data set of each study that can be approved anew, and whose codebook has changed since."""
    outdated, signed_with = dict[str, str](), dict[str, str]()
    for entry in entries(home):
        if "rows" in entry:
            signed_with[entry["study"]] = entry.get("data", "")
            outdated.pop(entry["study"], None)
        elif entry["action"] == CONFIRMATION:
            outdated |= {study: data for study, data in signed_with.items() if data == entry.get("data")}
    waiting = {study.name for study in study_overview(home) if may_approve_anew(study)} if outdated else set()
    return {study: data for study, data in outdated.items() if study in waiting}


def approval_review(request: Request, study: StudySummary, record: StudyRecord) -> ReviewForm | None:
    """Return the form that approves a proposal; None unless it waits for that, or the request has `data`."""
    is_asked = study.part is Part.ASKED and bool(study.waits)
    if not is_asked and not (may_approve_anew(study) and "data" in single_values(request)):
        return None
    site = SiteDesk(request)
    data_sets = [*site.site.datasets] if study.task in APPROVED_IN_A_BROWSER else []
    trained_in = training_study(record) if is_asked else None
    usual = data_sets[0] if len(data_sets) == 1 and not trained_in else ""
    chosen = single_values(request).get("data") or usual
    form = ReviewForm(
        check_path=f"/v1/studies/{quote(study.name)}/check",
        sign_path=f"/v1/studies/{quote(study.name)}/approval",
        sent={"data": chosen},
        signed={"proposal": to_hex(record.proposal.hash())},
        label="Approve and sign" if is_asked else "Approve anew and sign",
        question=f"Sign that this site takes part in {study.name}, with the data that you have checked?",
        copies_rows=study.task == STATISTICS,
        data=chosen,
        data_sets=data_sets,
        naming_offer=naming_offer(record),
        trained_in=trained_in,
        exposed={exposure.site: exposure.earlier for exposure in Exposures(site.home).of(record)},
        own_name=study.own.member if study.own else "",
    )
    if study.task not in APPROVED_IN_A_BROWSER:
        why = "This study runs code on your server, so your IT approves it, in a terminal"
        return replace(form, trouble=f"{why}. You can decline it here.")
    if not data_sets and not trained_in:
        return replace(form, trouble="This site has no data set yet; ask your IT to declare one.")
    if not chosen:
        return form
    try:
        data = site.data(chosen)
        if (form := _with_codebook(form, data, f"/studies/{quote(study.name)}")).needs_codebook:
            return form
        wanted = wanted_by(record)
        return _with_roles(replace(form, mapping=mapping_rows(data, wanted, site.query)), data, wanted)
    except LedgerFedError as error:
        return replace(form, trouble=str(error))


def _with_codebook(form: ReviewForm, data: SiteData, page: str) -> ReviewForm:
    address = f"/data/{data.name}/codebook?then={quote(page)}"
    return replace(form, codebook_page=address, needs_codebook=data.codebook() is None)


def _with_roles(form: ReviewForm, data: SiteData, wanted: Sequence[WantedColumn]) -> ReviewForm:
    """Return the form with the roles that no row of the mapping gives: a plan names all its columns."""
    codebook = data.codebook()
    if codebook is None or any(column.table == STATISTICS for column in wanted):
        return form
    ids = codebook.id_entry()
    roles = {"series": ("Subject's id", ids.column if ids else ""), "time": ("Time", "")}
    if any((column.table, column.name) == (OUTCOMES, TIMES) for column in wanted):
        del roles["time"]
    if not wanted:
        roles = {"target": ("What to forecast", ""), "time": ("Time", ""), "series": ("Series", "")}
    columns = {
        entry.column: describe_entry(entry)
        for entry in (codebook.readable(OUTCOMES) if wanted else codebook.listed())
    }
    return replace(form, roles=roles, columns=columns)
