"""The parameters that several routes take, as types by which FastAPI validates and documents them.

`DeskOf` and `StudiesOf` are no part of a request: they hand a route the server's own objects. The *desk* has
the settings and the index of the chain's events, and opens a `View`, one snapshot of one federation. A member
is called a *node* here, and is numbered by its index in the contract's registry of keys.
"""

from __future__ import annotations

import re
from typing import Annotated, Any, cast

from fastapi import Depends, Path, Query, Request
from pydantic import Field

from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import from_hex
from ledgerfed_api.patterns import ROUND_PATTERN
from ledgerfed_api.site.study_directory import StudyDirectory
from ledgerfed_api.view import Desk, View

_ADDRESS = re.compile("0x[0-9a-fA-F]{40}")
_INDEX = re.compile("[0-9]{1,7}")


def _desk(request: Request) -> Desk:
    return cast(Desk, request.app.state.desk)


def _studies(request: Request) -> StudyDirectory:
    return cast(StudyDirectory, request.app.state.studies)


DeskOf = Annotated[Desk, Depends(_desk)]
StudiesOf = Annotated[StudyDirectory, Depends(_studies)]
FederationId = Annotated[
    str,
    Path(
        min_length=1,
        max_length=128,
        description="Address of the contract, or the federation's name if no other here has it",
        examples=["0x5fbdb2315678afecb367f032d93f642f64180aa3"],
    ),
]
RoundId = Annotated[
    str,
    Path(
        pattern=ROUND_PATTERN,
        description="A number, head, latest (the newest with a model), finalized, genesis, or a transcript",
        examples=["finalized"],
    ),
]
NodeId = Annotated[
    str,
    Path(
        min_length=1,
        max_length=64,
        description="Registry index of a node, its name, or a key that it had",
        examples=["3"],
    ),
]
StudyName = Annotated[
    str, Path(max_length=512, description="The study, as /v1/studies names it", examples=["table1"])
]
RoundQuery = Annotated[
    str,
    Query(
        alias="round",
        pattern=ROUND_PATTERN,
        description="The round, as in a path",
        examples=["3"],
    ),
]
RoundNumber = Annotated[int, Field(ge=0, lt=1 << 32)]
NodeQuery = Annotated[int, Query(alias="node", ge=0, lt=1 << 20, description="Registry index", examples=[3])]


def _described(name: str, description: str) -> dict[str, Any]:
    """Return the description of a text that a page reads with `query.single_values`."""
    schema = {"type": "string", "description": description}
    return {"name": name, "in": "query", "required": False, "description": description, "schema": schema}


DATA_PARAMETER = _described("data", "The data set that a custodian reviews")
MAPPING_PARAMETERS = [
    _described("row", "The row of the review's mapping that tries another column"),
    _described("column", "That column's heading"),
]
NEXT_PARAMETER = _described("next", "The page to which the sign-in leads")
PROVIDER_PARAMETERS = [
    _described(name, "From the provider (RFC 6749, section 4.1.2)")
    for name in ("state", "code", "error", "error_description")
]


def member_of(view: View, name: str) -> int:
    """Return the registry index of the node with an index or a name, or that had a key last.

    Raises:
        NotFoundError: there is none.
    """
    count = len(view.state.members)
    node: int | None
    if _ADDRESS.fullmatch(name):
        node = _find_last_holder(view, from_hex("the address", name.lower(), 20))
    elif _INDEX.fullmatch(name):
        node = int(name)
    else:
        node = next((index for index in range(count) if view.name(index) == name), None)
    if node is None or node >= count:
        raise NotFoundError(f"node {name} is not registered; the federation has {count} nodes")
    return node


def _find_last_holder(view: View, address: bytes) -> int | None:
    """Return the index that had a key in the newest epoch (run of rounds) with that key; None if none had."""
    if not any(address):  # zeros mark the place of a member that has left
        return None
    for epoch in reversed(view.state.epochs):
        if address in epoch.members:
            return epoch.members.index(address)
    return None
