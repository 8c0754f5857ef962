"""The API over real HTTP."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import uvicorn
from ledgerfed_api import Settings, create_app

from support.harness.waiting import PATIENCE, until


@contextmanager
def online(workspace: Path, port: int = 0, **state: object) -> Iterator[str]:
    """Serve a workspace on a port of the loopback; `state` is what a node would give its page."""
    listening = socket.create_server(("127.0.0.1", port))
    app = create_app(Settings(workspace=workspace))
    for name, value in state.items():
        setattr(app.state, name, value)
    server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
    thread = threading.Thread(target=server.run, args=([listening],), daemon=True)
    thread.start()
    try:
        until(lambda: server.started, "the API to start", needs=[thread])
        yield f"http://127.0.0.1:{listening.getsockname()[1]}"
    finally:
        server.should_exit = True
        thread.join(PATIENCE)
    assert not thread.is_alive()
