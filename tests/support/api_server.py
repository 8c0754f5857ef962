"""The API over real HTTP."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import uvicorn
from ledgerfed_api import Settings, create_app


@contextmanager
def online(workspace: Path) -> Iterator[str]:
    """Serve a workspace on a free port of the loopback."""
    listening = socket.create_server(("127.0.0.1", 0))
    app = create_app(Settings(workspace=workspace))
    server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
    thread = threading.Thread(target=server.run, args=([listening],))
    thread.start()
    while not server.started:
        assert thread.is_alive()
        time.sleep(0.01)
    yield f"http://127.0.0.1:{listening.getsockname()[1]}"
    server.should_exit = True
    thread.join(timeout=10)
    assert not thread.is_alive()
