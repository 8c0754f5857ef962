"""The table of rights: who gets which kind of content.

`route_contents` says what each route gives, `guard` refuses by this table, and `downloads` records by it.
`scripts/reference_page.py` prints it as docs/interfaces/rights.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, StrEnum
from typing import Final

from ledgerfed.display.wording import Wording, compose, join


class Holder(StrEnum):
    """A column of the table: a role, or what a reader's key was issued for besides."""

    READER = "reader"
    RESEARCHER = "researcher"
    SERVICE = "--service"
    EXACT = "--exact"
    CUSTODIAN = "custodian"


class Content(Enum):
    """A row of the table, in the words of the manual and of refusals."""

    OPEN = "health, metrics and the sign-in"
    STUDIES = "studies, with their proposals and answers"
    PROGRESS = "rounds, members, verdicts and proofs"
    RESULTS = "released results, and the tables of the audit trail"
    MODELS = "a model's odds ratios, validation and design"
    REPORTS = "audit reports"
    UPDATES = "bundles, evidence and whole models"
    EXACT = "exact statistics, with their bundles, evidence and models"
    PREDICTIONS = "the member's risks, forecasts and client's metrics"
    OWN = "pages and tables from the member's own rows"
    DRAFTS = "drafts, and what the data sets' codebooks list"
    SIGNING = "checks of data, signatures, releases, withdrawals and the record"


@dataclass(frozen=True, slots=True)
class Right:
    """Who gets a kind of content, and what follows when somebody does.

    Attributes:
        holders: who gets it, for the studies of their scope.
        at_site: who also gets it where the node has a `site.toml`.
        is_public: a directory that is not private gives it to everybody.
        is_own: it is made for the member, so a service's key gets it only as a bearer token.
        is_recorded: the site's record says who got it.
        shows_patients: single patients can be read or worked out from it, so no cache may keep it.
    """

    holders: tuple[Holder, ...]
    at_site: tuple[Holder, ...] = ()
    is_public: bool = False
    is_own: bool = False
    is_recorded: bool = False
    shows_patients: bool = False


_ALL: Final = tuple(Holder)
RIGHTS: Final[Mapping[Content, Right]] = {
    Content.OPEN: Right(_ALL, is_public=True),
    Content.STUDIES: Right(_ALL, is_public=True),
    Content.PROGRESS: Right(_ALL, is_public=True),
    Content.RESULTS: Right(_ALL, is_public=True, is_recorded=True),
    Content.MODELS: Right(_ALL, is_public=True, is_recorded=True),
    Content.REPORTS: Right((Holder.CUSTODIAN,), at_site=_ALL, is_own=True, is_recorded=True),
    Content.UPDATES: Right(
        (Holder.SERVICE, Holder.EXACT, Holder.CUSTODIAN),
        is_public=True,
        is_recorded=True,
        shows_patients=True,
    ),
    Content.EXACT: Right(
        (Holder.EXACT, Holder.CUSTODIAN), is_public=True, is_recorded=True, shows_patients=True
    ),
    Content.PREDICTIONS: Right(
        (Holder.SERVICE, Holder.CUSTODIAN), is_own=True, is_recorded=True, shows_patients=True
    ),
    Content.OWN: Right((Holder.CUSTODIAN,), is_own=True, is_recorded=True, shows_patients=True),
    Content.DRAFTS: Right((Holder.RESEARCHER, Holder.CUSTODIAN)),
    Content.SIGNING: Right((Holder.CUSTODIAN,)),
}
EXACT_IN_STATISTICS: Final = (Content.MODELS, Content.UPDATES)
"""The model of a statistics study holds its exact totals, so there these count as `Content.EXACT`."""


def who_gets(content: Content) -> str:
    """Return whom a kind of content is for, as a refusal says it."""
    holders = (
        Wording(f"a key from `ledgerfed key reader NAME {holder}`")
        if holder in (Holder.SERVICE, Holder.EXACT)
        else f"the role {holder}"
        for holder in RIGHTS[content].holders
    )
    return compose("for {}, you need {}; ask your site's IT", content.value, join(" or ", holders))
