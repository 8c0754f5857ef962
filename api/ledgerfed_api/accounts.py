"""Finds out which account of this machine asks: others must not see what is the member's.

Linux lists every connection with the account that opened it. macOS and Windows do not, and a sandbox or a
container may not. A caller whose account is not listed is never taken for the member.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

TABLES: Final = ("/proc/net/tcp", "/proc/net/tcp6")
ROOT: Final = 0
_UNCONNECTED: Final = 0
"""The far port with which a listening socket is listed."""


def accounts_behind(client_port: int, server_port: int) -> list[int]:
    """Return the accounts that may have opened a connection within the machine; none if nothing says so."""
    if sys.platform == "win32":  # a file of that name is not the kernel's there
        return []
    accounts: list[int] = []
    for table in map(Path, TABLES):
        with suppress(OSError):
            accounts += _owners(table.read_text("ascii"), client_port, server_port)
    return accounts


def are_own(accounts: Sequence[int]) -> bool:
    """Return whether a connection with these `accounts_behind` it is known to be this account's, or root's.

    Connections from several loopback addresses can have the same two ports, and a closed one is listed as
    root's; so one foreign account among them is too many.
    """
    return bool(accounts) and all(account in (ROOT, os.getuid()) for account in accounts)


def can_tell_accounts(listening_port: int) -> bool:
    """Return whether this system names accounts, as it does if it lists the server's own socket."""
    return bool(accounts_behind(listening_port, _UNCONNECTED))


def _owners(table: str, near_port: int, far_port: int) -> Iterator[int]:
    ends = f":{near_port:04X}", f":{far_port:04X}"
    for line in table.splitlines()[1:]:
        _, near, far, _, _, _, _, owner, *_ = line.split()
        if (near[-5:], far[-5:]) == ends:
            yield int(owner)
