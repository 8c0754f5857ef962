"""What a site's researchers and custodians do: data sets, signatures, answers to studies, and the record.

Each route is in the router of the least role that it takes, and is a thin call of the SDK. A directory
without a `site.toml` has none of them.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Annotated, Any

from fastapi import APIRouter, Depends, Path, Request

from ledgerfed.errors import NotFoundError
from ledgerfed.store.site_record import check_record, entries
from ledgerfed.store.study_folders import is_study
from ledgerfed_api.access import person_of, require_own_page
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.paging import PageAsked, WholeAsked, cut_list
from ledgerfed_api.person import Credential
from ledgerfed_api.problems import ForbiddenError
from ledgerfed_api.rate_limit import MOST_BYTES
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.site import site_schemas as schemas
from ledgerfed_api.site.codebook_schemas import ListedEntry
from ledgerfed_api.site.record_schemas import KeptHead, RecordIntegrity

if TYPE_CHECKING:
    from ledgerfed_api.site.site_desk import SiteDesk
else:
    SiteDesk = Any  # the SDK is loaded by the first such request


def require_role(request: Request, role: Role, *, is_counted: bool = True) -> None:
    """Raise unless the site has people, and the request's has this role and has meant to send it."""
    if request.app.state.setup is None or is_study(request.app.state.desk.settings.workspace):
        raise NotFoundError(
            "this node has no site.toml, which names its people's data sets; IT can write one"
        )
    person = person_of(request)
    if request.method != "GET" and person.credential is not Credential.BEARER:
        require_own_page(request)
    if not (person.may_sign if role is Role.CUSTODIAN else person.may_draft):
        raise ForbiddenError(f"this takes the role {role}; ask your site's IT for it")
    if request.method != "GET" and is_counted:
        request.app.state.rate_limit.count(person.in_record, time.monotonic())


def router_for(role: Role, most_bytes: int = MOST_BYTES) -> APIRouter:
    """Return a router whose routes take this role."""
    admit: Callable[[Request], None] = lambda request: require_role(request, role)  # noqa: E731
    limits = {"most_bytes": most_bytes, "remedy": "send a shorter plan or mapping", "admit": admit}
    return APIRouter(prefix="/v1", tags=["site"], route_class=type(f"Of{role.name}", (GuardedRoute,), limits))


def site_desk(request: Request) -> SiteDesk:
    """Return the site as the request's person reaches it."""
    from ledgerfed_api.site import site_desk

    return site_desk.SiteDesk(request)


Site = Annotated[SiteDesk, Depends(site_desk)]
Name = Annotated[str, Path(max_length=200, examples=["aspirin"])]
of_researchers, of_custodians = router_for(Role.RESEARCHER), router_for(Role.CUSTODIAN)


@of_researchers.get("/datasets", summary="The site's data sets")
def list_datasets(site: Site, desk: DeskOf, asked: WholeAsked) -> schemas.DataSets:
    """For researchers: the names by which requests mean them."""
    page = cut_list(None, desk.cursors, asked, data_sets(site), lambda one: (one.name,))
    return schemas.DataSets(items=[*page.items], next_cursor=page.next_cursor, next=page.next)


@of_researchers.get("/datasets/{name}", summary="A data set's columns")
def get_dataset(site: Site, name: Name) -> schemas.DataSetColumns:
    """For researchers: what its codebook lists, and none of its values."""
    codebook = site.data(name).codebook()
    listed = None if codebook is None else [*map(ListedEntry.of, codebook.listed(None))]
    return schemas.DataSetColumns(**_about(site, name), tables=site.columns(name), codebook=listed)


@of_custodians.post("/drafts/{name}/check", summary="Check a draft against its data set")
def check_draft(site: Site, name: Name, check: schemas.DraftCheck) -> schemas.Checked:
    """For custodians: the five lines, the site's counts, and the hash to sign with. Nothing is signed."""
    return site.check_draft(name, check)


