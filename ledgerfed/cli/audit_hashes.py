"""`ledgerfed audit hashes`: what a member tells an auditor, who has the report of another member."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.protocol.hashing import to_hex

if TYPE_CHECKING:
    from ledgerfed.audit.checkpoint import Checkpoint


def audit_hashes(
    directory: options.Workspace,
    of_round: Annotated[
        int | None,
        typer.Option("--round", min=0, help="The round that the report names; default: the last certified."),
    ] = None,
    rpc: Annotated[
        str | None, typer.Option(help="Ask this chain endpoint, not what your node has recorded.")
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Print the two hashes that confirm a report.

    Every member has the same two for a round. Give all lines to whoever checks another member's report with
    `ledgerfed audit verify`. They disclose no data, and your node need not run.

    Example: ledgerfed audit hashes --study sepsis --round 12
    """
    from ledgerfed.node.runtime.storage.own_checkpoint import own_checkpoint

    point, is_kept = own_checkpoint(directory, of_round, rpc)
    source = "As far as this site's node has followed the chain" if is_kept else "On the chain as read now"
    document = point.document() | {"source": "node" if is_kept else "chain"}
    emit(document, as_json=as_json, lines=[*point.lines(), *_what_followed(point, source)])


def _what_followed(point: Checkpoint, source: str) -> Iterator[str]:
    if point.newest > point.round:
        yield f"{source}, later rounds are certified, up to round {point.newest}."
    elif point.later:
        yield f"{source}, no later round is certified."
        yield f"To cover the {point.later_events} too, add --transcript {to_hex(point.last)}"
    else:
        yield f"{source}, nothing has followed round {point.round}."
