"""Finds the `Person` of a request, and refuses what that person may not see.

The first of these that is valid says who asks: a bearer key, a session's cookie, a key as the browser's
password, the account of the connection. A browser sends the last three whatever page asks, so they open the
member's own pages and sign only if the request names no other site as its origin. A site with a
`site.toml` names its people, so there no account counts. Neither does one that the system does not name.
"""

from __future__ import annotations

import time
from base64 import b64decode
from contextlib import suppress
from hashlib import sha256
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from fastapi import Request
from starlette.types import Scope

from ledgerfed.display.wording import plain_of
from ledgerfed.errors import NotFoundError
from ledgerfed.node.runtime.storage.directory import KEY
from ledgerfed.node.runtime.storage.showcase import SHOWCASE
from ledgerfed.store.keyless_signing import is_signing_keyless
from ledgerfed.store.privacy import is_private
from ledgerfed.store.site_setup import has_setup
from ledgerfed.store.study_folders import is_study
from ledgerfed_api.accounts import accounts_behind, are_own
from ledgerfed_api.person import Credential, Person
from ledgerfed_api.problems import ForbiddenError, OutOfScopeError
from ledgerfed_api.readers import KeyHolder, holder_of
from ledgerfed_api.rights import RIGHTS, Content, Holder, who_gets
from ledgerfed_api.site.sign_ins import OPERATOR, session_holder

STUDY_PREFIX: Final = "/studies/"
OUT_OF_SCOPE: Final = "this key is for other studies; /v1/studies lists them, with their links"
_PERSON: Final = "ledgerfed.person"
_LOCAL_NAMES = ("localhost", "127.0.0.1", "[::1]")
_FROM_ELSEWHERE = frozenset({"forwarded", "x-forwarded-for", "x-real-ip", "via"})
"""What proxies add to a request."""


def person_of(request: Request) -> Person:
    """Return who asks, which is found out once; StoreError: the keys or sign-ins cannot be read."""
    if _PERSON not in request.scope:
        request.scope[_PERSON] = _identify(request, request.app.state.desk.settings.workspace)
    person: Person = request.scope[_PERSON]
    return person


def require_right(request: Request, content: Content) -> None:
    """Raise unless the person gets a kind of content.

    Raises:
        ForbiddenError: the role does not. OutOfScopeError: the same, of exact statistics.
        NotFoundError: the same for strangers and services, whose programs have always been told that.
    """
    person, right = person_of(request), RIGHTS[content]
    if person.may(content):
        return
    if content is Content.EXACT:
        raise OutOfScopeError(
            f"released statistics are under /results; {who_gets(content)}",
            plain="this page has exact figures, which only a custodian gets; the study's results are for all",
        )
    if right.is_own and (person.scope is None or Holder.SERVICE in person.columns or not person.is_intended):
        programs = ", and to programs with a key (ledgerfed key reader NAME --service)"
        raise NotFoundError(
            f"{content.value} are shown only on the machine of the member's node to its account, to whoever "
            f"has signed in (ledgerfed key link){programs if Holder.SERVICE in right.holders else ''}"
        )
    if not person.is_intended and not right.is_public:
        require_own_page(request)
    if not person.is_at_site and not right.is_public and content is not Content.PREDICTIONS:
        raise NotFoundError(
            f"this node has no site.toml, so only the member gets {content.value}; sign in with the link of "
            "`ledgerfed key link`"
        )
    raise ForbiddenError(who_gets(content), plain=plain_of(who_gets(content)))


def require_own_page(request: Request) -> None:
    """Raise NotFoundError unless a request names this server as its origin, as its pages' scripts do."""
    if "origin" not in request.headers or _is_cross_origin(request):
        origin, host = request.headers.get("origin", ""), request.headers.get("host", "")
        raise NotFoundError(
            f"only this server's own page sends that, but the origin {origin!r:.200} is not that of the host "
            f"{host!r:.200}; a proxy must pass the Host header on, with its port"
        )


def may_read(request: Request, directory: Path) -> bool:
    """Return whether a request may see what derives from the members' updates."""
    return not is_guarded(directory) or person_of(request).reads(directory)


def may_get_report(request: Request) -> bool:
    """Return whether a request gets audit reports: the member's does, and that of any of a site's people."""
    return person_of(request).may(Content.REPORTS)


def is_guarded(directory: Path) -> bool:
    """Return whether a directory is closed to strangers; a study's folder always is."""
    return is_private(directory) or is_study(directory) or has_setup(directory)


