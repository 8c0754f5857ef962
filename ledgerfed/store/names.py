"""The members' names, as the federation file in a workspace has them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

FOUNDED: Final = "founded.json"
"""The federation file in a workspace (`membership.federation_file`)."""


def read_names(directory: Path) -> tuple[str, ...]:
    """Return the members' names by registry index, as far as the workspace knows them."""
    try:
        members = json.loads((directory / FOUNDED).read_text("utf-8"))["members"]
        return tuple(member["name"] or f"member {index}" for index, member in enumerate(members))
    except OSError, ValueError, KeyError, TypeError:
        return ()
