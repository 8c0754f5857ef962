"""Whoever sends half of a request, or many of them, keeps nobody else from an answer."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import httpx
import pytest
import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import PlainTextResponse
from starlette.routing import Route
from support.harness.waiting import PATIENCE, until

import ledgerfed
from ledgerfed.ledger.keys import demo_key
from ledgerfed.transport import web_server
from ledgerfed.transport.pins import session_for
from ledgerfed.transport.tls import TlsKey

KEY = TlsKey(demo_key(3, 0))
HALVES = [
    b"",
    b"GET / HTTP/1.1\r\nHost: x\r\nX: ",
    b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf",
]


async def _length(request: Request) -> PlainTextResponse:
    return PlainTextResponse(str(len(await request.body())))


@pytest.fixture
def server(request: pytest.FixtureRequest) -> Iterator[uvicorn.Server]:
    """A server that listens on `server.port`; with TLS if the test's parameter is a key."""
    tls = request.param.server_context() if hasattr(request, "param") else None
    app = Starlette(routes=[Route("/", _length, methods=["GET", "POST"])])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = web_server.web_server(app, tls, log_config=None)
        server.port = listener.getsockname()[1]
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()
        until(lambda: server.started, needs=[thread])
        yield server
        server.should_exit = True
        thread.join(PATIENCE)


@pytest.mark.integration
@pytest.mark.threat("B6")
@pytest.mark.parametrize("half", HALVES, ids=["nothing", "half a head", "half a body"])
def test_a_request_that_does_not_become_whole_is_hung_up_on(server, monkeypatch, half) -> None:
    monkeypatch.setattr(web_server, "REQUEST_SECONDS", 0.2)
    with socket.create_connection(("127.0.0.1", server.port), timeout=PATIENCE) as slow:
        slow.sendall(half)
        with suppress(ConnectionResetError):
            assert slow.recv(1) == b""


@pytest.mark.integration
@pytest.mark.threat("B6")
def test_half_requests_take_a_bounded_number_of_connections_and_silence_nobody(server, monkeypatch) -> None:
    monkeypatch.setattr(web_server, "MAX_CONNECTIONS", 8)
    with (
        ExitStack() as held,
        httpx.Client(base_url=f"http://127.0.0.1:{server.port}", timeout=PATIENCE) as honest,
    ):
        assert honest.post("/", content=b"first").text == "5"
        for number in range(40):
            half = held.enter_context(socket.create_connection(("127.0.0.1", server.port)))
            half.sendall(HALVES[number % 3])
        assert httpx.get(honest.base_url, timeout=PATIENCE).text == "0"
        assert len(server.server_state.connections) <= 8


@pytest.mark.integration
@pytest.mark.parametrize("server", [KEY], indirect=True, ids=["tls"])
def test_handshakes_that_never_begin_are_bounded_and_silence_nobody(server, monkeypatch) -> None:
    monkeypatch.setattr(web_server, "MAX_CONNECTIONS", 8)
    monkeypatch.setattr(web_server, "REQUEST_SECONDS", 2 * PATIENCE)
    place, url = ("127.0.0.1", server.port), f"https://127.0.0.1:{server.port}"
    with ExitStack() as held, session_for(url + KEY.pin) as honest:
        silent = [held.enter_context(socket.create_connection(place, PATIENCE)) for _ in range(20)]
        assert honest.post(url, b"first").text == "5"
        for oldest in silent[:12]:
            with suppress(ConnectionResetError):
                assert oldest.recv(1) == b""


@pytest.mark.threat("B6")
def test_no_other_module_starts_a_server_of_uvicorn() -> None:
    package = Path(ledgerfed.__file__).parent
    starts = [path.name for path in package.rglob("*.py") if "uvicorn.Server(" in path.read_text("utf-8")]
    assert starts == ["web_server.py"]
