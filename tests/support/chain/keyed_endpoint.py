"""A provider of endpoints on this machine: it answers only who has a key in the path of its URL."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import httpx

from support.harness.waiting import PATIENCE

Answer = Callable[[str, bytes], tuple[int, object]]
"""(path with query, body) -> status and JSON document."""


@contextmanager
def answering(answer: Answer) -> Iterator[str]:
    """Yield scheme, host and port of a server that also repeats the path of each request in a header."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = -1  # head and body in one packet

        def do_POST(self) -> None:
            status, document = answer(self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)))
            body = json.dumps(document, separators=(",", ":")).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("X-Asked", self.path)
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self) -> None:
            self.do_POST()

        def log_message(self, *arguments: object) -> None:
            """Say nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_address[1]}"
    finally:
        server.shutdown()
        server.server_close()


@contextmanager
def provider(chain: str, keys: set[str]) -> Iterator[str]:
    """Yield the origin of a proxy that passes `/v2/KEY` on to a chain, and refuses others by their path."""

    def answer(path: str, body: bytes) -> tuple[int, object]:
        if path.removeprefix("/v2/") not in keys:
            return 200, {"jsonrpc": "2.0", "id": 1, "error": {"code": -32000, "message": f"no key in {path}"}}
        return 200, client.post(chain, content=body, headers={"Content-Type": "application/json"}).json()

    with httpx.Client(timeout=PATIENCE, verify=False) as client, answering(answer) as origin:
        yield origin
