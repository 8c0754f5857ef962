"""A node's one port on loopback, with a members-only web server as its chain."""

from contextlib import ExitStack, closing, contextmanager
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from types import SimpleNamespace

from ledgerfed.ledger.keys import signer_of
from ledgerfed.transport.front import Front, FrontSettings
from ledgerfed.transport.member_tls import MemberTls
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import CHAIN, JOIN_ENDPOINT
from ledgerfed.transport.tunnel.services import Service, offering
from ledgerfed.transport.tunnel.session import session_at
from support.harness.waiting import PATIENCE

INVITATION = b"\x01" * 32


@cache
def member(index):
    """Return the address and the TLS key of a member; 0 has the port."""
    signer = signer_of(bytes([index + 1]) * 32)
    return SimpleNamespace(address=signer.address, signer=signer, key=TlsKey(signer))


class _Answering(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))

    def log_message(self, *_):
        """Say nothing."""


@contextmanager
def _echo(tls):
    with ThreadingHTTPServer(("127.0.0.1", 0), _Answering) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        server.handle_error = lambda *_: None
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@contextmanager
def one_port(**files):
    """Yield an open port that has the `members` 1 and 2, and one of `invitations`; both can be changed."""
    key = member(0).key
    made = SimpleNamespace(members={member(1).address, member(2).address}, invitations={INVITATION})
    members = MemberTls(key, made.members.__contains__)
    with ExitStack() as stack:
        settings = FrontSettings(bind="127.0.0.1:0", host="127.0.0.1", **files)
        made.number = stack.enter_context(closing(Front(key, settings, ""))).port
        chain = Service(stack.enter_context(_echo(members.context())), members.admits)
        door = Service(
            stack.enter_context(_echo(key.server_context())), lambda _: False, made.invitations.copy
        )
        for name, service in ((CHAIN, chain), (JOIN_ENDPOINT, door)):
            stack.enter_context(offering(key, name, service))
        made.place = f"127.0.0.1:{made.number}"
        made.url = f"wss://{made.place}{key.pin}"
        yield made


def echoed(url, credential, service=CHAIN, data=b"hello"):
    """Return what a service of a port answers on a new connection."""
    session, place = session_at(url, service, credential)
    with session:
        return session.post(place, data, timeout=PATIENCE).content
