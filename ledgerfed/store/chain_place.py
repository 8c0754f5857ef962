"""Records which chain a workspace uses: its own development chain, or the URL used last."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole

OWN_CHAIN: Final = "devnet"
"""The folder in which a workspace keeps a chain of its own."""
BEHIND: Final = "chain.behind"
"""Stands beside that chain while it may lack blocks that the members know."""
FILE: Final = "chain.url"


def remember_chain(directory: Path, url: str) -> None:
    """Store the URL of the chain that was used last, for its owner alone: it may hold a key."""
    write_whole(directory / FILE, f"{url}\n".encode(), private=True)


def remembered_chain(directory: Path) -> str | None:
    """Return the stored URL; None if the workspace has used no chain."""
    try:
        return (directory / FILE).read_text("utf-8").strip()
    except FileNotFoundError:
        return None
