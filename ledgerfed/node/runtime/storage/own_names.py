"""Hides what a node writes into its directory from git."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.gitignore import hide_from_git
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_NODE
from ledgerfed.node_files import FILES, FOLDERS

_OTHERS: Final = (
    "extent.json models.json forecasts forecasts-???????? certified.json metrics.jsonl statistics messages "
    "linked own-model.safetensors personal.safetensors app-state.safetensors "
    "bundles founded-*.json devnet.before-move-* .key.password* .sign-in.*"
)
"""Patterns for the built-in tasks' files, and for those whose names vary."""


def hide_directory(home: Path, *, is_ours: bool = False) -> None:
    """Keep a node's directory, or a workspace, out of git (`gitignore.hide_from_git`)."""
    names = [*" ".join(FILES.values()).split(), *FOLDERS, *_OTHERS.split()]
    hide_from_git(home, names, is_ours=is_ours or home.name == DEFAULT_NODE.name)
