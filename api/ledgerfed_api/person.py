"""Who has sent a request, and what follows from that; `access.person_of` finds it out.

Rules:
- a reader gets the studies of its scope. The member's forecasts, risks and metrics go to its programs, which
  send the key themselves, and not to its browser, which sends a password whatever page asks;
- a researcher also sees the columns of the site's data sets, and drafts studies;
- a custodian also sees the member's own pages, and signs;
- the node's own account sees what a custodian sees. It signs only where the directory allows that, since
  a forwarder of that account, or of root, lends it to every caller.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

from ledgerfed_api.readers import ReaderScope, Role


class Credential(Enum):
    """What shows who somebody is: the account of the connection, a key in one of two forms, or a cookie."""

    ACCOUNT = auto()
    BEARER = auto()
    PASSWORD = auto()
    SESSION = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class Person:
    """The sender of one request; the defaults are a stranger's.

    `sees_own`: the member's pages of forecasts, risks and curves, reports, and errors that quote its files.
    """

    name: str | None = None
    role: Role | None = None
    credential: Credential | None = None
    scope: ReaderScope | None = None
    sees_own: bool = False
    may_sign: bool = False
    may_draft: bool = False
    subject: str = ""

    @property
    def in_record(self) -> str:
        """How the site's record names the person: with its `subject` at a provider, as names repeat."""
        return f"{self.name or 'a stranger'} ({self.subject})".removesuffix(" ()")

    @property
    def reads_released(self) -> bool:
        """Whether statistics are read only as they are released."""
        return self.scope is not None and not self.scope.is_exact

    @property
    def is_member(self) -> bool:
        """Whether nothing is held back: no study's name, and no result from the member's own data."""
        return self.sees_own and self.role is Role.CUSTODIAN

    def reads(self, directory: Path) -> bool:
        """Return whether a node's directory, or a study's folder, is in the person's scope."""
        return self.scope is not None and self.scope.covers(directory)

    def reads_predictions(self, directory: Path) -> bool:
        """Return whether REST gives the member's forecasts, risks and metrics of that directory."""
        return self.reads(directory) and (self.sees_own or self.credential is Credential.BEARER)
