"""A node's one port: it admits members and invitees, and passes their bytes to the node's own servers.

Rules:
- it reads nothing of the inner TLS, and connects only to what the node offers (`tunnel.services`);
- a stranger gets a nonce and a refusal (`tunnel.admission`), within the limits of `arrivals`;
- it keeps MAX_CONNECTIONS admitted connections, MAX_OF_MEMBER of a member with all its TLS keys, and
  MAX_OF_INVITEE of an invitation;
- every CHECK_SECONDS it asks again whether a caller may stay, and ends the connection after the second no.
  So a removed member's node can still read of its removal.
"""

from __future__ import annotations

import asyncio
import hmac
import logging
import secrets
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from socket import socket
from typing import Any, Final, cast

from websockets.asyncio.server import Server, ServerConnection, serve
from websockets.exceptions import ConnectionClosed
from websockets.http11 import Request, Response

from ledgerfed.errors import InvalidValueError, LedgerFedError, VerificationError
from ledgerfed.transport.arrivals import Arrival, Arrivals
from ledgerfed.transport.certificate import Certificate
from ledgerfed.transport.peer import PASS_BYTES, PUBLIC_BYTES, signer_of_pass
from ledgerfed.transport.tls import TlsKey, require_signed
from ledgerfed.transport.tunnel.address import SERVICES
from ledgerfed.transport.tunnel.admission import ADMITTED, NONCE_BYTES, Claim, Refusal, statement
from ledgerfed.transport.tunnel.carrying import SETTINGS, Outer, carry, hang_up, local_socket
from ledgerfed.transport.tunnel.loop import in_loop, spawn
from ledgerfed.transport.tunnel.services import LOOPBACK, Service, note_open, offered
from ledgerfed.transport.web_server import listen

MAX_CONNECTIONS, MAX_OF_MEMBER, MAX_OF_INVITEE = 2048, 128, 8
CHECK_SECONDS = 5.0
_OPEN_FILES: Final = 8192
"""An admitted connection takes three descriptors, and many systems start a program with 1024."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class FrontSettings:
    """Where a port listens, as HOST:PORT; the `host` name that others dial; and its certificate's files.

    Without a `certificate` it shows one that the node's TLS key has signed itself.
    """

    bind: str
    host: str
    certificate: str = ""
    certificate_key: str = ""


class _Accepted(Outer, ServerConnection):
    """A WebSocket that a caller has opened."""


class _RefusedError(Exception):
    """A caller is not admitted; the argument is the `Refusal`."""


class Front:
    """Listens until it is closed; `port` is its port's number.

    Raises:
        ConfigurationError: the certificate cannot be used, or the port; that message ends with the `remedy`.
    """

    def __init__(self, key: TlsKey, settings: FrontSettings, remedy: str) -> None:
        self._pin = key.pin
        if settings.certificate:
            self._arrivals = Arrivals(Certificate(settings.certificate, settings.certificate_key).context)
        else:
            own = key.server_context(settings.host)
            self._arrivals = Arrivals(lambda: own)
        self._admitted: dict[_Accepted, bytes] = {}
        self._counts = Counter[bytes]()
        host, _, port = settings.bind.rpartition(":")
        listener = listen(host.strip("[]"), int(port), remedy)
        self.port: int = listener.getsockname()[1]
        _allow_open_files()
        self._server = in_loop(self._start(listener))

    def close(self) -> None:
        """Release the port, and end its connections."""
        in_loop(self._stop())

    async def _start(self, listener: socket) -> Server:
        def arrival(*arguments: Any, **named: Any) -> Arrival:
            return Arrival(self._arrivals, _Accepted(*arguments, **named))

        hooks: dict[str, Any] = {"create_connection": arrival, "process_request": _refuse_other_paths}
        return await serve(
            handler=cast("Any", self._serve), sock=listener, server_header=None, **hooks, **SETTINGS
        )

    async def _stop(self) -> None:
        self._server.close(close_connections=False)
        await asyncio.sleep(0)
        self._arrivals.end_all()
        for outer in [*self._admitted]:
            outer.transport.abort()
        with suppress(TimeoutError):  # one that has just arrived ends at its deadline
            await asyncio.wait_for(self._server.wait_closed(), 1)

    async def _serve(self, outer: _Accepted) -> None:
        name = "" if outer.request is None else outer.request.path[1:]
        try:
            service, holder = await self._identified(outer, name)
            with self._counted(outer, holder), closing(local_socket()) as inner:
                await _connect(inner, service)
                self._arrivals.admit(outer)
                outer.divert()
                await outer.send(ADMITTED)
                checking = spawn(_end_when_unwelcome(outer, service, holder))
                try:
                    await carry(outer, inner)
                finally:
                    checking.cancel()
        except _RefusedError as refusal:
            await hang_up(outer, refusal.args[0])
        except ConnectionClosed:
            return
        except (LedgerFedError, OSError) as error:
            _log.warning("the port cannot admit a caller to its %s: %s", name, error)
            await hang_up(outer, Refusal.NOT_OFFERED)

    async def _identified(self, outer: _Accepted, name: str) -> tuple[Service, bytes]:
        """Return the service that a caller may use, and its pass or the hash of its invitation's token."""
        nonce = secrets.token_bytes(NONCE_BYTES)
        await outer.send(nonce)
        try:
            claim = Claim.from_bytes(await outer.recv(decode=False))
        except InvalidValueError:
            raise _RefusedError(Refusal.MALFORMED) from None
        if claim.pin not in ("", self._pin):
            raise _RefusedError(Refusal.OTHER_KEY)
        if (found := offered(self._pin, name)) is None:
            raise _RefusedError(Refusal.NOT_OFFERED)
        holder = await asyncio.to_thread(_holder, found[1], claim, statement(name, claim.pin, nonce))
        if holder is None:
            raise _RefusedError(Refusal.STRANGER)
        return found[1], holder

    @contextmanager
    def _counted(self, outer: _Accepted, holder: bytes) -> Iterator[None]:
        member = signer_of_pass(holder) if len(holder) == PASS_BYTES else None
        counted, most = (holder, MAX_OF_INVITEE) if member is None else (member, MAX_OF_MEMBER)
        if len(self._admitted) >= MAX_CONNECTIONS or self._counts[counted] >= most:
            raise _RefusedError(Refusal.TOO_MANY)
        self._admitted[outer] = holder
        self._counts[counted] += 1
        try:
            yield
        finally:
            del self._admitted[outer]
            self._counts -= Counter([counted])