def is_demo(directory: Path) -> bool:
    """Return whether a directory is one of the demo's workspaces, whose data are public or generated."""
    return (directory / SHOWCASE).exists() and not (directory / KEY).exists() and not is_guarded(directory)


def cookie_name(request: Request) -> str:
    """Return the name of the session's cookie; a browser has one set of cookies for all ports of a host."""
    setup = request.app.state.setup
    return (
        "ledgerfed-"
        + sha256((setup.url if setup else request.headers.get("host", "")).encode()).hexdigest()[:12]
    )


def base_of(scope: Scope) -> str:
    """Return what all paths of the application that has a request begin with: /studies/NAME, or nothing."""
    return str(scope.get("root_path", ""))


def route_path(scope: Scope) -> str:
    """Return the path of a request without that beginning."""
    return str(scope["path"]).removeprefix(base_of(scope))


def study_below(path: str) -> str | None:
    """Return the NAME of a path below /studies/NAME/; that path itself is a page of the consortium's."""
    name, _, rest = path.removeprefix(STUDY_PREFIX).partition("/")
    return name if path.startswith(STUDY_PREFIX) and rest else None


def host_of(request: Request) -> str:
    """Return the name by which a request calls this server, in lower case and without the port."""
    host = request.headers.get("host", "").lower()
    name, colon, port = host.rpartition(":")
    return name if colon and port.isdecimal() else host


def is_known_host(host: str, named: str) -> bool:
    """Return whether a host is among the `named` ones, or one that no other site can have: an IP address."""
    if host == "localhost" or host in (name.strip().lower() for name in named.split(",") if name.strip()):
        return True
    try:
        ip_address(host.removeprefix("[").removesuffix("]"))
    except ValueError:
        return False
    return True


def _is_at_home(request: Request, directory: Path) -> bool:
    """Whether the node's account or root asks: on this machine, by no proxy, by no other site or name."""
    own_site = f"http://{request.headers.get('host')}"
    if not _FROM_ELSEWHERE.isdisjoint(request.headers) or request.headers.get("origin", own_site) != own_site:
        return False
    client, server = request.client, request.scope.get("server")
    try:
        if client is None or not ip_address(client.host).is_loopback or host_of(request) not in _LOCAL_NAMES:
            return False
    except ValueError:  # a test client, or a socket without an address
        return False
    accounts = [] if server is None else accounts_behind(client.port, server[1])
    if not accounts:
        return is_demo(directory)  # it has no secret, and shows its member's pages on every system
    return are_own(accounts)


def _identify(request: Request, directory: Path) -> Person:
    credential, holder = _secret_holder(request, directory)
    is_at_site = has_setup(directory)
    is_intended, may_sign = True, True
    if holder is not None:
        is_intended = credential is Credential.BEARER or not _is_cross_origin(request)
    elif not is_at_site and _is_at_home(request, directory):
        credential, holder = Credential.ACCOUNT, OPERATOR
        has_wrong_key = "authorization" in request.headers
        may_sign = is_signing_keyless(directory) and not has_wrong_key
    else:
        return Person()
    return Person(
        name=holder.name,
        role=holder.role,
        credential=credential,
        scope=holder.scope,
        is_at_site=is_at_site,
        is_intended=is_intended,
        needs_key_to_sign=not may_sign,
        subject=holder.identity if "#" in holder.identity else "",
    )


def _secret_holder(request: Request, directory: Path) -> tuple[Credential | None, KeyHolder | None]:
    """Return the kind of a request's secret, and whose it is."""
    kind, _, key = request.headers.get("authorization", "").partition(" ")
    if kind.lower() == "bearer" and (holder := holder_of(directory, key.strip())):
        return Credential.BEARER, holder
    session = request.cookies.get(cookie_name(request))
    if (
        session
        and not _is_cross_origin(request)
        and (holder := session_holder(directory, session, time.time()))
    ):
        return Credential.SESSION, holder
    if kind.lower() == "basic" and (password := _password_in(key)):
        return Credential.PASSWORD, holder_of(directory, password)
    return None, None


def _password_in(basic: str) -> str:
    with suppress(ValueError):
        return b64decode(basic).decode().partition(":")[2].strip()
    return ""


def _is_cross_origin(request: Request) -> bool:
    host, setup = request.headers.get("host"), request.app.state.setup
    own = (f"http://{host}", f"https://{host}") if setup is None else (setup.origin,)
    return request.headers.get("origin") not in (None, *own)


def gets_whole_models(request: Request, directory: Path) -> bool:
    """Return whether a request may have a directory's models with all that they hold of patients' rows."""
    return person_of(request).may(Content.UPDATES) or not is_guarded(directory)
