"""zenoh's links through a one port: who gets one, and that a slow line is told from a stuck one."""

import threading
import time
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from support.transport.narrow_line import narrow_line
from support.transport.one_port import member
from support.transport.silent_line import SilentLine

from ledgerfed.transport import wire
from ledgerfed.transport.front import FrontSettings, opened_front
from ledgerfed.transport.tunnel import forwarder
from ledgerfed.transport.tunnelled_links import tunnels_of
from ledgerfed.transport.wire import Plan, Wire

pytestmark = pytest.mark.integration
ROOT = "ledgerfed/1/aa"


def plan(index, trusted, dial=()):
    key, passes = member(index).key, [member(one).key.vouched for one in (index, *trusted)]
    tunnels = tunnels_of(key, dial, passes, dict.fromkeys(dial, member(0).key.vouched))
    return Plan(None, tls=key.configuration("north.example", passes), tunnels=tunnels)


@pytest.fixture
def link(monkeypatch):
    """A `sender` linked to the port of a node `far`, which has `heard` sizes; no lease ends the link."""
    monkeypatch.setitem(wire._TIME_OUTS, "transport/link/tx/lease", int(2000 * PATIENCE))
    line, port = SimpleNamespace(rest=0.0, ended=threading.Event(), heard=[]), reserved_port()
    with ExitStack() as stack:
        settings = FrontSettings(bind=f"127.0.0.1:{port}", host="north.example")
        stack.enter_context(opened_front(member(0).key, settings, ""))
        line.far = stack.enter_context(
            closing(Wire(ROOT, 0, lambda one: line.heard.append(len(one.payload))))
        )
        line.far.follow(plan(0, [1]))
        line.sender, line.url = stack.enter_context(closing(Wire(ROOT, 1))), f"wss://127.0.0.1:{port}"
        line.sender.follow(plan(1, [0], [f"wss://127.0.0.1:{stack.enter_context(narrow_line(port, line))}"]))
        until(lambda: line.sender.put(b"", b"") or time.sleep(0.05) or line.heard)
        yield line


@pytest.mark.threat("G3")
def test_a_removed_member_loses_its_link_and_is_told_why(link, monkeypatch):
    monkeypatch.setattr(forwarder, "TELL_SECONDS", 0.0)
    link.sender.follow(plan(1, [0], [link.url]))
    until(link.sender.neighbours)
    link.far.follow(plan(0, [2]))
    until(lambda: "it is not a member's" in "".join(link.sender.failures().values()))
    assert not link.far.neighbours()
    link.far.follow(plan(0, [1, 2]))
    until(lambda: link.far.neighbours() and not link.sender.failures())


@pytest.mark.slow
def test_a_burst_crosses_a_slow_line(link, caplog):
    link.rest, size = 0.065, 500_000  # 2 Mbit/s
    for _ in range(12):
        link.sender.put(bytes(size), b"")
    until(lambda: link.heard.count(size) >= 12 or not link.sender.neighbours())
    assert link.heard.count(size) == 12, caplog.text


def test_a_neighbour_that_takes_nothing_loses_its_link(link, caplog):
    link.rest = 2 * PATIENCE
    link.sender.put(bytes(8_000_000), b"")
    until(lambda: not link.sender.neighbours())
    assert "takes no data" in caplog.text


@pytest.mark.slow
def test_a_link_through_a_proxy_that_goes_silent_is_given_up_and_made_anew():
    port, heard = reserved_port(), []
    with ExitStack() as stack:
        settings = FrontSettings(bind=f"127.0.0.1:{port}", host="north.example")
        stack.enter_context(opened_front(member(0).key, settings, ""))
        far = stack.enter_context(closing(Wire(ROOT, 0, lambda one: heard.append(one.payload.to_bytes()))))
        far.follow(own := plan(0, [1]))
        line, sender = stack.enter_context(SilentLine(port)), stack.enter_context(closing(Wire(ROOT, 1)))
        sender.follow(plan(1, [0], [f"wss://127.0.0.1:{line.port}"]))
        until(lambda: sender.put(b"before", b"") or b"before" in heard, pause=0.1)
        line.go_silent()
        until(lambda: not sender.neighbours() and not far.neighbours())
        until(lambda: f"127.0.0.1:{line.port}" in sender.failures())
        line.come_back()
        until(lambda: far.follow(own) or sender.put(b"after", b"") or b"after" in heard, pause=0.5)
        assert line.calls > 2
        assert not sender.failures()
