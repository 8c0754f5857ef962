"""The directory in which a simulation leaves its chain and its nodes' stores."""

from __future__ import annotations

from os import PathLike
from pathlib import Path

from ledgerfed.errors import ConfigurationError, InvalidValueError


def workspace_of(workspace: object) -> Path | None:
    """Return the argument `workspace` as a path; InvalidValueError: it is no path, or that of a file."""
    if workspace is None:
        return None
    if not isinstance(workspace, str | PathLike) or Path(workspace).is_file():
        raise InvalidValueError(f'workspace is a new directory, such as "workspace"; got {workspace!r:.80}')
    return Path(workspace)


def require_empty(workspace: Path) -> None:
    """Raise ConfigurationError unless the directory is new or empty."""
    if workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
