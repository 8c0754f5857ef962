"""The partner's side of an invitation: it asks at a join endpoint, and accepts only signed answers."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any, Final

import requests
import urllib3

from ledgerfed.errors import (
    ConfigurationError,
    ConflictError,
    InvalidValueError,
    NewerVersionError,
    VerificationError,
    WaitTimeoutError,
    WrongServerError,
)
from ledgerfed.membership.declared_sizes import FixedSize
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import Invitation, read_answer, write_question
from ledgerfed.membership.join_server import (
    ANSWER_KEYS,
    FIXED,
    LISTS_HEADER,
    NO_ANCHOR_CHAIN,
    NO_CHAIN,
    ONE_PORT,
    PATH,
    TAKES_SIZES,
    TOKEN_HEADER,
)
from ledgerfed.membership.long_polls import HOLD_SECONDS, KNOWN_HEADER
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.task import settings_class
from ledgerfed.protocol.canonical import fields
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.task import BUILT_IN, task_in_settings
from ledgerfed.transport import MAX_MESSAGE_BYTES
from ledgerfed.transport.pins import split_pin
from ledgerfed.transport.tunnel.address import JOIN_ENDPOINT
from ledgerfed.transport.tunnel.failures import Cause, DialError
from ledgerfed.transport.tunnel.session import session_at

ANSWER_SECONDS: Final = 10.0


@dataclass(frozen=True, slots=True)
class Welcome:
    """An answer: the state of the request, the decisions, the chain's URLs (empty if it names none),
    and the federation file once the partner is a member. `keeper` is the address of who has answered.
    `fixed` is set once the members' sizes are. `is_one_port` is as in `Host`. A join endpoint that
    `takes_sizes` is that of a network: before its founding, and from rules 10 for any new member."""

    state: str
    decisions: Settings
    chain_url: str
    federation: FederationFile | None
    keeper: bytes = b""
    fixed: FixedSize | None = None
    is_one_port: bool = False
    takes_sizes: bool = False

    @property
    def anchor_url(self) -> str:
        """The URL of the anchors' chain; empty if there are no anchors, or the founder names none."""
        return "" if self.decisions.anchor_chain == NO_ANCHOR_CHAIN else self.decisions.anchor_chain


class KeptConnection:
    """Keeps the connection to a join endpoint from one question to the next, until it fails or is closed.

    Each new one costs both sides two handshakes of TLS.
    """

    def __init__(self) -> None:
        self._kept: dict[tuple[str, bytes], tuple[requests.Session, str]] = {}

    @contextmanager
    def session(self, url: str, token_hash: bytes) -> Iterator[tuple[requests.Session, str]]:
        """Yield what `session_at` returns."""
        kept = self._kept.pop((url, token_hash), None)
        session, place = session_at(url, JOIN_ENDPOINT, token_hash) if kept is None else kept
        with ExitStack() as on_failure:
            on_failure.enter_context(session)
            yield session, place
            on_failure.pop_all()
        self._kept[url, token_hash] = session, place

    def close(self) -> None:
        while self._kept:
            _, (session, _) = self._kept.popitem()
            session.close()


def ask(
    invitation: Invitation,
    body: Mapping[str, Any] | None = None,
    task: str | None = None,
    known: str | None = None,
    *,
    connection: KeptConnection | None = None,
) -> Welcome:
    """Return the inviter's answer, or another's if it is away; a `node_document` as `body` asks to join.

    `task` is the one that the partner has named; no other plug-in is loaded. The answer may take a while if
    the state is still the `known` one.
    Raises:
        WaitTimeoutError: no join endpoint answers.
        NewerVersionError: the inviter runs a later release.
        ConfigurationError: the federation has another task, or a plug-in that is not named.
    """
    if connection is None:
        with closing(KeptConnection()) as for_once:
            return ask(invitation, body, task, known, connection=for_once)
    waits = {} if known is None else {KNOWN_HEADER: known}
    try:
        return _ask_at(invitation, body or {}, waits, task, connection)
    except WaitTimeoutError:
        for door in invitation.others:
            there = replace(invitation, url=door.url, founder=door.keeper, secret=invitation.token)
            with suppress(WaitTimeoutError, VerificationError):  # it may not have heard of the invitation
                if there.is_pinned:
                    headers = waits | {TOKEN_HEADER: to_hex(invitation.token)}
                    return _ask_at(there, body or {}, headers, task, connection)
        raise


