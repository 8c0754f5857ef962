"""The lines of `federation.toml` that only the founder of a network has."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.modality_tables import spelled
from ledgerfed.membership.own_client import TRANSFORMER, OwnClient
from ledgerfed.membership.table_options import OPTIONS
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.tasks.network.settings import NetworkDecisions

_OF_ROUNDS: Final = {
    "rule": "how the admitted updates become the next model; docs/networks.md lists the rules",
    "top_k": "the share of its differences that a member sends, such as 0.05; the rest follow later",
    "bits": "8 or 16, for each difference",
    "gossip_steps": "so many times members train and average with their neighbours before a round",
    "stale_rounds": "a slow member's update still counts so many rounds later",
    "stale_discount": "the factor on its weight for each of them",
}
_OF_WINDOWS: Final = {
    "commit_seconds": "the longest wait for updates; nobody can change these three later",
    "score_seconds": "for scores: each validator pulls all updates and evaluates them",
    "certify_seconds": "for signatures: each validator combines the updates",
}
_OF_CLIENT: Final = {
    "client": "your own code; it stays on this machine, and each partner names its own",
    "options": "keywords for the function that makes the client",
    "config": "what its methods get besides the round, as from a Flower server",
    "python": "the interpreter that runs it",
    "time_limit": "seconds for each call of the client; then its process is ended",
    "workdir": "the folder in which it runs",
    "public": "members distil on this data set; each has its own copy, and partners learn its hash",
}
_OF_NODE: Final = (
    "member",
    "data",
    "address",
    "peers",
    "family",
    "private",
    "public_rpc",
    "public_anchor_chain",
)


def network_text(decisions: NetworkDecisions, inputs: str | None) -> str:
    """Return the lines on rounds; `inputs` is the task whose files the built-in Transformer reads."""
    text = f'task = "{NETWORK}"\n' + _lines(decisions.plan.as_written(), _OF_ROUNDS)
    text += _lines({name: getattr(decisions, name) for name in _OF_WINDOWS}, _OF_WINDOWS)
    if inputs is None:
        return text
    return f"{text}transformer = {spelled(inputs)}  # members train the built-in model for this task\n"


def client_text(client: OwnClient) -> str:
    """Return the lines of `[own]` on the founder's client."""
    values = {name: getattr(client, name) for name in _OF_CLIENT} | {"time_limit": client.seconds}
    if client.spec is None:
        values |= {"client": None, "config": client.config or None}
    return _lines({name: value for name, value in values.items() if value is not None}, _OF_CLIENT)


def own_client(
    own: Mapping[str, Any], above: Collection[str], file: Path, task: str | None
) -> OwnClient | None:
    """Return the client in `[own]`; InvalidValueError: a key is misplaced or malformed.

    `above` are the file's other keys. `task` is that of the Transformer or NETWORK; None without a network.
    """
    given = {name: own[name] for name in field_names(OwnClient) if name in own}
    misplaced = [name for name in (*_OF_ROUNDS, *_OF_WINDOWS, "transformer") if name in own]
    mine = [name for name in field_names(OwnClient) if name in above]
    if task is None:
        for name in (*mine, *given):
            raise InvalidValueError(f'{name} needs task = "{NETWORK}"; remove it')
        return None
    for name in misplaced:
        raise InvalidValueError(f"{name} concerns all members; move it above [own]")
    for name in mine:
        raise InvalidValueError(f"{name} concerns your own node; move it below [own]")
    for name in sorted(own.keys() - {*given, *_OF_NODE, *OPTIONS}):
        raise InvalidValueError(f"{name} is no setting of [own]; a client's are {', '.join(_OF_CLIENT)}")
    if task == NETWORK and given.get("client", TRANSFORMER) == TRANSFORMER:
        raise InvalidValueError('client in [own] names your client, such as "client.py:make_client"; set it')
    if task != NETWORK and "public" in given:
        raise InvalidValueError("public is for a client of your own; remove it, or remove transformer")
    return OwnClient(**given).resolved(file.parent)


def _lines(values: Mapping[str, Any], comments: Mapping[str, str]) -> str:
    return "".join(f"{name} = {spelled(value)}  # {comments[name]}\n" for name, value in values.items())
