"""A slow neighbour keeps its link, a stuck one loses it, and a named host is reached by IPv4 and by IPv6."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from support.transport.narrow_line import narrow_line

from ledgerfed.node.runtime.storage.directory import bound, listening
from ledgerfed.transport import stalls, wire
from ledgerfed.transport.web_server import listen
from ledgerfed.transport.wire import Plan, Wire

pytestmark = pytest.mark.integration
ROOT = "ledgerfed/1/aa"
SHARD = 786_433


@pytest.fixture
def link(monkeypatch: pytest.MonkeyPatch) -> Iterator[SimpleNamespace]:
    """A `sender` linked to a node that has `heard` the sizes of messages; no lease ends the link."""
    monkeypatch.setitem(wire._TIME_OUTS, "transport/link/tx/lease", int(2000 * PATIENCE))
    line, port = SimpleNamespace(rest=0.0, ended=threading.Event(), heard=[]), reserved_port()
    with ExitStack() as stack:
        far = stack.enter_context(closing(Wire(ROOT, 0, lambda one: line.heard.append(len(one.payload)))))
        far.follow(Plan(f"tcp://127.0.0.1:{port}"))
        line.sender = stack.enter_context(closing(Wire(ROOT, 1)))
        line.sender.follow(Plan(None, (f"tcp://127.0.0.1:{stack.enter_context(narrow_line(port, line))}",)))
        until(lambda: line.sender.put(b"", b"") or time.sleep(0.05) or line.heard)
        yield line


@pytest.mark.ci
def test_a_burst_of_large_messages_crosses_a_slow_link(link: SimpleNamespace) -> None:
    link.rest, size = 0.01, 2_000_000  # 13 Mbit/s: each message takes more than twice STUCK_SECONDS
    for _ in range(3):
        link.sender.put(bytes(size), b"")
    until(lambda: link.heard.count(size) >= 3)


def test_a_neighbour_that_takes_nothing_loses_its_link(
    link: SimpleNamespace, caplog: pytest.LogCaptureFixture
) -> None:
    link.rest = 2 * PATIENCE
    link.sender.put(bytes(8_000_000), b"")
    until(lambda: not link.sender.neighbours())
    assert "takes no data" in caplog.text


@pytest.fixture
def star(monkeypatch: pytest.MonkeyPatch) -> Iterator[SimpleNamespace]:
    """A `hub` that answers with shards, and its neighbours `near`, `other` and, over a narrow line, `far`.

    Nothing but the watch for stalls ends a link, and that only if the link holds up others.
    """
    monkeypatch.setitem(wire._TIME_OUTS, "transport/link/tx/lease", int(4000 * PATIENCE))
    closing_after = "transport/link/tx/queue/congestion_control/block/wait_before_close"
    monkeypatch.setitem(wire._TIME_OUTS, closing_after, int(4_000_000 * PATIENCE))
    monkeypatch.setattr(wire, "PAUSE_SECONDS", 4 * PATIENCE, raising=False)
    made, port = SimpleNamespace(rest=0.0, ended=threading.Event(), heard=[], greeted=[]), reserved_port()

    def answer(one) -> None:
        if hasattr(one, "reply"):
            pool.submit(one.reply, f"{made.hub.own}/0", bytes(SHARD))

    with ExitStack() as stack:
        pool = stack.enter_context(ThreadPoolExecutor(8))
        made.far = stack.enter_context(closing(Wire(ROOT, 1, made.greeted.append)))
        made.far.follow(Plan(f"tcp://127.0.0.1:{(far := reserved_port())}"))
        made.hub = stack.enter_context(closing(Wire(ROOT, 0, answer)))
        made.near = stack.enter_context(
            closing(Wire(ROOT, 2, lambda one: made.heard.append(len(one.payload))))
        )
        made.other = stack.enter_context(closing(Wire(ROOT, 3)))
        narrow = stack.enter_context(narrow_line(far, made))
        # On a busy machine a sound neighbour's reader can starve for half a second, and would lose its link.
        full = stalls._full
        monkeypatch.setattr(stalls, "_full", lambda of: {k for k in full(of) if of[k].there[1] == narrow})
        made.hub.follow(Plan(f"tcp://127.0.0.1:{port}", (f"tcp://127.0.0.1:{narrow}",)))
        for one in (made.near, made.other):
            one.follow(Plan(None, (f"tcp://127.0.0.1:{port}",)))
        until(lambda: made.other.put(b"", b"") or time.sleep(0.05) or (made.heard and made.greeted))
        until(lambda: any(reply.ok for reply in made.far.get(0, b"", b"", PATIENCE, is_bulk=True)))
        made.rest = 4 * PATIENCE
        made.pulls = [made.far.get(0, b"", b"", 4 * PATIENCE, is_bulk=True) for _ in range(8)]
        yield made


@pytest.mark.ci
def test_a_pause_ends_no_link_while_only_shards_wait(star: SimpleNamespace) -> None:
    for _ in range(5):
        time.sleep(wire.STUCK_SECONDS)
        star.hub.put(b"round", b"")
    until(lambda: star.heard.count(5) >= 5)
    star.ended.set()
    assert [[len(reply.ok.payload) for reply in pull][:1] for pull in star.pulls] == [[SHARD]] * 8
    assert star.far.identity in star.hub.neighbours()


@pytest.mark.ci
@pytest.mark.threat("B4")
@pytest.mark.parametrize("sender", ["hub", "other"])
def test_a_neighbour_that_takes_no_shards_holds_up_no_messages(star: SimpleNamespace, sender: str) -> None:
    def send() -> None:
        for _ in range(40):
            getattr(star, sender).put(bytes(200_000), b"")

    threading.Thread(target=send, daemon=True).start()
    until(lambda: star.heard.count(200_000) >= 40)
    assert star.hub.neighbours() == {star.near.identity, star.other.identity}


@pytest.mark.slow
def test_a_neighbour_that_trickles_holds_up_a_message_for_seconds(link: SimpleNamespace) -> None:
    link.rest = 0.1  # the message would take 100 s
    link.sender.put(bytes(16_000_000), b"")
    most_bytes_a_second = (1 << 14) / link.rest  # a busy machine only lowers what the line has carried
    assert link.carried < 2 * wire.SLOW_SECONDS * most_bytes_a_second


def test_a_pause_ends_the_link_at_last(star: SimpleNamespace) -> None:
    star.hub._stalls._pause = 2 * wire.STUCK_SECONDS
    until(lambda: star.far.identity not in star.hub.neighbours())


@pytest.mark.parametrize("local", ["127.0.0.1", "[::1]"])
def test_a_node_and_a_door_with_a_host_name_listen_on_both_families(local: str) -> None:
    port = reserved_port()
    with closing(Wire()) as named, closing(Wire()) as dialling:
        named.follow(Plan(f"tcp://{listening(f'south.example:{port}')}"))
        dialling.follow(Plan(None, (f"tcp://{local}:{port}",)))
        until(lambda: dialling.neighbours() == {named.identity})
    with closing(listen(bound("south.example"), 0, "")) as door:
        socket.create_connection((local.strip("[]"), door.getsockname()[1]), PATIENCE).close()