def _ask_at(
    invitation: Invitation,
    body: Mapping[str, Any],
    headers: Mapping[str, str],
    task: str | None,
    connection: KeptConnection,
) -> Welcome:
    question = write_question(invitation, body)
    token = invitation.secret if TOKEN_HEADER in headers else invitation.token
    try:
        status, answer = _post(connection, invitation.url, question, headers, keccak(token))
    except DialError as error:
        lasting = {Cause.NOT_INVITED: VerificationError, Cause.WRONG_PIN: WrongServerError}
        raise lasting.get(error.cause, WaitTimeoutError)(f"the inviter cannot be asked: {error}") from error
    except (requests.RequestException, urllib3.exceptions.HTTPError) as error:
        remedy = "it must run `ledgerfed up`"
        if not invitation.is_pinned or isinstance(error, requests.exceptions.SSLError):
            remedy += ", and if it has changed `private` since, send you a new line"
        raise WaitTimeoutError(
            f"the inviter's node at {split_pin(invitation.url)[0]} does not answer ({type(error).__name__}); "
            f"{remedy}"
        ) from error
    if status != requests.codes.ok:
        kind = {403: VerificationError, 409: ConflictError}.get(status, InvalidValueError)
        raise kind(f"the inviter refuses: {answer.decode('utf-8', 'replace').strip()[:500]}")
    said = read_answer(answer, question, invitation.founder)
    require_named(task_in_settings(said.get("decisions")), task)
    decided = settings_class(said.get("decisions"))
    fixed = FixedSize.from_document(said.pop(FIXED)) if FIXED in said else None
    is_one_port = said.pop(ONE_PORT, False) is True
    takes_sizes = said.pop(TAKES_SIZES, False) is True
    if unknown := [*sorted(said.keys() - {*ANSWER_KEYS}), *decided.unknown_keys(said.get("decisions"))]:
        raise NewerVersionError(
            f"the inviter runs a later release, whose answer has {', '.join(unknown)}; upgrade ledgerfed"
        )
    fields("the founder's answer", said, ANSWER_KEYS)
    chain = "" if said["chain"] == NO_CHAIN else str(said["chain"])
    file = None if said["federation"] is None else FederationFile.from_text(json.dumps(said["federation"]))
    decisions = decided.from_document(said["decisions"])
    state, keeper = str(said["state"]), invitation.founder
    return Welcome(state, decisions, chain, file, keeper, fixed, is_one_port, takes_sizes)


def require_named(task: object, named: str | None) -> None:
    """Raise ConfigurationError unless a federation's task is the one that is `named`, or needs no naming."""
    if named is None and task not in BUILT_IN:
        raise ConfigurationError(
            f"the federation runs the task {task!r:.80}, which this release of ledgerfed does not have; if "
            "it is a plug-in whose code you trust, install it and name it with --task, else upgrade ledgerfed"
        )
    if named not in (None, task):
        raise ConfigurationError(
            f"the federation runs the task {task!r:.80}, not {named!r}; correct --task, or ask the inviter"
        )


def _post(
    connection: KeptConnection, url: str, question: bytes, headers: Mapping[str, str], token_hash: bytes
) -> tuple[int, bytes]:
    """Return status and body of the answer; not decompressed, as a short one could expand without end."""
    sent = {"Accept-Encoding": "identity", LISTS_HEADER: "1", **headers}
    patience = ANSWER_SECONDS + HOLD_SECONDS * (KNOWN_HEADER in headers)
    with (
        connection.session(url, token_hash) as (session, place),
        session.post(
            place + PATH, question, headers=sent, timeout=(ANSWER_SECONDS, patience), stream=True
        ) as response,
    ):
        answer: bytes = response.raw.read(MAX_MESSAGE_BYTES + 1, decode_content=False)
    if len(answer) > MAX_MESSAGE_BYTES:
        raise InvalidValueError(
            f"{place} answers with more than {MAX_MESSAGE_BYTES} bytes; is it the inviter's node?"
        )
    return response.status_code, answer
