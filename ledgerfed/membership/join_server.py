"""The inviter's side of an invitation: it answers partners that ask to join.

A partner repeats its question until the answer contains the federation file, so nothing is lost when either
side restarts.
"""

from __future__ import annotations

import ssl
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from typing import Any, Final

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from ledgerfed.errors import LedgerFedError, VerificationError, WrongServerError
from ledgerfed.ledger.endpoint import endpoints, for_partners
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.declared_sizes import FixedSize
from ledgerfed.membership.endpoint_notices import EndpointNotice
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import SECRET_BYTES, read_node, read_question, token_of, write_answer
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.long_polls import KNOWN_HEADER, LongPolls
from ledgerfed.membership.network_sizes import approves_sizes
from ledgerfed.membership.settings import Settings
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import from_hex, keccak
from ledgerfed.transport.peer import twin_at
from ledgerfed.transport.tunnel.address import JOIN_ENDPOINT
from ledgerfed.transport.tunnel.failures import DialError
from ledgerfed.transport.tunnel.services import Key
from ledgerfed.transport.tunnel.session import session_at
from ledgerfed.transport.web_server import listen, web_server

PATH, NODE_PATH = "/v1/join", "/v1/node"
LISTS_HEADER, TOKEN_HEADER = "Ledgerfed-Lists", "Ledgerfed-Token"
"""The first makes an inviter of 0.5.0 name all endpoints of a chain, and not only one. The second has the
token of another member's invitation."""
CONNECT_SECONDS: Final = 3.0
MAX_QUESTION_BYTES: Final = 1 << 14
INVITED, ASKED, APPROVED, MEMBER = "invited", "asked", "approved", "member"
ANSWER_KEYS: Final = ("state", "decisions", "chain", "federation")
FIXED: Final = "fixed"
"""A further key, once a federation on the scheme `sum` is founded: the size that it has fixed."""
TAKES_SIZES: Final = "takes_sizes"
"""The key that a network's answers have until the founding: the partner may declare a size."""
ONE_PORT: Final = "one_port"
"""A further key if the federation's addresses are one ports."""
NO_CHAIN, NO_ANCHOR_CHAIN = "none; give your own with --rpc", "http://"
"""What an answer says in place of a URL. Partners demand that the second begins as a URL does."""


@dataclass(frozen=True, slots=True)
class Host:
    """Answers partners' questions.

    `chain_url` is the chain's URL for partners, empty for none; `federation` returns the present federation
    file, None before the federation is founded. The decisions' `anchor_chain` is the founder's own: partners
    get `public_anchor_chain`, or what `for_partners` lets pass. `notices` returns the other members'.
    `is_one_port`: an address without a scheme means a one port in this federation.
    """

    signer: Signer
    book: Invitees
    decisions: Settings
    chain_url: str
    federation: Callable[[], FederationFile | None]
    public_anchor_chain: str | None = None
    notices: Callable[[], Iterable[EndpointNotice]] = tuple
    is_one_port: bool = False

    @property
    def anchor_url(self) -> str:
        """The URL of the anchors' chain for partners, empty for none."""
        return for_partners(self.decisions.anchor_chain, self.public_anchor_chain)

    def answer(self, question: bytes, token: bytes | None = None) -> bytes:
        """Return the signed answer to a partner's question; a question with a key is a request to join.

        `token` is that of another member's invitation.
        """
        guests = self._expected(token)
        name, body = read_question(question, {name: guest.secret for name, guest in guests.items()})
        guest = guests[name]
        if body:
            node = read_node(body)
            guest = self.book.change(name, lambda known: _current(known, guest).with_node(node))
        file = self.federation()
        state = _state(name, guest, file)
        chain, anchors = (",".join(endpoints(urls)) for urls in (self.chain_url, self.anchor_url))
        anchors = (anchors or NO_ANCHOR_CHAIN) if self.decisions.anchor_every else ""
        decisions = self.decisions if file is None else self.decisions.in_force(file.config, len(file.places))
        said: dict[str, Any] = {
            "state": state,
            "decisions": replace(decisions, anchor_chain=anchors).document(),
            "chain": chain or NO_CHAIN,
            "federation": file.document() if state == MEMBER and file is not None else None,
        }
        if (fixed := FixedSize.of(file, name)) is not None:
            said[FIXED] = fixed.document()
        is_founding_with_sizes = file is None and self.decisions.agrees_on_sizes
        is_joining_with_size = file is not None and approves_sizes(file.config) and name not in file.places
        if is_founding_with_sizes or is_joining_with_size:
            said[TAKES_SIZES] = True
        if self.is_one_port:
            said[ONE_PORT] = True
        return write_answer(self.signer, question, said)

    def asker(self, question: bytes, token: bytes | None) -> str:
        """Return the name of the invitee that asks; raises as `answer`."""
        return read_question(question, {name: one.secret for name, one in self._expected(token).items()})[0]

    def states(self) -> dict[str, str]:
        """Return the state that each invitee would be told."""
        file = self.federation()
        return {name: _state(name, guest, file) for name, guest in self.book.read().items()}

    def token_hashes(self) -> set[bytes]:
        """Return the hashes of the tokens of all who may ask here; one who has come and left may not."""
        file = self.federation()
        members = () if file is None else file.addresses
        guests = [one for one in self.book.read().values() if not one.arrived or one.address in members]
        own = {keccak(guest.secret if guest.passed_on else token_of(guest.secret)) for guest in guests}
        return own | {one.token_hash for notice in self.notices() for one in notice.expected.values()}

    def presence(self) -> bytes:
        """Return federation and address of the founder's node; nothing before the federation is founded."""
        file = self.federation()
        return b"" if file is None else file.federation.words() + self.signer.address

    def _expected(self, token: bytes | None) -> dict[str, Invitee]:
        """Return who may ask: this member's invitees, or with a token those of others who hold it."""
        guests = self.book.read()
        if token is None:
            return {name: guest for name, guest in guests.items() if not guest.passed_on}
        holders = {
            name: Invitee(token, replaces=one.replaces, passed_on=True)
            for notice in self.notices()
            for name, one in notice.expected.items()
            if one.token_hash == keccak(token)
        }
        for name, known in guests.items():
            if known.secret == token and (known.approved or name in holders):
                holders[name] = known
            elif not known.arrived and (known.approved or not known.passed_on):
                holders.pop(name, None)  # this join endpoint waits for somebody else of that name
        return holders