@of_custodians.post("/studies", summary="Sign a draft")
def propose_study(site: Site, consent: schemas.SignedDraft) -> schemas.Outcome:
    """For custodians. It proposes the study, and approves it with the draft's data set."""
    return site.propose(consent)


@of_custodians.post("/studies/{name}/check", summary="Check a data set against a study")
def check_study(site: Site, name: Name, check: schemas.DataCheck) -> schemas.Checked:
    """For custodians: the five lines, the site's counts, and the hash to sign with. Nothing is signed."""
    return site.check(name, check)


@of_custodians.post("/studies/{name}/approval", summary="Approve a study")
def approve_study(site: Site, name: Name, approval: schemas.Approval) -> schemas.Outcome:
    """For custodians. Again before the start, it takes corrected rows. A study that runs code is refused."""
    return site.approve(name, approval)


@of_custodians.post("/studies/{name}/decline", summary="Decline or leave a study")
def decline_study(site: Site, name: Name, refusal: schemas.Refusal) -> schemas.Outcome:
    """For custodians. What the site has sent stays in the study's results."""
    own = site.site.studies[name].status.own
    expose = own.member if own and refusal.expose else None
    return site.act(name, "decline", refusal, lambda study: study.decline(refusal.reason, expose=expose))


@of_custodians.post("/studies/{name}/start", summary="Start a study now")
def start_study(site: Site, name: Name) -> schemas.Outcome:
    """For custodians. It starts with those who have approved."""
    return site.act(name, "start", None, lambda study: study.start())


@of_custodians.post("/studies/{name}/invitations", summary="Invite further members")
def invite_to_study(site: Site, name: Name, guests: schemas.Members) -> schemas.Outcome:
    """For custodians. They take part if every approver has invited them."""
    return site.act(name, "invite", guests, lambda study: study.invite(*guests.members))


@of_custodians.post("/studies/{name}/removals", summary="Vote to go on without members")
def remove_from_study(site: Site, name: Name, lost: schemas.Members) -> schemas.Outcome:
    """For custodians: the way out while a study's first sum waits for a member."""
    return site.act(name, "remove", lost, lambda study: [*map(study.remove, lost.members)])


@of_custodians.post("/studies/{name}/close", summary="Vote to close a study")
def close_study(site: Site, name: Name, closure: schemas.Closure) -> schemas.Outcome:
    """For custodians. A proposer withdraws its proposal so; nothing is erased."""
    wait = site.site.studies[name].status.wait
    is_overdue = wait is not None and wait.until <= time.time()
    action = "close alone" if is_overdue else "close"  # after a vote in vain, it is no repetition
    return site.act(name, action, closure, lambda study: study.close(closure.reason))


@of_custodians.get("/record", summary="Who signed or downloaded what")
def get_record(site: Site, desk: DeskOf, asked: PageAsked, head: KeptHead = "") -> schemas.SiteRecord:
    """For custodians: the site's record, newest first, and whether it is intact."""
    integrity = RecordIntegrity(**check_record(site.home, head or None).document())
    page = cut_list(None, desk.cursors, asked, [*enumerate(entries(site.home))][::-1], lambda one: (-one[0],))
    items = []
    for place, entry in page.items:
        keys = entry.keys() & schemas.RecordEntry.model_fields.keys() - {"time", "line"}
        # A line that somebody has edited may hold anything, and must still be shown.
        texts = {key: str(entry[key]).encode(errors="replace").decode() for key in keys}
        items.append(schemas.RecordEntry(time=entry["time"], line=place + 1, **texts))
    return schemas.SiteRecord(items=items, integrity=integrity, next_cursor=page.next_cursor, next=page.next)


def data_sets(site: SiteDesk) -> list[schemas.DataSetItem]:
    """Return the site's data sets, by name."""
    return [schemas.DataSetItem(**_about(site, name)) for name in sorted(site.site.datasets)]


def _about(site: SiteDesk, name: str) -> dict[str, Any]:
    declared = site.data(name).declared
    return {"name": name, "kind": declared.kind, "description": declared.description}
