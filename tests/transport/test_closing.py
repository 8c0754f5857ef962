"""A session that is closed or poisoned leaves no link behind, and its neighbours link to the next one."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from transport.test_zenoh_transport import new_town  # noqa: F401  a fixture

from ledgerfed.transport import wire
from ledgerfed.transport.connections import Connection, shut_down
from ledgerfed.transport.wire import Plan, Wire

pytestmark = pytest.mark.integration


class SlowRoute:
    """Forwards connections to a port, and holds back the second half of the first handshake."""

    def __init__(self, port: int, stack: ExitStack) -> None:
        self.port, self._stack = port, stack
        self.holds, self.released = threading.Event(), threading.Event()
        self._server = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.url = f"tcp://127.0.0.1:{self._server.getsockname()[1]}"
        stack.callback(self._server.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self._serve, daemon=True).start()

    def release_once_nobody_listens(self) -> None:
        until(self._is_refused)
        self.released.set()

    def _is_refused(self) -> bool:
        with socket.socket() as probe:
            return self.released.is_set() or probe.connect_ex(("127.0.0.1", self.port)) != 0

    def _serve(self) -> None:
        with suppress(OSError):
            while True:
                caller, callee = self._server.accept()[0], self._stack.enter_context(socket.socket())
                self._stack.enter_context(caller)
                if callee.connect_ex(("127.0.0.1", self.port)):
                    caller.close()
                    continue
                for ends in ((caller, callee, True), (callee, caller, False)):
                    threading.Thread(target=self._forward, args=ends, daemon=True).start()

    def _forward(self, source: socket.socket, sink: socket.socket, delays: bool) -> None:
        with suppress(OSError):
            sink.sendall(source.recv(1 << 16))
            while data := source.recv(1 << 16):
                if delays and not self.released.is_set():
                    self.holds.set()
                    self.released.wait(PATIENCE)
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as found:
        yield found


@pytest.mark.ci
@pytest.mark.parametrize("dialled", [1, 5], ids=["star", "mesh"])
def test_nodes_that_stop_together_make_zenoh_print_no_panic(capfd, dialled: int) -> None:
    """Closing the sessions at once, without ending their links first, panics in about one try of three."""
    for _ in range(5):
        urls, nodes = [f"tcp://127.0.0.1:{reserved_port()}" for _ in range(6)], []
        heard: list[set[bytes]] = [set() for _ in urls]
        for index, (url, own) in enumerate(zip(urls, heard, strict=True)):
            nodes.append(Wire("root", index, lambda sample, own=own: own.add(sample.payload.to_bytes())))
            nodes[-1].follow(Plan(url, tuple(urls[: min(index, dialled)])))

        def all_hear_all(nodes=nodes, heard=heard) -> bool:
            for index, node in enumerate(nodes):
                node._renew()
                node.put(bytes([index]), b"")
            return all(len(own) == 5 for own in heard)

        until(all_hear_all, pause=0.1)
        with ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(Wire.close, nodes))
    assert "panicked" not in capfd.readouterr().err


def replace_session_during_a_handshake(stack: ExitStack) -> tuple[Wire, Wire]:
    """Return a node whose session was replaced while another one was dialling it, and that other one."""
    route, listener, caller = SlowRoute(reserved_port(), stack), Wire(), Wire()
    plan = Plan(f"tcp://127.0.0.1:{route.port}")
    for node in (listener, caller):
        stack.callback(node.close)
    listener.follow(plan)
    dialling = threading.Thread(target=caller.follow, args=(Plan(None, (route.url,)),))
    dialling.start()
    assert route.holds.wait(PATIENCE)
    releasing = threading.Thread(target=route.release_once_nobody_listens)
    releasing.start()
    listener.close()
    releasing.join()
    listener.follow(plan)
    dialling.join()
    return listener, caller


def test_a_handshake_under_way_is_ended_before_it_can_make_zenoh_panic(stack, capfd) -> None:
    listener, caller = replace_session_during_a_handshake(stack)
    until(lambda: caller.neighbours() == {listener.identity})
    assert "panicked" not in capfd.readouterr().err


def test_a_link_that_outlives_its_session_is_ended_so_that_the_neighbour_dials_again(
    stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The handshake is overlooked, as one is that begins just before the port is closed."""
    monkeypatch.setattr(Connection, "came_in_at", lambda *_: False)
    listener, caller = replace_session_during_a_handshake(stack)
    until(lambda: caller.neighbours() == {listener.identity})


class PanicException(BaseException):
    """What a panic of Rust becomes in Python."""


class Poisoned:
    """A session whose every call panics; `close` frees the port first, as zenoh's does."""

    def __init__(self, session) -> None:
        self._session = session

    def close(self) -> None:
        self._session.close()
        raise PanicException("PoisonError")

    def __getattr__(self, name: str):
        raise PanicException("PoisonError")


@pytest.mark.ci
def test_a_poisoned_session_is_replaced_without_waiting_for_silence(
    new_town,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(wire, "RECONNECT_SECONDS", 10 * PATIENCE)
    town = new_town(3)
    node = town.start_all()[1]
    before = node._wire.identity
    with node._wire._lock:
        node._wire._session = Poisoned(node._wire._session)
        assert not any(sight.is_linked for sight in node.sights())
    until(lambda: node._wire.identity not in ("", before))
    town.await_all()
    until(lambda: all(sight.is_linked for one in town.nodes.values() for sight in one.sights()))
    assert node.trouble is None
    assert caplog.text.count("connecting again: PoisonError") == 1


def test_a_panic_in_an_answer_does_not_end_the_thread_that_hears_requests() -> None:
    asked = []

    class Query:
        def reply(self, key, data, attachment):
            asked.append((key, data, attachment))
            raise PanicException("PoisonError")

    Wire("root", 3).reply(Query(), b"answer", b"signature")
    assert asked == [("root/node/3/0", b"answer", b"signature")]


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_only_the_chosen_connection_is_ended(stack, host: str) -> None:
    server = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    port = server.getsockname()[1]
    callers = [stack.enter_context(socket.create_connection(("127.0.0.1", port), PATIENCE)) for _ in range(2)]
    accepted = [stack.enter_context(server.accept()[0]) for _ in callers]
    kept = Connection.between(f"tcp/127.0.0.1:{port}", f"tcp/127.0.0.1:{callers[1].getsockname()[1]}")
    shut_down(lambda found: found.came_in_at(f"tcp://127.0.0.2:{port}"))
    shut_down(lambda found: found.came_in_at(f"tcp://{host}:{port}") and found != kept)
    accepted[1].sendall(b"still here")
    assert [caller.recv(16) for caller in callers] == [b"", b"still here"]


def test_locators_of_zenoh_name_the_ends_as_sockets_do() -> None:
    found = Connection.between("tls/[fe80::1%2]:9100", "tls/[::ffff:127.0.0.1]:40000?rel=1")
    assert found == Connection(("fe80::1", 9100), ("::ffff:127.0.0.1", 40000))
