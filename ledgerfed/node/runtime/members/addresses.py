"""Addresses that a member names after the founding: whom its node dials besides, and where it listens.

A partner's are in `joined.json`, with those of `join`. The founder's peers are in a file of their own, since
no command rewrites its `federation.toml`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.own_port import usual_address
from ledgerfed.node.runtime.running import Again
from ledgerfed.node.runtime.storage.directory import JOINED, remember, remembered
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.transport import Links
from ledgerfed.transport.links import contact

FOUNDERS_PEERS: Final = "peers.txt"
"""One address on each line."""
NONE: Final = "none"
"""In place of an address: forget those that were named before."""


def add_peers(home: Path, texts: Sequence[str]) -> None:
    """Let a member's node dial these addresses too; InvalidValueError: one is wrong, or they are too many."""
    startup = remembered(home)
    before = founders_peers(home) if startup is None else startup.links.contacts
    named = [contact(usual_address(home, text)) for text in texts if text != NONE]
    keys = {known.partition("#")[0]: known for known in (*(() if NONE in texts else before), *named)}
    try:
        peers = Links(contacts=tuple(keys.values())).contacts
    except InvalidValueError as error:
        raise InvalidValueError(f"{error}; `ledgerfed up --peer {NONE}` forgets the earlier ones") from error
    if startup is None:
        write_whole(home / FOUNDERS_PEERS, "".join(f"{peer}\n" for peer in peers).encode())
    else:
        remember(home, replace(startup, links=replace(startup.links, contacts=peers)))


def listen_at(home: Path, url: str) -> None:
    """Let a partner's node listen at a URL from now on; ConfigurationError: this member is the founder."""
    if (startup := remembered(home)) is None:
        raise ConfigurationError("the founder's node listens at `address` in its settings; leave out --at")
    remember(home, replace(startup, address=url))


def founders_peers(home: Path) -> tuple[str, ...]:
    """Return the addresses that a founder has named with commands; ConfigurationError: they are damaged."""
    path = home / FOUNDERS_PEERS
    try:
        return tuple(map(contact, path.read_text("utf-8-sig").split()))
    except FileNotFoundError:
        return ()
    except (OSError, ValueError, InvalidValueError) as error:
        raise ConfigurationError(f"{path} is damaged: {error}; delete it, and give --peer again") from error


def with_founders_peers(home: Path, contacts: Sequence[str]) -> tuple[str, ...]:
    """Return these contacts, and after them those that the founder has named with commands."""
    return tuple(dict.fromkeys((*contacts, *founders_peers(home))))


def readdressed(home: Path, setup: NodeSetup) -> NodeSetup:
    """Return a node's setup with the addresses that its directory has now."""
    if (startup := remembered(home)) is not None:
        return replace(setup, url=startup.url, bind=startup.bind, links=startup.links)
    contacts = with_founders_peers(home, setup.links.contacts)
    return replace(setup, links=replace(setup.links, contacts=contacts))


class AddressWatch:
    """Makes a running node connect anew when a command has changed its addresses."""

    def __init__(self, home: Path, setup: NodeSetup) -> None:
        self._home, self._setup = home, setup
        self._stamps: object = None

    def look(self) -> None:
        """Raise Again if the directory has other addresses than the node."""
        stamps = [file_stamp(self._home / name) for name in (JOINED, FOUNDERS_PEERS)]
        if stamps != self._stamps:
            self._stamps = stamps
            if readdressed(self._home, self._setup) != self._setup:
                raise Again
