"""What a node sees of the others, noted down while it runs, for whoever looks into its directory."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.files import write_whole
from ledgerfed.transport.peer_tracker import SILENT_SECONDS

if TYPE_CHECKING:
    from ledgerfed.transport.node_transport import NodeTransport
    from ledgerfed.transport.peer_tracker import PeerStatus

FILE: Final = "peers.json"
NOTE_SECONDS: Final = 5.0


class PeersNote:
    """Notes down what a node sees of the others, every NOTE_SECONDS; `transport` is None if it has none."""

    def __init__(self, home: Path, transport: NodeTransport | None) -> None:
        self._path, self.transport = home / FILE, transport
        self._written = -NOTE_SECONDS
        self._said: Mapping[str, Any] = {}
        self._seen: Mapping[str, Any] = {"url": None, "peers": []}

    def is_due(self) -> bool:
        """Return whether it is time to write the file, even if nothing has changed."""
        return time.monotonic() - self._written >= NOTE_SECONDS

    def look(
        self,
        under_way: Mapping[str, Any],
        facts: Mapping[str, Any] | None = None,
        besides: Mapping[str, Any] | None = None,
    ) -> None:
        """Write the file if it is time, or if the round `under_way` or the `facts` have changed.

        `facts` and `besides` are further keys of the note. Without a transport the peers stay as last seen.
        """
        said, transport = {"under_way": under_way, **(facts or {})}, self.transport
        if self.is_due() or said != self._said:
            self._written, self._said = time.monotonic(), said
            if transport is not None:
                self._seen = {"url": transport.url, "peers": [*map(_plain, transport.sights())]}
                self._seen = {**self._seen, "link_failures": transport.link_failures()}
            document = {"at": int(time.time()), **self._seen, **said, **(besides or {})}
            write_whole(self._path, json.dumps(document).encode())


def _plain(sight: PeerStatus) -> dict[str, object]:
    return {one.name: getattr(sight, one.name) for one in fields(sight)}


def read_note(home: Path) -> tuple[int, dict[str, Any]]:
    """Return how many seconds old the newest note in a node's directory is, and the note."""
    document = json.loads((home / FILE).read_text("utf-8"))
    return max(0, int(time.time()) - document["at"]), document


def note_error(home: Path, message: str) -> None:
    """Add to the note that the node has just ended on an error; OSError: the disk refuses."""
    now = int(time.time())
    try:
        _, document = read_note(home)
    except OSError, ValueError, KeyError, TypeError:  # it has written none yet, or that is damaged
        document = {"at": now, "url": None, "peers": []}
    document |= {"stopped": True, "error": message, "error_at": now}
    write_whole(home / FILE, json.dumps(document).encode())


def sitting_out(note: Mapping[str, Any]) -> str | None:
    """Return a sentence on why the node of a note sends no update, None if it does."""
    found = note.get("under_way", {}).get("sits_out")
    return f"This member sent no update in round {found['round']}: {found['why']}" if found else None


def awaits_batch(note: Mapping[str, Any]) -> bool:
    """Return whether the node of a note sends no update only because it has no batch for a secure sum yet."""
    return bool((note.get("under_way", {}).get("sits_out") or {}).get("waits"))


def silence(peer: Mapping[str, Any], age: int) -> float | None:
    """Return for how many seconds a peer of a note of some age has been silent, None if it is not."""
    silent: float | None = peer["silent"]
    return None if silent is None or silent + age <= SILENT_SECONDS else silent + age
