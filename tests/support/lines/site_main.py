"""The start of each process of a site: it dials through its own line, is patched, and runs `ledgerfed`."""

from __future__ import annotations

import json
import os
import runpy
import socket
from collections.abc import Collection
from typing import Any

from ledgerfed import cli
from support.faults.machine import enter_network

SETUP = "SITE_BEHIND_RELAY"
"""The variable with the line's `source`, the relay's `ports`, and the file and name of a `patch`, as JSON.

A site with a network of its own has the file of that `namespace` in the place of the first two.
"""


def main() -> None:
    setup = json.loads(os.environ[SETUP])
    if "namespace" in setup:
        enter_network(setup["namespace"])
    else:
        _dial_from(setup["source"], setup["ports"])
    if "patch" in setup:
        file, name = setup["patch"]
        runpy.run_path(file)[name]()
    cli.main()


def _dial_from(source: str, ports: Collection[int]) -> None:
    connect = socket.socket.connect

    def connect_from_source(endpoint: socket.socket, address: Any) -> None:
        if endpoint.family == socket.AF_INET and address[1] in ports:
            endpoint.bind((source, 0))
        connect(endpoint, address)

    socket.socket.connect = connect_from_source
