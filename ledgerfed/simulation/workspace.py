"""The directory in which a simulation leaves its chain and its nodes' stores.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ConfigurationError


def require_empty(workspace: Path) -> None:
    """Raise ConfigurationError unless the directory is new or empty."""
    if workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
