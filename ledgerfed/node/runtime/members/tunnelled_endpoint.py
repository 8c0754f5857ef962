"""A member's join endpoint on its one port."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.join_server import Host, reception
from ledgerfed.store.port_note import read_port_note
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import CHAIN, JOIN_ENDPOINT
from ledgerfed.transport.tunnel.services import LOOPBACK, Service, offered, offering


@contextmanager
def tunnelled_endpoint(home: Path, signer: Signer, host: Callable[[], Host], address: str) -> Iterator[None]:
    """Answer those whom the `host` expects, on the open one port that others dial at `address`."""
    key = TlsKey(signer)
    answering = partial(_through, home, host, address, key.pin)
    with reception(answering, LOOPBACK, 0, key.server_context()) as port:
        service = Service(port, admits=key.vouched.__eq__, invitations=lambda: host().token_hashes())
        with offering(key, JOIN_ENDPOINT, service):
            yield


def _through(home: Path, host: Callable[[], Host], address: str, pin: str) -> Host:
    """Return who answers a caller that may reach nothing but this port."""
    is_usual, answering = read_port_note(home).is_usual, host()
    if not is_usual and offered(pin, CHAIN) is not None:
        answering = replace(answering, chain_url=address + pin)
    return replace(answering, is_one_port=is_usual)
