"""A custodian withdraws a patient from the site's studies. The id is only in bodies, so no log has it."""

from __future__ import annotations

from fastapi import APIRouter, Request
from fastapi.responses import HTMLResponse, Response

from ledgerfed.errors import NotFoundError
from ledgerfed.store.site_record import acting
from ledgerfed_api.access import person_of
from ledgerfed_api.pages.rendering import PageRoute
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.site import Site, require_role, router_for
from ledgerfed_api.routes.site_pages import site_page
from ledgerfed_api.site.withdrawal_schemas import NewWithdrawal, PatientWithdrawal, WithdrawalInStudy

router = router_for(Role.CUSTODIAN)
pages = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)


@router.post("/withdrawals", summary="Withdraw a patient from all studies")
def withdraw_patient(request: Request, site: Site, given: NewWithdrawal) -> PatientWithdrawal:
    """For custodians. It does what `ledgerfed withdraw ID --wait 0` does; sent again, it gives the state."""
    from ledgerfed.node.runtime.storage.withdrawal_record import read_record
    from ledgerfed.sdk.drafts import FieldError
    from ledgerfed.tasks.withdrawal import State, units_of

    if given.only_state and not read_record(site.site.directory).has(*units_of([given.id])):
        return PatientWithdrawal(is_withdrawn=False, studies=[], is_complete=False)
    try:
        with acting(person=person_of(request).in_record):
            outcome = site.site.withdraw(given.id, wait=0)
    except NotFoundError as error:
        raise FieldError(site.for_people(str(error)), "id") from error
    studies = []
    for answer in outcome.studies:
        remains, notes = [*answer.remains], list[str]()
        if answer.withdrawal is not None:
            remains += answer.withdrawal.remains
            notes += answer.withdrawal.notes
        studies.append(
            WithdrawalInStudy(
                study=answer.study,
                reach=answer.reach.value,
                is_waiting=answer.withdrawal is not None and answer.withdrawal.state is State.WAITING,
                why=site.for_people(answer.why),
                remains=[*map(site.for_people, remains)],
                notes=[*map(site.for_people, notes)],
            )
        )
    return PatientWithdrawal(studies=studies, is_complete=not outcome.missed)


@pages.get("/withdraw", summary="Page: withdraw a patient")
def show_withdrawal(request: Request) -> Response:
    """For custodians: a form that takes a patient's id, and then says what became of it in each study."""
    require_role(request, Role.CUSTODIAN)
    return site_page(request, "withdraw.html", {"is_still": True})
