"""The relay that the figures of slow lines rest on."""

import asyncio
import os
import socket
from contextlib import contextmanager
from types import SimpleNamespace

import pytest
from support.harness.waiting import PATIENCE
from support.lines.relay import LOOPBACK, Relay

pytestmark = pytest.mark.integration


@pytest.fixture
def relay():
    with Relay(3) as relay:
        yield relay


@contextmanager
def connection(caller, called):
    with (
        socket.create_server((LOOPBACK, called.inner_port)) as server,
        socket.create_connection((LOOPBACK, called.port), PATIENCE, (caller.source, 0)) as near,
        server.accept()[0] as far,
    ):
        server.close()
        far.settimeout(PATIENCE)
        yield near, far


def read_to_end(endpoint):
    with endpoint.makefile("rb") as stream:
        return stream.read()


def require_silence(endpoint):
    endpoint.settimeout(0.1)
    with pytest.raises(TimeoutError):
        endpoint.recv(1)
    endpoint.settimeout(PATIENCE)


def test_the_connections_of_a_site_share_its_uplink(relay, monkeypatch):
    pauses = []

    async def note_pause(seconds):
        pauses.append(seconds)

    # The relay's clock stands at 0, so it pauses until each chunk is due.
    monkeypatch.setattr("support.lines.relay.time", SimpleNamespace(monotonic=lambda: 0.0))
    monkeypatch.setattr(
        "support.lines.relay.asyncio", SimpleNamespace(**vars(asyncio) | {"sleep": note_pause})
    )
    founder, first, second = relay.lines
    relay.throttle(mbit=1, round_trip_ms=100)
    data = os.urandom(12_500)
    with connection(first, founder) as to_first, connection(second, founder) as to_second:
        for _, far in (to_first, to_second):
            far.sendall(data)
            far.close()
        assert [read_to_end(near) for near, _ in (to_first, to_second)] == [data, data]
    assert max(pauses) == pytest.approx(0.2 + 0.05)  # both messages on one uplink, and half a round trip
    assert [line.uplink.carried for line in relay.lines] == [25_000, 0, 0]
    assert [line.downlink.carried for line in relay.lines] == [0, 12_500, 12_500]


def test_a_connection_goes_on_after_an_outage(relay):
    founder, partner, _ = relay.lines
    with connection(partner, founder) as (near, far):
        partner.is_down = True
        near.sendall(b"x")
        require_silence(far)
        partner.is_down = False
        assert far.recv(1) == b"x"


def test_a_forgotten_connection_does_not_even_close_and_a_new_one_works(relay):
    founder, partner, _ = relay.lines
    with connection(partner, founder) as (near, far):
        partner.forget_connections()
        near.close()
        require_silence(far)
    with connection(partner, founder) as (near, far):
        near.sendall(b"x")
        assert far.recv(1) == b"x"


def test_a_site_reaches_itself_without_its_line(relay):
    founder = relay.lines[0]
    founder.is_down = True
    with connection(founder, founder) as (near, far):
        near.sendall(b"x")
        assert far.recv(1) == b"x"
    assert founder.uplink.carried == 0
