"""A custodian lets a waiting study go on: with fewer members, or under changed terms."""

from __future__ import annotations

from pydantic import BaseModel, Field

from ledgerfed_api.readers import Role
from ledgerfed_api.routes.site import Name, Site, router_for
from ledgerfed_api.site.site_schemas import Names, Outcome, strict_like

router = router_for(Role.CUSTODIAN)


class Continuation(BaseModel):
    """A site's consent that a study goes on with fewer members."""

    model_config = strict_like(without=["west"])
    without: Names = Field(description="All whom it leaves out; other names are refused")
    expose: Names = Field([], description="Members whose figures a difference from an earlier study may show")


class AcceptedTerms(BaseModel):
    """A change that discloses more than the site has accepted."""

    model_config = strict_like(change="5c1d0e9a7b3f2468")
    change: str = Field(max_length=200, description="Its id, which the study's concerns name")


@router.post("/studies/{name}/continuation", summary="Go on with fewer members")
def continue_study(site: Site, name: Name, consent: Continuation) -> Outcome:
    """For custodians. Once all who remain have sent it, the study starts, or makes its first sum."""
    has_started = site.site.studies[name].status.contract is not None
    action = "go on after the start" if has_started else "go on"  # the one does not repeat the other
    return site.act(name, action, consent, lambda study: study.go_on(*consent.without, expose=consent.expose))


@router.post("/studies/{name}/terms", summary="Accept a study's changed terms")
def accept_terms(site: Site, name: Name, terms: AcceptedTerms) -> Outcome:
    """For custodians. The site's node then sends under them."""
    return site.act(name, "accept terms", terms, lambda study: study.accept_terms(terms.change))
