"""Who has sent a request, and what follows from that; `access.person_of` finds it out.

The table of `rights` decides, whatever the credential. Three rules keep a person's rights from being lent:
- a browser sends its cookie or password whatever page asks. A request that names another site as its origin
  gets nothing that is the member's own, and neither drafts nor signs;
- a service's key gives predictions to a program, which sends it as a bearer token, and never to a browser;
- the node's own account is a custodian, unless it sends a key: then it gets what that key gets. It signs only
  where the directory allows that, since a forwarder of that account, or of root, lends it to every caller.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

from ledgerfed_api.readers import ReaderScope, Role
from ledgerfed_api.rights import RIGHTS, Content, Holder


class Credential(Enum):
    """What shows who somebody is: the account of the connection, a key in one of two forms, or a cookie."""

    ACCOUNT = auto()
    BEARER = auto()
    PASSWORD = auto()
    SESSION = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class Person:
    """The sender of one request; the defaults are a stranger's.

    Attributes:
        is_at_site: the node has a `site.toml`.
        is_intended: no other site's page can have caused the request.
        needs_key_to_sign: it is that account without a key, where the directory asks for one.
        subject: what the site's provider calls the person.
    """

    name: str | None = None
    role: Role | None = None
    credential: Credential | None = None
    scope: ReaderScope | None = None
    is_at_site: bool = False
    is_intended: bool = True
    needs_key_to_sign: bool = False
    subject: str = ""

    @property
    def in_record(self) -> str:
        """How the site's record names the person: with its `subject` at a provider, as names repeat."""
        return f"{self.name or 'a stranger'} ({self.subject})".removesuffix(" ()")

    @property
    def columns(self) -> set[Holder]:
        """The columns of the table of rights that apply to the person; a stranger has none."""
        if self.role is None or self.scope is None:
            return set()
        columns = {Holder(self.role)}
        if self.role is Role.READER and self.scope.is_service:
            columns.add(Holder.SERVICE)
        if self.role is Role.READER and self.scope.is_exact:
            columns.add(Holder.EXACT)
        return columns

    def may(self, content: Content) -> bool:
        """Return whether the person gets a kind of content, of the studies that it `reads`."""
        right, columns = RIGHTS[content], self.columns
        if not right.is_public and not self.is_intended:
            return False
        if right.is_own and self.credential is not Credential.BEARER:
            columns.discard(Holder.SERVICE)
        holders = (*right.holders, *right.at_site) if self.is_at_site else right.holders
        return not columns.isdisjoint(holders)

    @property
    def may_sign(self) -> bool:
        """Whether the person checks data, signs and releases for the site."""
        return self.may(Content.SIGNING) and not self.needs_key_to_sign

    @property
    def may_draft(self) -> bool:
        """Whether the person sees the data sets' columns, and drafts studies."""
        return self.may(Content.DRAFTS)

    @property
    def sees_own(self) -> bool:
        """Whether pages show the member's forecasts, risks and curves, and errors quote its files."""
        return self.may(Content.OWN)

    @property
    def is_member(self) -> bool:
        """Whether nothing is held back: no study's name, and no result from the member's own data."""
        return self.sees_own and self.role is Role.CUSTODIAN

    def reads(self, directory: Path) -> bool:
        """Return whether a node's directory, or a study's folder, is in the person's scope."""
        return self.scope is not None and self.scope.covers(directory)

    def reads_predictions(self, directory: Path) -> bool:
        """Return whether REST gives the member's forecasts, risks and metrics of that directory."""
        return self.reads(directory) and self.may(Content.PREDICTIONS)
