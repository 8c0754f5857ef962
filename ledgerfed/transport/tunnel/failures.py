"""Why a one port could not be reached, in one line with the remedy.

A line names hosts and ports only: the proxy's URL may hold a password, and its error pages are not quoted.
"""

from __future__ import annotations

import re
import socket
import ssl
from dataclasses import dataclass
from enum import StrEnum
from errno import ECONNREFUSED
from http import HTTPStatus
from typing import Final

from websockets.exceptions import (
    ConnectionClosed,
    InvalidProxyMessage,
    InvalidProxyStatus,
    InvalidStatus,
    ProxyError,
)

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.tunnel.address import JOIN_ENDPOINT
from ledgerfed.transport.tunnel.admission import Refusal


class Cause(StrEnum):
    """The kinds of failure."""

    NAME_NOT_FOUND = "name-not-found"
    REFUSED = "refused"
    NO_ANSWER = "no-answer"
    PROXY_UNREACHABLE = "proxy-unreachable"
    PROXY_PASSWORD = "proxy-password"
    PROXY_LOGIN = "proxy-login"
    PROXY_FORBIDS = "proxy-forbids"
    PROXY_CANNOT_CONNECT = "proxy-cannot-connect"
    NO_WEBSOCKETS = "no-websockets"
    UNTRUSTED = "untrusted-authority"
    BAD_CERTIFICATE = "bad-certificate"
    SELF_SIGNED = "self-signed"
    WRONG_PIN = "wrong-pin"
    OTHER_SERVER = "other-server"
    CUT = "cut"
    NOT_OFFERED = "not-offered"
    TOO_MANY = "too-many"
    NO_KEY = "no-key"
    NOT_A_MEMBER = "not-a-member"
    NOT_INVITED = "not-invited"


_LINES: Final = {
    Cause.NAME_NOT_FOUND: "the host name of {place} is not found; check its spelling, or set https_proxy if "
    "this machine reaches others only through a proxy",
    Cause.REFUSED: "{place} refuses the connection; its node must run, and its firewall must let this port "
    "through",
    Cause.NO_ANSWER: "{place} does not answer{through}; check that its machine runs and that no firewall "
    "drops the connection, and https_proxy if this machine must use a proxy",
    Cause.PROXY_UNREACHABLE: "the proxy {proxy} cannot be reached; correct https_proxy, or name the host of "
    "{place} in no_proxy",
    Cause.PROXY_PASSWORD: "the proxy {proxy} wants a user and password, or other ones (407); write them "
    "into https_proxy as USER:PASSWORD@HOST:PORT. Only Basic authentication works",
    Cause.PROXY_LOGIN: "the proxy {proxy} wants a login on a web page ({detail}); ask who runs it to let "
    "this machine reach {place} without one, or with a user and password in https_proxy",
    Cause.PROXY_FORBIDS: "the connection to {place} is forbidden{through} (403); ask who runs the proxy to "
    "allow that host and port",
    Cause.PROXY_CANNOT_CONNECT: "{place} cannot be reached{through} ({detail}); its node must run, and the "
    "proxy must find its name and get through its firewall",
    Cause.NO_WEBSOCKETS: "WebSockets to {place} are not passed on{through} ({detail}); ask who runs the "
    "proxy to allow them: squid needs `http_upgrade_request_protocols websocket allow all`",
    Cause.UNTRUSTED: "the certificate shown for {place} is issued by {detail}, which this machine does not "
    "trust; if that is your company's or the consortium's authority, give its certificate with "
    "`--outer-ca FILE`",
    Cause.BAD_CERTIFICATE: "the certificate shown for {place} is not valid ({detail}); who runs that node "
    "must give it a current one for this host name",
    Cause.SELF_SIGNED: "a proxy opens the TLS to {place}, and does not accept that node's certificate, which "
    "is self-signed or of an authority unknown to it; the node needs a `certificate` that the proxy trusts, "
    "or the proxy must leave this host's TLS closed",
    Cause.WRONG_PIN: "the node at {place} has another key than the pinned one; check the address, or ask the "
    "member who runs it for its address or invitation again",
    Cause.OTHER_SERVER: "what answers at {place} is no one port of ledgerfed ({detail}); check the address, "
    "and that a server before it passes WebSockets on",
    Cause.CUT: "the connection to {place} was ended before it was set up{through}; the node may be stopping "
    "or at its limit of connections, or a firewall ends it",
    Cause.NOT_OFFERED: "the node at {place} offers no {service} now; it may be starting, or waiting for the "
    "other members",
    Cause.TOO_MANY: "the node at {place} has as many connections as it allows; end commands of this member "
    "that are not needed",
    Cause.NO_KEY: "the {service} at {place} is for members only, and this command has no member's key; name "
    "a member's directory with --dir",
    Cause.NOT_A_MEMBER: "{place} refuses this key: it is not a member's there; a removed member has no "
    "access, and a new one has it once that node, or the relay's copy of founded.json, lists it",
    Cause.NOT_INVITED: "there is no such invitation at {place} any more; ask a member to invite the same "
    "name again, and join in the same directory",
}
_REFUSALS: Final[dict[int, Cause]] = {
    Refusal.MALFORMED: Cause.OTHER_SERVER,
    Refusal.NOT_OFFERED: Cause.NOT_OFFERED,
    Refusal.OTHER_KEY: Cause.WRONG_PIN,
    Refusal.TOO_MANY: Cause.TOO_MANY,
}
_BARE_STATUS: Final = re.compile(r"status line: HTTP/1\.[01] ([345]\d\d)$")
"""How websockets refuses an answer without a reason phrase."""
_UNKNOWN_ISSUER: Final = (2, 18, 19, 20, 21)
"""OpenSSL's codes for a chain of certificates that ends at no trusted one."""


