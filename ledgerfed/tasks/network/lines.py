"""The lines of `federation.toml` that only the founder of a network has."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.founder_file import FounderFile, comments_of, setting_lines
from ledgerfed.membership.modality_tables import spelled
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.own_port import OwnPorts
from ledgerfed.membership.table_options import OPTIONS
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.tasks.network.options import Rounds
from ledgerfed.tasks.network.settings import NO_SECURE_SUMS, WINDOW_SECONDS, NetworkDecisions

_OF_ROUNDS: Final = comments_of(Rounds)
_OF_WINDOWS: Final = {
    "commit_seconds": "the longest wait for updates; nobody can change these three later",
    "score_seconds": "for scores: each committee member pulls all updates and evaluates them",
    "certify_seconds": "for signatures: each committee member combines the updates",
}
_OF_CLIENT: Final = {
    "client": "your own code; it stays on this machine, and each partner names its own",
    "options": "keywords for the function that makes the client",
    "config": "what its methods get besides the round, as from a Flower server",
    "config_function": "takes the round, and returns further keys of `config`",
    "python": "the interpreter that runs it",
    "time_limit": "seconds for each call of the client; then its process is ended",
    "workdir": "the folder in which it runs",
    "public": "members distil on this data set; each has its own copy, and partners learn its hash",
    "mlflow": "the MLflow server or SQLite file that gets your client's metrics",
    "size": "your number of training examples, which all members see; after the founding a vote changes it",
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
    text = setting_lines(decisions.CONSTANTS) + setting_lines(decisions.plan.as_written(), _OF_ROUNDS)
    text += setting_lines({name: getattr(decisions, name) for name in _OF_WINDOWS}, _OF_WINDOWS)
    text += f'privacy = "{OPEN}"  # the only mode of this task: members read the updates of all others\n'
    if inputs is None:
        return text
    return f"{text}transformer = {spelled(inputs)}  # members train the built-in model for this task\n"


def client_text(client: OwnClient) -> str:
    """Return the lines of `[own]` on the founder's client."""
    values = {name: getattr(client, name) for name in _OF_CLIENT} | {"time_limit": client.seconds}
    if client.spec is None:
        values |= {"client": None, "config": client.config or None}
    return setting_lines(values, _OF_CLIENT)


def without_rounds(file: FounderFile) -> tuple[FounderFile, dict[str, Any]]:
    """Return the file without its rounds' plan and windows, and those as fields of its decisions."""
    if file.privacy is not None:
        raise InvalidValueError(NO_SECURE_SUMS)
    if "rules" in file.shared:
        raise InvalidValueError("rules is no setting: a new federation has the newest; remove it")
    shared = dict(file.shared)
    rounds: dict[str, Any] = {name: shared.pop(name) for name in WINDOW_SECONDS if name in shared}
    rounds["plan"] = NetworkPlan.taken_from(shared)
    return replace(file, shared=shared), rounds


def read_client(file: FounderFile) -> OwnClient:
    """Return the client in `[own]`; InvalidValueError: a key is misplaced or malformed."""
    own, of_client = file.own, field_names(OwnClient)
    for name in filter(own.__contains__, (*_OF_ROUNDS, *_OF_WINDOWS, "transformer")):
        raise InvalidValueError(f"{name} concerns all members; move it above [own]")
    for name in filter(file.written.__contains__, of_client):
        raise InvalidValueError(f"{name} concerns your own node; move it below [own]")
    for name in sorted(own.keys() - {*of_client, *_OF_NODE, *field_names(OwnPorts), *OPTIONS}):
        raise InvalidValueError(f"{name} is no setting of [own]; a client's are {', '.join(_OF_CLIENT)}")
    return file.optional_client() or OwnClient()


def read_own_client(file: FounderFile) -> OwnClient:
    """Return the client in `[own]`, which must name the founder's own code; raises as `read_client`."""
    client = read_client(file)
    if client.spec is None:
        raise InvalidValueError('client in [own] names your client, such as "client.py:make_client"; set it')
    return client


def require_no_tables(file: FounderFile) -> None:
    """Raise InvalidValueError if the file of a founder with its own client has a key on tables."""
    shared = file.shared.keys() & {"target", "horizon", "country"}
    own = file.own.keys() & {"data", "family", *OPTIONS}
    modalities = [f"[modalities.{name}]" for name in file.modalities]
    for name in (*sorted(shared | own), *modalities):
        raise InvalidValueError(
            f"{name} has no effect, as your client reads its own data; remove it, or give it to the client "
            "in `options`"
        )