def _current(known: Invitee | None, asking: Invitee) -> Invitee:
    """Return the entry of the invitee who asks; a passed-on invitation takes an outdated one's place."""
    if known is not None and known.secret == asking.secret:
        return known
    if known is not None and not asking.passed_on:
        raise VerificationError("this invitation has just been replaced; ask for the new one")
    return asking


def _state(name: str, guest: Invitee, file: FederationFile | None) -> str:
    is_seated = file is not None and _is_seated(name, guest, file)
    return MEMBER if is_seated else APPROVED if guest.approved else ASKED if guest.address else INVITED


def _is_seated(name: str, guest: Invitee, file: FederationFile) -> bool:
    """Return whether an invitee is a member: approved here, or admitted under its name by the others."""
    return any(
        peer.address == guest.address and (guest.approved or peer.name == name) for peer in file.members
    )


def require_silent(url: str, federation: Federation, address: bytes, key: Key | None = None) -> None:
    """Raise ConflictError if the founder's node already runs at `url`; a one port wants its `key`.

    The answer is unsigned: this stops mistakes, not attackers. Once connected, the node also asks the
    members' network.
    """
    from requests import RequestException

    session, place = session_at(url, JOIN_ENDPOINT, key)
    place = place.rstrip("/")
    try:
        with session:
            answer = session.get(place + NODE_PATH, timeout=CONNECT_SECONDS)
    except RequestException, WrongServerError, DialError:
        return
    if answer.content == federation.words() + address:
        raise twin_at(place)


@contextmanager
def reception(
    host: Host | Callable[[], Host],
    address: str,
    port: int,
    tls: ssl.SSLContext | None = None,
    remedy: str = "change `address` in the founders' file",
) -> Iterator[int]:
    """Serve partners' questions while the `with` block lasts; a function gives the `host` for each anew.

    It yields the port, which the system picks if it is 0.

    Raises:
        ConfigurationError: the port is taken; the message ends with the `remedy`.
    """

    def present() -> Host:
        return host if isinstance(host, Host) else host()

    def token_of(request: Request) -> bytes | None:
        shown = request.headers.get(TOKEN_HEADER)
        return None if shown is None else from_hex("the token", shown, SECRET_BYTES)

    def answer(question: bytes, request: Request) -> bytes:
        return present().answer(question, token_of(request))

    async def tell(_: Request) -> Response:
        return Response(await run_in_threadpool(lambda: present().presence()))

    async def take(request: Request) -> Response:
        question = b""
        async for part in request.stream():
            question += part
            if len(question) > MAX_QUESTION_BYTES:
                return Response("a question is shorter\n", 413, media_type="text/plain")
        try:
            if (known := request.headers.get(KNOWN_HEADER)) is not None:
                name = await run_in_threadpool(lambda: present().asker(question, token_of(request)))
                await polls.hold(name, known)
            return Response(await run_in_threadpool(answer, question, request), media_type="application/json")
        except LedgerFedError as error:
            status = 403 if isinstance(error, VerificationError) else 409 if error.exit_code == 5 else 400
            return Response(f"{error}\n", status, media_type="text/plain; charset=utf-8")

    polls = LongPolls(lambda: present().states())
    app = Starlette(routes=[Route(PATH, take, methods=["POST"]), Route(NODE_PATH, tell)])
    server = web_server(app, tls, log_config=None, lifespan="off")
    with closing(listen(address, port, remedy)) as listener:
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()  # who asks before it serves waits
        try:
            with polls.running(lambda: present().book.directory):
                yield listener.getsockname()[1]
        finally:
            server.should_exit = True
            thread.join()
