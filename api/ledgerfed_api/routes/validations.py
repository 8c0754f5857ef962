"""A custodian proposes to validate a risk study's model; that takes no path, so needs no `site.toml`."""

from __future__ import annotations

from fastapi import APIRouter, Request

from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.pages.answering import require_member
from ledgerfed_api.rate_limit import MOST_BYTES
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.site import Name, Site, require_role
from ledgerfed_api.site import site_schemas as schemas


def _require_custodian(request: Request) -> None:
    if request.app.state.setup is None:
        require_member(request)
    else:
        require_role(request, Role.CUSTODIAN)


class _OfCustodian(GuardedRoute):
    most_bytes, remedy, admit = MOST_BYTES, "send a shorter mapping", _require_custodian


router = APIRouter(prefix="/v1/studies/{name}/validation", tags=["site"], route_class=_OfCustodian)


@router.post("/check", summary="Check a risk model's validation")
def check_validation(site: Site, name: Name, plan: schemas.ValidationPlan) -> schemas.Checked:
    """For custodians: the five lines, the site's counts, and the hash to sign with. Nothing is signed."""
    return site.check_validation(name, plan)


@router.post("", summary="Propose a risk model's validation")
def propose_validation(site: Site, name: Name, plan: schemas.SignedValidation) -> schemas.Outcome:
    """For custodians. It proposes a statistics study that holds the model, and approves it for this site."""
    return site.validate(name, plan)
