"""Wakes the threads of a running node when its directory has changed, from any process.

A thread waits on an event that `watching` sets. Who changes the directory calls `notify`, which sends a
datagram to a socket that is named after the directory, in Linux's abstract namespace. It carries nothing: the
threads read the files. Nothing announces an edit by hand, so a thread also looks after LONGEST_WAIT.
"""

from __future__ import annotations

import hashlib
import logging
import os
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from ledgerfed.store.study_folders import consortium_home

HAS_SOCKETS: Final = sys.platform == "linux"
LONGEST_WAIT: Final = 5.0 if HAS_SOCKETS else 0.5
_log = logging.getLogger(__name__)
_lock: Final = threading.Lock()
_watchers: Final[dict[bytes, list[Callable[[], None]]]] = {}


def notify(directory: Path) -> None:
    """Wake whoever watches a node's directory, or that of one of its studies."""
    _send(_address(directory))


@contextmanager
def watching(directory: Path, wake: Callable[[], None]) -> Iterator[None]:
    """Call `wake` from another thread after each `notify`, while the block lasts."""
    address = _address(directory)
    with _lock:
        if address not in _watchers:
            _watchers[address] = []
            _listen(address)
        _watchers[address].append(wake)
    try:
        yield
    finally:
        with _lock:
            _watchers[address].remove(wake)
        _send(address)  # the listener ends with its last watcher


def _address(directory: Path) -> bytes:
    home = os.fsencode(consortium_home(directory).resolve())
    return b"\0ledgerfed " + hashlib.sha256(home).hexdigest().encode()


def _send(address: bytes) -> None:
    if HAS_SOCKETS:
        with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(
                b".", socket.MSG_DONTWAIT, address
            )  # it fails if no node runs, or one is due anyway


def _listen(address: bytes) -> None:
    if not HAS_SOCKETS:
        return
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    try:
        listener.bind(address)
    except OSError as error:
        listener.close()
        _log.info("commands cannot wake this node (%s); it looks every %g s", error, LONGEST_WAIT)
        return
    threading.Thread(target=_pass_on, args=(listener, address), name="wakeups", daemon=True).start()


def _pass_on(listener: socket.socket, address: bytes) -> None:
    while True:
        listener.recv(1)
        with _lock:
            if not (watchers := tuple(_watchers[address])):
                listener.close()
                del _watchers[address]
                return
        for wake in watchers:
            wake()
