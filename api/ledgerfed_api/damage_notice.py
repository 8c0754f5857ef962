"""Says on pages which stored files are damaged, and how to mend them."""

from __future__ import annotations

from typing import Final

from ledgerfed.display.wording import Wording
from ledgerfed.limits import some_of
from ledgerfed.node.runtime.health.concerns import Concern
from ledgerfed.node.runtime.storage.showcase import is_simulated
from ledgerfed_api.view import Desk

_FROM_A_COPY: Final = (
    "Put an intact copy back, from a backup or from this federation's audit bundle. Or start over: "
    "the demo with --fresh, or a simulation in a new directory."
)
_FROM_A_MEMBER: Final = Wording(
    "The running node fetches such a file from another member. If this notice stays, start this node and "
    "another member's, or put an intact copy back.",
    "The node fetches such a file from another site. If this notice stays, tell your IT.",
    is_for_it=True,
)


def damage_concern(desk: Desk) -> Concern | None:
    """Return the notice of a directory that has damaged blobs."""
    names = [digest.hex() for digest in desk.blob_check.find_damaged()]
    if not names:
        return None
    files = "A stored file is" if len(names) == 1 else f"{len(names)} stored files are"
    plain = f"{files} damaged, so this copy of the audit trail is incomplete."
    remedy = _FROM_A_COPY if is_simulated(desk.store.directory) else _FROM_A_MEMBER
    places = some_of([f"blobs/{name[:2]}/{name[2:4]}/{name}" for name in names])
    return Concern("damage", Wording(f"{plain[:-1]}: {places}.", plain, is_for_it=True), remedy, stops=True)
