"""`ledgerfed demo --serve`: one dashboard for the demo's federations, whose chains run meanwhile."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from ledgerfed_api.access import STUDY_PREFIX

from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import log_as_json
from ledgerfed.cli.serve import workspace_server
from ledgerfed.errors import shown_url
from ledgerfed.node.runtime.storage.workspace import chain_of


def serve_demo(
    workspaces: Mapping[str, Path], listener: socket.socket, document: Mapping[str, Any], *, as_json: bool
) -> None:
    """Serve the workspaces, by task, until a signal comes; print the demo's `document` with the addresses."""
    if as_json:
        log_as_json()
    first_task = next(iter(workspaces))
    url = "http://{}:{}".format(*listener.getsockname())
    with ExitStack() as stack:
        # Each workspace's chain runs as long as the server does.
        chains = {
            task: shown_url(stack.enter_context(chain_of(path, None))) for task, path in workspaces.items()
        }
        # The server opens the first workspace, and shows the demo's others as studies named by their tasks.
        server = stack.enter_context(workspace_server(workspaces[first_task]))
        pages = {
            task: url if task == first_task else f"{url}{STUDY_PREFIX}{task}/overview" for task in chains
        }
        width = max(map(len, pages.values()))
        lines = [
            "",
            f"Open {url} in a browser; programs ask {url}/v1/studies. Ctrl-C ends this.",
            *(f"  {task:12}{page:{width}}  chain: {chains[task]}" for task, page in pages.items()),
        ]
        emit({**document, "url": url, "chains": chains}, as_json=as_json, lines=lines)
        server.run(sockets=[listener])
