"""The limits of a one port: size, connections, rate and time."""

import asyncio
import socket
import ssl
from contextlib import ExitStack, suppress

import pytest
from support.harness.waiting import PATIENCE
from support.transport.one_port import INVITATION, echoed, member
from websockets.exceptions import ConnectionClosed

from ledgerfed.transport import arrivals, front
from ledgerfed.transport.arrivals import Allowance, source_of
from ledgerfed.transport.peer import pass_digest
from ledgerfed.transport.tunnel.address import CHAIN, JOIN_ENDPOINT
from ledgerfed.transport.tunnel.admission import Refusal
from ledgerfed.transport.tunnel.carrying import MAX_FRAME_BYTES, hang_up
from ledgerfed.transport.tunnel.dial import dial
from ledgerfed.transport.tunnel.failures import Cause, DialError
from ledgerfed.transport.tunnel.loop import in_loop
from ledgerfed.transport.tunnel.outer import Target, open_outer

pytestmark = pytest.mark.integration


@pytest.fixture
def silent(port, monkeypatch):
    """Makes connections that send nothing; only the limit under test ends them."""
    monkeypatch.setattr(arrivals, "HANDSHAKE_SECONDS", 2 * PATIENCE)
    with ExitStack() as stack:
        yield lambda source="127.0.0.1": stack.enter_context(
            socket.create_connection(("127.0.0.1", port.number), 20, (source, 0))
        )


def ends(connection):
    with suppress(ConnectionError, ssl.SSLError):
        return connection.recv(1) == b""
    return True


def is_open(connection):
    connection.setblocking(False)
    try:
        return not ends(connection)
    except BlockingIOError:
        return True


def secured(connection):
    return member(3).key.client_context().wrap_socket(connection)


@pytest.mark.ci
@pytest.mark.threat("G4")
def test_a_handshake_has_a_time_limit_and_an_admitted_connection_has_none(port, silent, monkeypatch):
    async def outlives_its_deadline():
        outer = await dial(Target(port.place, CHAIN), member(1).key)
        assert await asyncio.to_thread(lambda: all(map(ends, [silent(), secured(silent())])))
        await (await outer.ping())
        await hang_up(outer)

    monkeypatch.setattr(arrivals, "HANDSHAKE_SECONDS", 1.5)
    in_loop(outlives_its_deadline())


@pytest.mark.threat("G4")
def test_a_stranger_may_send_little(silent):
    connection = secured(silent())
    connection.sendall(b"GET /chain HTTP/1.1\r\n" + b"X: %b\r\n" % (b"x" * 4000) * 5)
    assert ends(connection)


@pytest.mark.parametrize("claim", [b"", b"[" * 9000, b" x ", b"\xff  ", b"   "], ids=range(5))
def test_a_malformed_claim_is_refused(port, claim):
    async def code():
        outer = await open_outer(Target(port.place, CHAIN))
        await outer.recv()
        await outer.send(claim)
        await outer.wait_closed()
        return outer.close_code

    assert in_loop(code()) == Refusal.MALFORMED


def test_a_frame_has_a_largest_size(port):
    async def send():
        outer = await dial(Target(port.place, CHAIN), member(1).key)
        await outer.send(bytes(MAX_FRAME_BYTES + 1))
        await outer.recv()

    with pytest.raises(ConnectionClosed, match="1009"):
        in_loop(send())


@pytest.mark.threat("G4")
@pytest.mark.parametrize("limit", ["MAX_WAITING", "MAX_WAITING_OF_SOURCE"])
def test_a_source_with_many_silent_connections_loses_its_oldest(port, silent, monkeypatch, limit):
    monkeypatch.setattr(arrivals, limit, 4)
    other = silent()
    crowd = [silent("127.0.0.2") for _ in range(8)]
    assert all(map(ends, crowd[:4]))
    assert echoed(port.url, member(1).key) == b"hello"
    assert is_open(other)
    assert is_open(crowd[-1])


@pytest.mark.threat("G4")
def test_a_source_has_a_rate_which_admitted_connections_do_not_use_up(port, silent, monkeypatch):
    monkeypatch.setattr(arrivals, "BURST", 2)
    monkeypatch.setattr(arrivals, "RATE", 0)
    first, _, third = (silent("127.0.0.2") for _ in range(3))
    assert ends(third)
    assert is_open(first)
    assert [echoed(port.url, member(1).key) for _ in range(4)] == [b"hello"] * 4


def test_the_allowance_comes_back_with_time():
    now = [0.0]
    allowance = Allowance(lambda: now[0])
    assert sum(allowance.take(b"a") for _ in range(1000)) == arrivals.BURST
    now[0] = 2.0
    assert sum(allowance.take(b"a") for _ in range(1000)) == 2 * arrivals.RATE
    assert source_of("2001:db8::1") == source_of("2001:db8::2%eth0") != source_of("2001:db8:0:1::1")
    assert source_of("::ffff:192.0.2.1") == source_of("192.0.2.1") != source_of("::ffff:192.0.2.2")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("G4")
@pytest.mark.parametrize("limit", ["MAX_CONNECTIONS", "MAX_OF_MEMBER", "MAX_OF_INVITEE"])
def test_admitted_connections_are_limited(port, monkeypatch, limit):
    monkeypatch.setattr(front, limit, 2)
    service, credential = (JOIN_ENDPOINT, INVITATION) if limit == "MAX_OF_INVITEE" else (CHAIN, member(1).key)
    held = [in_loop(dial(Target(port.place, service), credential)) for _ in range(2)]
    with pytest.raises(DialError) as raised:
        echoed(port.url, credential, service)
    assert raised.value.cause is Cause.TOO_MANY
    assert limit == "MAX_CONNECTIONS" or echoed(port.url, member(2).key) == b"hello"
    for outer in held:
        in_loop(hang_up(outer))


@pytest.mark.threat("G4")
def test_further_tls_keys_give_a_member_no_further_connections(port, monkeypatch):
    monkeypatch.setattr(front, "MAX_OF_MEMBER", 2)
    further = member(9).key
    further.vouched = further.public + member(1).signer.sign_digest(pass_digest(further.public))
    held = [in_loop(dial(Target(port.place, CHAIN), key)) for key in (member(1).key, further)]
    with pytest.raises(DialError) as raised:
        echoed(port.url, further)
    assert raised.value.cause is Cause.TOO_MANY
    assert echoed(port.url, member(2).key) == b"hello"
    for outer in held:
        in_loop(hang_up(outer))
