"""An invitation and the letters about it: who was not invited learns nothing and gets nowhere."""

from __future__ import annotations

import asyncio
import socket
import textwrap
import threading
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import StreamingResponse
from starlette.routing import Route
from support.federations.founding_settings import DECISIONS
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE

from ledgerfed.errors import (
    ConflictError,
    InvalidValueError,
    NotFoundError,
    VerificationError,
    WaitTimeoutError,
)
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import Invitation, fingerprint, node_document
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.join_client import ask
from ledgerfed.membership.join_server import (
    APPROVED,
    ASKED,
    INVITED,
    MEMBER,
    PATH,
    Host,
    reception,
    require_silent,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.transport import MAX_MESSAGE_BYTES, Peer
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.web_server import web_server

pytestmark = pytest.mark.integration

FOUNDER, SOUTH, STRANGER = (demo_key(8, index) for index in range(3))
SECRET = bytes(range(16))
URL = "tcp://127.0.0.1:9200"
NODE = Peer(SOUTH.address, URL, tls=TlsKey(SOUTH).vouched)


@pytest.fixture
def book(tmp_path: Path) -> Invitees:
    book = Invitees(tmp_path)
    book.change("south", lambda _: Invitee(SECRET))
    return book


@pytest.fixture
def invitation(book: Invitees):
    """The invitation of a founder who listens; `founded` in the guest book's place decides what it says."""
    port = reserved_port()
    host = Host(FOUNDER, book, DECISIONS, "http://chain", lambda: _file(book))
    with reception(host, "127.0.0.1", port):
        yield Invitation("south", f"http://127.0.0.1:{port}", FOUNDER.address, SECRET)


def _file(book: Invitees) -> FederationFile | None:
    """A federation with South in it as soon as the guest book has approved it."""
    if not book.read()["south"].approved:
        return None
    config = DECISIONS.configuration(4, 1.0)
    keys = [FOUNDER, SOUTH, demo_key(8, 5), demo_key(8, 6)]
    members = tuple(Peer(key.address, URL) for key in keys)
    return FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, members)


def test_an_invitation_survives_a_mail_program() -> None:
    invitation = Invitation("Süd", "http://north.example:9100", FOUNDER.address, SECRET)
    who, _, text = invitation.to_text().partition(":")
    assert who == "Süd"
    assert Invitation.from_text("\n  ".join(textwrap.wrap(text, 40))) == invitation
    changed = [text[:at] + ("a" if text[at] != "a" else "b") + text[at + 1 :] for at in (20, 50, 90)]
    for broken in (text[:-9], text[4:], "lf1.", "hello", text + "é", *changed):
        with pytest.raises(InvalidValueError, match="is no whole invitation"):
            Invitation.from_text(broken)


def test_a_partner_is_told_what_was_decided_and_joins_once_it_is_approved(
    invitation: Invitation, book: Invitees
) -> None:
    seen = ask(invitation)
    assert (seen.state, seen.decisions, seen.federation) == (INVITED, DECISIONS, None)
    with pytest.raises(NotFoundError, match="has not asked to join yet"):
        book.approve("south")
    assert ask(invitation, node_document(NODE)).state == ASKED
    book.approve("south")
    welcome = ask(invitation, node_document(NODE))
    assert (welcome.state, welcome.federation) == (MEMBER, _file(book))


def test_a_copy_of_a_founder_notices_that_its_door_is_open(invitation: Invitation, book: Invitees) -> None:
    federation = Federation(31337, b"\x07" * 20)
    require_silent(invitation.url, federation, FOUNDER.address)  # not founded yet
    ask(invitation, node_document(NODE))
    book.approve("south")
    require_silent(invitation.url, federation, STRANGER.address)
    with pytest.raises(ConflictError, match="already uses this key"):
        require_silent(invitation.url, federation, FOUNDER.address)


def test_a_pass_that_another_key_has_signed_is_refused(invitation: Invitation) -> None:
    forged = node_document(NODE) | {"address": to_hex(STRANGER.address)}
    with pytest.raises(VerificationError, match="a TLS pass"):
        ask(invitation, forged)


def test_who_does_not_hold_the_secret_is_refused(invitation: Invitation) -> None:
    for wrong in (replace(invitation, secret=bytes(16)), replace(invitation, name="west")):
        with pytest.raises(VerificationError, match="there is no such invitation"):
            ask(wrong)


def test_an_approved_invitation_is_good_for_one_key(invitation: Invitation, book: Invitees) -> None:
    ask(invitation, node_document(Peer(STRANGER.address)))
    ask(invitation, node_document(NODE))  # before the approval, the fingerprint decides
    assert fingerprint(book.approve("south").address or b"") == fingerprint(SOUTH.address)
    with pytest.raises(ConflictError, match="used with the key"):
        ask(invitation, node_document(Peer(STRANGER.address)))


@pytest.mark.threat("O2")
def test_the_key_that_is_approved_is_the_one_that_was_compared(
    invitation: Invitation, book: Invitees
) -> None:
    """Whoever has read the invitation could ask with its own key while the founder is on the telephone."""
    ask(invitation, node_document(NODE))
    compared = book.read()["south"].address
    ask(invitation, node_document(Peer(STRANGER.address)))
    with pytest.raises(ConflictError, match="asks with another key by now"):
        book.approve("south", compared)
    ask(invitation, node_document(Peer(FOUNDER.address)))
    with pytest.raises(ConflictError, match="another member's key"):
        book.approve("south", FOUNDER.address, [FOUNDER.address])


def test_an_answer_that_the_founder_has_not_signed_is_not_believed(invitation: Invitation) -> None:
    with pytest.raises(VerificationError, match="the founder's answer"):
        ask(replace(invitation, founder=STRANGER.address))


@pytest.mark.threat("B9")
def test_an_answer_without_an_end_is_not_read_to_the_end(invitation: Invitation) -> None:
    async def endless() -> AsyncIterator[bytes]:
        yield bytes(MAX_MESSAGE_BYTES + 1)
        await asyncio.sleep(PATIENCE)

    async def answer(_: Request) -> StreamingResponse:
        return StreamingResponse(endless())

    server = web_server(Starlette(routes=[Route(PATH, answer, methods=["POST"])]), log_config=None)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        try:
            with pytest.raises(InvalidValueError, match="answers with more than"):
                ask(replace(invitation, url=f"http://127.0.0.1:{listener.getsockname()[1]}"))
        finally:
            server.should_exit = server.force_exit = True
            thread.join()


def test_an_approved_partner_waits_for_the_founding(tmp_path: Path) -> None:
    book, port = Invitees(tmp_path), reserved_port()
    book.change("south", lambda _: Invitee(SECRET, NODE, approved=True))
    with reception(Host(FOUNDER, book, DECISIONS, "", lambda: None), "127.0.0.1", port):
        invitation = Invitation("south", f"http://127.0.0.1:{port}", FOUNDER.address, SECRET)
        welcome = ask(invitation, node_document(NODE))
    assert (welcome.state, welcome.federation) == (APPROVED, None)
    with pytest.raises(WaitTimeoutError, match="must run `ledgerfed up`"):
        ask(invitation)
