"""Finds out which account of this machine asks: others must not see what is the member's.

Linux lists every connection with the account that opened it. Elsewhere nothing says so, and everybody on the
machine counts as the member.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

TABLES: Final = ("/proc/net/tcp", "/proc/net/tcp6")
ROOT: Final = 0


def is_somebody_else(client_port: int, server_port: int) -> bool:
    """Return whether another account may have opened this connection within the machine.

    Connections from several loopback addresses can have the same two ports, and a closed one is listed as
    root's; so one foreign account among them is enough. So is a connection whose client alone is not listed.
    """
    if sys.platform == "win32":  # a file of that name is not the kernel's there
        return False
    clients, servers = list[int](), list[int]()
    for table in map(Path, TABLES):
        with suppress(OSError):
            text = table.read_text("ascii")
            clients += _owners(text, client_port, server_port)
            servers += _owners(text, server_port, client_port)
    return any(owner not in (ROOT, os.getuid()) for owner in clients) or bool(servers and not clients)


def owner_of(table: str, client_port: int, server_port: int) -> int | None:
    """Return the account behind a connection, from the text of `/proc/net/tcp`; None if it is not there."""
    return next(_owners(table, client_port, server_port), None)


def _owners(table: str, near_port: int, far_port: int) -> Iterator[int]:
    ends = f":{near_port:04X}", f":{far_port:04X}"
    for line in table.splitlines()[1:]:
        _, near, far, _, _, _, _, owner, *_ = line.split()
        if (near[-5:], far[-5:]) == ends:
            yield int(owner)
