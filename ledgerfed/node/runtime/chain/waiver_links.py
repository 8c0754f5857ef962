"""Carries waivers between a node and the embedded chain's host, as signed requests on the members' links."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.chain.waiver import WAIVE, WAIVES, Waiver
from ledgerfed.node.runtime.chain.waiving import Waiving
from ledgerfed.transport.crowd import crowd_factor
from ledgerfed.transport.node_transport import NodeTransport

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.skipping import Skipping

FULL_WINDOWS: Final = "full-windows"
"""The file by which a member's directory says that its node waives nothing."""
ANSWER_SECONDS: Final = 1.0


def wants_full_windows(home: Path, said: bool | None) -> bool:
    """Return whether the member never waives; the directory remembers what it has `said` at this start."""
    if said:
        write_whole(home / FULL_WINDOWS, b"")
    elif said is not None:
        (home / FULL_WINDOWS).unlink(missing_ok=True)
    return (home / FULL_WINDOWS).exists()


@contextmanager
def exchanging(
    waiving: Waiving, links: NodeTransport, index: int, host: bytes, skipping: Skipping | None
) -> Iterator[None]:
    """Send the waivers of member `index` to the `host`; with `skipping` it is the host, and collects all."""

    def send(data: bytes) -> None:
        seats = [peer.address for peer in links.peers]
        waiving.crowd_factor = crowd_factor(len(seats))
        if skipping is not None:
            take(index, data)
        elif host in seats:
            links.request_bulk(seats.index(host), WAIVE, data, index, ANSWER_SECONDS)

    def take(sender: int, data: bytes) -> bytes:
        if skipping is not None:
            waiver = Waiver.from_bytes(data)
            skipping.take(links.peers[sender].address, waiver)
            skipping.ask_the_others(waiver.until, ask)
        return b""

    def ask(until: int) -> Iterator[tuple[bytes, Waiver]]:
        question = until.to_bytes(8, "big")
        if own := waiving.answer(index, question):
            yield host, Waiver.from_bytes(own)
        for member, answer in links.request_all(WAIVES, question, index):
            with suppress(InvalidValueError):  # a faulty member has not waived
                yield links.peers[member].address, Waiver.from_bytes(answer)

    def answer(sender: int, question: bytes) -> bytes:
        waiving.crowd_factor = crowd_factor(len(links.peers))
        return waiving.answer(sender, question) if links.peers[sender].address == host else b""

    links.serve(index, WAIVE, take)
    links.serve(index, WAIVES, answer)
    with waiving.sending(send):
        yield
