"""The founder's side of an invitation: it answers partners that ask to join.

A partner repeats its question until the answer contains the federation file, so nothing is lost when either
side restarts.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from typing import Any, Final

import httpx
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from ledgerfed.errors import LedgerFedError, VerificationError
from ledgerfed.ledger.endpoint import for_partners
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import read_node, read_question, write_answer
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.membership.risk_settings import RiskDecisions
from ledgerfed.membership.settings import Decisions
from ledgerfed.network.peer import twin_at
from ledgerfed.network.web_server import listen, web_server
from ledgerfed.protocol.federation import Federation

PATH, NODE_PATH = "/v1/join", "/v1/node"
CONNECT_SECONDS: Final = 3.0
MAX_QUESTION_BYTES: Final = 1 << 14
INVITED, ASKED, APPROVED, MEMBER = "invited", "asked", "approved", "member"
ANSWER_KEYS: Final = ("state", "decisions", "chain", "federation")
NO_CHAIN, NO_ANCHOR_CHAIN = "none; give your own with --rpc", "http://"
"""What an answer says in place of a URL. Released partners refuse any further key, quote the first of these
in their error, and demand that the second begins as a URL does."""


@dataclass(frozen=True, slots=True)
class Host:
    """Answers partners' questions.

    `chain_url` is the chain's URL for partners, empty for none; `federation` returns the present federation
    file, None before the federation is founded. The decisions' `anchor_chain` is the founder's own: partners
    get `public_anchor_chain`, or what `for_partners` lets pass.
    """

    signer: Signer
    book: GuestBook
    decisions: Decisions | RiskDecisions
    chain_url: str
    federation: Callable[[], FederationFile | None]
    public_anchor_chain: str | None = None

    @property
    def anchor_url(self) -> str:
        """The URL of the anchors' chain for partners, empty for none."""
        return for_partners(self.decisions.anchor_chain, self.public_anchor_chain)

    def answer(self, question: bytes) -> bytes:
        """Return the signed answer to a partner's question; a question with a key is a request to join."""
        guests = self.book.read()
        name, body = read_question(question, {name: guest.secret for name, guest in guests.items()})
        guest = guests[name]
        if body:
            node = read_node(body)
            guest = self.book.change(name, lambda known: (known or guest).with_node(node))
        file = self.federation()
        seated = file is not None and guest.approved and guest.address in {p.address for p in file.members}
        state = MEMBER if seated else APPROVED if guest.approved else ASKED if guest.address else INVITED
        anchors = (self.anchor_url or NO_ANCHOR_CHAIN) if self.decisions.anchor_every else ""
        said: dict[str, Any] = {
            "state": state,
            "decisions": replace(self.decisions, anchor_chain=anchors).document(),
            "chain": self.chain_url or NO_CHAIN,
            "federation": file.document() if seated and file is not None else None,
        }
        return write_answer(self.signer, question, said)

    def presence(self) -> bytes:
        """Return federation and address of the founder's node; nothing before the federation is founded."""
        file = self.federation()
        return b"" if file is None else file.federation.words() + self.signer.address


def require_silent(url: str, federation: Federation, address: bytes) -> None:
    """Raise ConflictError if the founder's node already runs at `url`.

    The answer is unsigned: this stops mistakes, not attackers. Once connected, the node also asks the
    members' network.
    """
    try:
        answer = httpx.get(url.rstrip("/") + NODE_PATH, timeout=CONNECT_SECONDS, trust_env=False)
    except (httpx.HTTPError, httpx.InvalidURL):
        return
    if answer.content == federation.words() + address:
        raise twin_at(url)


@contextmanager
def reception(host: Host, address: str, port: int) -> Iterator[None]:
    """Serve partners' questions over HTTP while the `with` block lasts."""

    async def tell(_: Request) -> Response:
        return Response(await run_in_threadpool(host.presence))

    async def take(request: Request) -> Response:
        question = b""
        async for part in request.stream():
            question += part
            if len(question) > MAX_QUESTION_BYTES:
                return Response("a question is shorter\n", 413, media_type="text/plain")
        try:
            return Response(await run_in_threadpool(host.answer, question), media_type="application/json")
        except LedgerFedError as error:
            status = 403 if isinstance(error, VerificationError) else 409 if error.exit_code == 5 else 400
            return Response(f"{error}\n", status, media_type="text/plain; charset=utf-8")

    app = Starlette(routes=[Route(PATH, take, methods=["POST"]), Route(NODE_PATH, tell)])
    server = web_server(app, log_config=None, lifespan="off")
    with closing(listen(address, port, "change `address` in the founders' file")) as listener:
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()  # who asks before it serves waits
        try:
            yield
        finally:
            server.should_exit = True
            thread.join()