class DialError(LedgerFedError):
    """A one port could not be reached, or has not admitted the caller."""

    code = "dial"
    exit_code = 6

    def __init__(self, message: str, cause: Cause = Cause.CUT) -> None:
        super().__init__(message)
        self.cause = cause

    @property
    def passes(self) -> bool:
        """Whether another try within seconds may succeed, and would not take long to fail."""
        return self.cause in (Cause.REFUSED, Cause.CUT, Cause.NOT_OFFERED, Cause.TOO_MANY)


@dataclass(frozen=True, slots=True)
class Route:
    """The way to a `service` at a `place`; that and the `proxy`, empty for none, are HOST:PORT."""

    place: str
    service: str
    proxy: str = ""

    def failure(self, cause: Cause, detail: str = "") -> DialError:
        """Return the error for a cause on this route."""
        through = f" through the proxy {self.proxy}" if self.proxy else ""
        words = {"place": self.place, "service": self.service, "proxy": self.proxy, "through": through}
        return DialError(_LINES[cause].format(**words, detail=detail), cause)

    def explained(self, error: Exception, issuer: str = "") -> DialError:
        """Return the error for what a library has raised; `issuer` is that of the certificate shown."""
        match error:
            case InvalidProxyStatus():
                return self._answered(error.response.status_code, is_connected=False)
            case InvalidProxyMessage() if bare := _BARE_STATUS.search(str(error.__cause__)):
                return self._answered(int(bare[1]), is_connected=False)
            case InvalidStatus() if "ERR_SECURE_CONNECT_FAIL" in str(error.response.headers):  # squid's
                return self.failure(Cause.SELF_SIGNED)
            case InvalidStatus():
                return self._answered(error.response.status_code, is_connected=True)
            case ConnectionClosed() if error.rcvd is not None and error.rcvd.code == Refusal.STRANGER:
                return self.failure(
                    Cause.NOT_INVITED if self.service == JOIN_ENDPOINT else Cause.NOT_A_MEMBER
                )
            case ConnectionClosed() if error.rcvd is not None and error.rcvd.code in _REFUSALS:
                return self.failure(_REFUSALS[error.rcvd.code], "it speaks another version")
            case ssl.SSLCertVerificationError() if getattr(error, "verify_code", 2) in _UNKNOWN_ISSUER:
                return self.failure(Cause.UNTRUSTED, issuer or "an unknown authority")
            case ssl.SSLCertVerificationError():
                return self.failure(Cause.BAD_CERTIFICATE, error.verify_message.rstrip("."))
            case ssl.SSLError():
                return self.failure(Cause.OTHER_SERVER, "it speaks no TLS that this program does")
        return self.failure(self._of_connection(error))

    def _of_connection(self, error: Exception) -> Cause:
        is_ended = isinstance(error, ConnectionResetError | BrokenPipeError | ConnectionAbortedError)
        if isinstance(error, TimeoutError):
            return Cause.NO_ANSWER
        if is_ended or not isinstance(error, OSError | ProxyError | UnicodeError):
            return Cause.CUT
        if self.proxy:
            return Cause.PROXY_UNREACHABLE
        if isinstance(error, socket.gaierror | UnicodeError):
            return Cause.NAME_NOT_FOUND
        # of a host with several addresses, asyncio tells the errors' numbers only as text
        is_refused = isinstance(error, ConnectionRefusedError) or f"[Errno {ECONNREFUSED}]" in str(error)
        return Cause.REFUSED if is_refused else Cause.NO_ANSWER

    def _answered(self, status: int, *, is_connected: bool) -> DialError:
        """Explain the status of CONNECT, or of the request for a WebSocket; a proxy may give either."""
        if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            cause = Cause.PROXY_PASSWORD
        elif HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST and not is_connected:
            cause = Cause.PROXY_LOGIN
        elif status == HTTPStatus.FORBIDDEN:
            cause = Cause.PROXY_FORBIDS
        elif status == HTTPStatus.UPGRADE_REQUIRED:
            cause = Cause.NO_WEBSOCKETS
        elif status >= HTTPStatus.INTERNAL_SERVER_ERROR or not is_connected:
            cause = Cause.PROXY_CANNOT_CONNECT
        else:
            cause = Cause.OTHER_SERVER
        return self.failure(cause, f"status {status}")
