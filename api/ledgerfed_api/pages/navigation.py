"""What stands above a page: the site's name and links, and a study's three tabs with their pages."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from fastapi import Request

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.storage.directory import KEY
from ledgerfed.node.runtime.studies.proposals.roles import own_address
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import consortium_home, is_study
from ledgerfed_api.access import may_read, person_of
from ledgerfed_api.demo_federations import TOP

PageValues = Mapping[str, Any]
"""What a template gets: the values of `frame_of`, and those that `rendered` adds."""


class Tab(StrEnum):
    """The parts of a study's pages."""

    PROGRESS = "progress"
    RESULTS = "results"
    AUDIT = "audit"


_OF_RESULTS: Final = ("/results", "/model", "/risks", "/forecasts")
_OF_CONSORTIUM: Final = {"/peers": "Peers", "/trail": "Audit trail"}
_PARENTS: Final = {"/drafts": "/", "/propose": "/", "/studies": "/", "/withdraw": "/data"}
"""By the beginning of a path, the link of the site's row that leads to it."""


@dataclass(frozen=True, slots=True)
class Link:
    """A link in a row; it `is_current` if it leads to the page that is shown, or to its part."""

    target: str
    label: str
    is_current: bool = False


@dataclass(frozen=True, slots=True)
class SiteNames:
    """This `member` and its `consortium`; each is empty if it is unknown. A bare one has no rounds."""

    member: str = ""
    consortium: str = ""
    is_bare: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Navigation:
    """The rows above a page.

    Attributes:
        site: the names, as far as the reader may know them.
        links: the site's row.
        tab: the current one of a study's `tabs`; None on a page of no study.
        pages: those of that tab, or of the consortium; empty if there is only one.
    """

    site: SiteNames
    links: list[Link]
    tab: Tab | None
    tabs: list[Link]
    pages: list[Link]


def navigation_of(request: Request, page: PageValues) -> Navigation:
    """Return the rows above a page; they lead only to what the request may read."""
    site, tab = _readable_names(request), _tab_of(page)
    if tab is not None:
        tabs, pages = _tabs(page, tab), _pages_of(page, tab)
    elif page["consortium"] and page["path"] in _OF_CONSORTIUM:
        tabs, pages = [], _links(page, _OF_CONSORTIUM)
    else:
        tabs, pages = [], []
    return Navigation(
        site=site,
        links=_site_links(request, page, site, is_of_study=tab is not None),
        tab=tab,
        tabs=tabs,
        pages=pages if len(pages) > 1 else [],
    )


def site_names(directory: Path) -> SiteNames:
    """Return the names of the node to which a directory belongs."""
    home = consortium_home(directory)
    with suppress(LedgerFedError):  # the page that explains a damaged file has a header too
        file = read_federation_file(home / FOUNDED)
        members = dict(zip(file.addresses, file.names, strict=True))
        member = members.get(own_address(home), "") if (home / KEY).exists() else ""
        return SiteNames(member, file.config.name, is_bare=file.config.task_name == CONSORTIUM)
    return SiteNames()


def _readable_names(request: Request) -> SiteNames:
    """Return the site's names. The consortium's may be that of a study, so a key for others lacks it."""
    directory = request.app.state.desk.settings.workspace
    if may_read(request, consortium_home(directory)):
        return site_names(directory)
    if person_of(request).scope is None:
        return SiteNames()
    return SiteNames(member=site_names(directory).member)


def _site_links(request: Request, page: PageValues, site: SiteNames, *, is_of_study: bool) -> list[Link]:
    if page["demo"]:
        federations = page["demo"]["labels"].items()
        return [
            Link(f"{base}/overview" if base else "/", name, base == page["base"])
            for base, name in federations
        ]
    person, labels = person_of(request), {}
    if page["listed"] or page["has_people"]:
        labels["/"] = "Studies"
    if page["has_people"] and person.may_draft:
        labels["/data"] = "Data sets"
    if page["has_people"] and person.may_sign:
        labels |= {"/outputs": "Outputs", "/record": "Record"}
    is_served_alone = is_study(request.app.state.desk.settings.workspace) and TOP not in request.scope
    if site.is_bare and not is_served_alone:
        labels["/peers"] = "Members"
    section = _section(page["path"])
    if is_of_study:
        section = "/"
    elif section in _OF_CONSORTIUM:
        section = "/peers"
    current = _PARENTS.get(section, section)
    return [Link(page["top"] + path, label, path == current) for path, label in labels.items()]


def _tab_of(page: PageValues) -> Tab | None:
    if "tab" in page:
        return Tab(page["tab"])
    if page["consortium"] or not (page["contract"] and page["reads_all_pages"]):
        return None
    section = _section(page["path"])
    if section in _OF_RESULTS:
        return Tab.RESULTS
    return Tab.PROGRESS if section in ("/", "/overview") else Tab.AUDIT


def _tabs(page: PageValues, current: Tab) -> list[Link]:
    progress = page["study_page"] or page["overview"]
    if page["reads_all_pages"]:
        results, audit = f"{page['base']}/results", f"{page['base']}/trail"
    else:  # it has no rounds here
        results, audit = f"{progress}?tab={Tab.RESULTS}", f"{progress}?tab={Tab.AUDIT}"
    targets = {Tab.PROGRESS: progress, Tab.RESULTS: results, Tab.AUDIT: audit}
    return [Link(target, tab.capitalize(), tab is current) for tab, target in targets.items()]


def _pages_of(page: PageValues, tab: Tab) -> list[Link]:
    if tab is Tab.PROGRESS or not page["reads_all_pages"]:
        return []
    if tab is Tab.RESULTS:
        pages = [
            ("/results", "Tables", True),
            ("/model", "Model", page["risk_of"] or page["trains"]),
            ("/risks", "My risk list", page["own"] and page["risk_of"]),
            ("/forecasts", "My forecasts", page["own"] and page["forecasts"]),
            ("/history#curves", "My learning curves", page["at_home"] and page["trains"]),
        ]
    else:
        pages = [
            ("/trail", "Trail", True),
            ("/rounds", "Rounds", True),
            ("/history", "History", True),
            ("/sums", "Sums", page["hidden"]),
            ("/peers", "Peers", True),
            ("/search", "Search", True),
        ]
    return _links(page, {path: label for path, label, is_there in pages if is_there})


def _links(page: PageValues, labels: Mapping[str, str]) -> list[Link]:
    section = _section(page["path"])
    return [Link(page["base"] + path, label, path == section) for path, label in labels.items()]


def _section(path: str) -> str:
    """Return the first part of a path: /rounds for /rounds/7."""
    return "/" + path.removeprefix("/").partition("/")[0]
