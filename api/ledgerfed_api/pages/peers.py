"""The peer graph: how the node of this directory hears each other member."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.display.text import without_middle
from ledgerfed.protocol.change import VACANT
from ledgerfed.transport.peers_note import silence
from ledgerfed_api.view import View

ROW: Final = 44
"""The height of a member in the graph."""
_ORDER: Final = ("silent", "direct", "indirect")


@dataclass(frozen=True, slots=True)
class Link:
    """How a member is heard; `kind` is direct, indirect or silent, and `url` is where it listens."""

    node: int
    name: str
    kind: str
    words: str
    url: str | None
    delay: float | None
    messages: int

    @property
    def label(self) -> str:
        """The name, short enough for the graph."""
        return without_middle(self.name, 20)


def peer_graph(view: View, name: Callable[[int], str], age: int, note: Mapping[str, Any]) -> dict[str, Any]:
    """Return the links in a node's note of some age, the silent ones first; members that left have none."""
    members, seen = view.state.members, {peer["index"]: peer for peer in note.get("peers", ())}
    links = [
        Link(node, name(node), *_heard(peer, age), peer["url"], peer["delay"], peer["messages"])
        for node, peer in seen.items()
        if node >= len(members) or members[node] != VACANT
    ]
    links.sort(key=lambda link: _ORDER.index(link.kind))
    own = min(set(range(len(seen) + 1)) - set(seen))
    return {"links": links, "here": name(own), "own_url": note.get("url"), "row": ROW}


def _heard(peer: Mapping[str, Any], age: int) -> tuple[str, str]:
    if peer["silent"] is None:
        return "silent", "not heard yet"
    if (seconds := silence(peer, age)) is not None:
        return (
            "silent",
            f"silent for {seconds:.0f} s" if seconds < 120 else f"silent for {seconds / 60:,.0f} min",
        )
    return ("direct", "directly") if peer["is_linked"] else ("indirect", "through others")
