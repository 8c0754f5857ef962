"""`ledgerfed peers`: what a member's node sees of the others."""

from __future__ import annotations

from typing import Any

from ledgerfed.cli import options
from ledgerfed.cli.output import aligned, emit
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.transport.peers_note import FILE, read_note, silence, sitting_out


def peers(directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False) -> None:
    """Show this node's peer connections.

    Who is reached directly or through others, how fast each answers, what came from it, and who is silent.

    Example: ledgerfed peers
    """
    from ledgerfed.store.directory_version import require_known

    require_known(directory)
    try:
        age, document = read_note(directory)
        seen = document["peers"]
        shown, absent = _shown(seen, age), sitting_out(document)
    except FileNotFoundError as error:
        raise NotFoundError(
            f"no node has met others in {directory}; start it, or name its directory with --dir"
        ) from error
    except (ValueError, KeyError, TypeError) as error:
        raise ConfigurationError(f"{directory / FILE} is damaged; the node writes it anew") from error
    place = document["url"] or "nowhere: this node dials the others"
    lines = [f"{age} s ago; others dial {place}", *aligned(shown), *([absent] if absent else [])]
    found = {"age": age, "url": document["url"], "peers": seen, "sits_out": absent}
    emit(found, as_json=as_json, lines=lines)


def _shown(peers: list[dict[str, Any]], age: int) -> dict[str, list[str]]:
    """Return a table: a row a member."""
    return {
        "member": [peer["name"] for peer in peers],
        "reached": [_reached(peer, age) for peer in peers],
        "answers in": ["" if p["delay"] is None else f"{1000 * p['delay']:.0f} ms" for p in peers],
        "messages": [f"{peer['messages']:,}" for peer in peers],
        "kB": [f"{peer['bytes'] / 1000:,.0f}" for peer in peers],
        "can be dialled at": [peer["url"] or "-" for peer in peers],
    }


def _reached(peer: dict[str, Any], age: int) -> str:
    if peer["silent"] is None:
        return "not yet"
    if (silent := silence(peer, age)) is not None:
        return f"silent for {silent:.0f} s"
    return "directly" if peer["is_linked"] else "through others"
