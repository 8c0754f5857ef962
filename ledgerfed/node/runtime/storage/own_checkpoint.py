"""The two hashes with which this site confirms another member's report (`audit.checkpoint`).

Rules:
- they come from the events that the site's node has kept, so they need no chain and no word of its host;
- kept events that end before the last round that the node has noted are damaged, and are not used;
- the chain is asked only by `own_checkpoint`, for what the site has not kept, or if an endpoint is named.
"""

from __future__ import annotations

from pathlib import Path

from ledgerfed.audit.checkpoint import Checkpoint, checkpoints
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.replay.events import Genesis
from ledgerfed.store.kept_history import KeptHistory


def kept_checkpoint(directory: Path, federation: Federation, number: int | None = None) -> Checkpoint | None:
    """Return that of a round, by default the last, as the directory has kept it; None if it has not."""
    sight = read_sight(directory)
    noted = sight.standing.last_certified if sight is not None and sight.standing is not None else None
    events = [event for _, told in KeptHistory(directory, federation).load() for event in told]
    if not any(isinstance(event, Genesis) for event in events):
        return None
    found = checkpoints(events)
    if max(found) < (noted or 0):
        return None
    return found.get(max(found) if number is None else number)


def own_checkpoint(directory: Path, number: int | None, rpc: str | None) -> tuple[Checkpoint, bool]:
    """Return the checkpoint of a round, by default the last, and whether the directory had kept it.

    Raises:
        NotFoundError: this round is not certified.
        LedgerFedError: the chain is needed, and is away or has another history.
    """
    file = require_founded(directory, rpc)
    if rpc is None and (kept := kept_checkpoint(directory, file.federation, number)) is not None:
        return kept, True
    from ledgerfed.audit.round_checks import same
    from ledgerfed.node.runtime.storage.audit_export import read_events
    from ledgerfed.node.runtime.storage.workspace import chain_of, connect

    with chain_of(directory, rpc, or_copy=True) as url:
        found = Checkpoint.of(read_events(connect(url, file), file.deployed_in), number)
    same("the genesis hash on the chain", found.genesis, file.genesis_transcript)
    return found, False
