"""The partner's side of an invitation: it asks the founder's node and accepts only signed answers."""

from __future__ import annotations

import json
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

import httpx

from ledgerfed.errors import (
    ConflictError,
    InvalidValueError,
    NewerVersionError,
    VerificationError,
    WaitTimeoutError,
)
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import Invitation, read_answer, write_question
from ledgerfed.membership.join_server import ANSWER_KEYS, NO_ANCHOR_CHAIN, NO_CHAIN, PATH
from ledgerfed.membership.risk_settings import RiskDecisions, decisions_class
from ledgerfed.membership.settings import Decisions
from ledgerfed.network import MAX_MESSAGE_BYTES
from ledgerfed.protocol.canonical import fields

ANSWER_SECONDS: Final = 10.0


@dataclass(frozen=True, slots=True)
class Welcome:
    """The founder's answer: the state of the request, the decisions, the chain's URL (empty if the founder
    names none), and the federation file once the partner is a member."""

    state: str
    decisions: Decisions | RiskDecisions
    chain_url: str
    federation: FederationFile | None

    @property
    def anchor_url(self) -> str:
        """The URL of the anchors' chain; empty if there are no anchors, or the founder names none."""
        return "" if self.decisions.anchor_chain == NO_ANCHOR_CHAIN else self.decisions.anchor_chain


def ask(invitation: Invitation, body: Mapping[str, Any] | None = None) -> Welcome:
    """Return the founder's answer; with a `node_document` as `body`, it is a request to join.

    WaitTimeoutError: the founder's node does not answer. NewerVersionError: it runs a later release.
    """
    question = write_question(invitation, body or {})
    try:
        status, answer = _post(invitation.url + PATH, question)
    except httpx.HTTPError as error:
        raise WaitTimeoutError(
            f"the founder's node at {invitation.url} does not answer ({type(error).__name__}); it must run "
            "`ledgerfed up`"
        ) from error
    if status != httpx.codes.OK:
        kind = {403: VerificationError, 409: ConflictError}.get(status, InvalidValueError)
        raise kind(f"the founder refuses: {answer.decode('utf-8', 'replace').strip()[:500]}")
    said = read_answer(answer, question, invitation.founder)
    decided = decisions_class(said.get("decisions"))
    if unknown := [*sorted(said.keys() - {*ANSWER_KEYS}), *decided.unknown_keys(said.get("decisions"))]:
        raise NewerVersionError(
            f"the founder runs a later release, whose answer has {', '.join(unknown)}; upgrade ledgerfed"
        )
    fields("the founder's answer", said, ANSWER_KEYS)
    chain = "" if said["chain"] == NO_CHAIN else str(said["chain"])
    file = None if said["federation"] is None else FederationFile.from_text(json.dumps(said["federation"]))
    return Welcome(str(said["state"]), decided.from_document(said["decisions"]), chain, file)


@cache
def _authorities() -> ssl.SSLContext:
    """Return the certificate authorities for a founder's https:// address; loading them takes 0.1 s."""
    return httpx.create_ssl_context()


def _post(url: str, question: bytes) -> tuple[int, bytes]:
    """Return status and body of the answer; not decompressed, as a short one could expand without end."""
    answer = bytearray()
    with httpx.stream(
        "POST",
        url,
        content=question,
        headers={"Accept-Encoding": "identity"},
        timeout=ANSWER_SECONDS,
        verify=_authorities(),
        trust_env=False,
    ) as response:
        for part in response.iter_raw():
            answer += part
            if len(answer) > MAX_MESSAGE_BYTES:
                raise InvalidValueError(
                    f"{url} answers with more than {MAX_MESSAGE_BYTES} bytes; is it the founder's node?"
                )
        return response.status_code, bytes(answer)