_fronts: Final[dict[tuple[str, str], Front]] = {}
_users: Final = Counter[tuple[str, str]]()
_opening: Final = threading.Lock()


@contextmanager
def opened_front(key: TlsKey, settings: FrontSettings, remedy: str) -> Iterator[None]:
    """Keep a node's port open; all who ask for the same one share it. It raises as `Front`."""
    place = key.pin, settings.bind
    with _opening:
        if place not in _fronts:
            _fronts[place] = Front(key, settings, remedy)
        _users[place] += 1
    try:
        with note_open(key):
            yield
    finally:
        with _opening:
            _users[place] -= 1
            if not _users[place]:
                _fronts.pop(place).close()


def _refuse_other_paths(outer: _Accepted, request: Request) -> Response | None:
    is_known = request.path in (f"/{name}" for name in SERVICES)
    return None if is_known else outer.respond(HTTPStatus.NOT_FOUND, "not found\n")


def _holder(service: Service, claim: Claim, said: bytes) -> bytes | None:
    if not claim.vouched:
        proofs = ((known, hmac.digest(known, said, "sha256")) for known in service.invitations())
        return next((known for known, proof in proofs if hmac.compare_digest(proof, claim.proof)), None)
    try:
        require_signed(claim.vouched[:PUBLIC_BYTES], said, claim.proof)
    except VerificationError:
        return None
    return claim.vouched if len(claim.vouched) == PASS_BYTES and service.admits(claim.vouched) else None


async def _connect(inner: socket, service: Service) -> None:
    try:
        await asyncio.get_running_loop().sock_connect(inner, (LOOPBACK, service.port))
    except ConnectionError:  # it has just stopped
        raise _RefusedError(Refusal.NOT_OFFERED) from None


async def _end_when_unwelcome(outer: _Accepted, service: Service, holder: bytes) -> None:
    def is_welcome() -> bool:
        try:
            return service.admits(holder) if len(holder) == PASS_BYTES else holder in service.invitations()
        except LedgerFedError, OSError:  # the caller's next try is told of in the log
            return False

    refusals = 0
    while refusals < 2:
        await asyncio.sleep(CHECK_SECONDS)
        refusals = 0 if await asyncio.to_thread(is_welcome) else refusals + 1
    outer.transport.abort()


def _allow_open_files() -> None:
    if sys.platform != "win32":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        wanted = _OPEN_FILES if hard == resource.RLIM_INFINITY else min(_OPEN_FILES, hard)
        if soft != resource.RLIM_INFINITY and soft < wanted:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
