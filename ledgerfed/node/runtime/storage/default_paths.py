"""Where commands look for a node's directory and the founder's file, unless they are told."""

from __future__ import annotations

from pathlib import Path
from typing import Final

DEFAULT_NODE: Final = Path("ledgerfed-node")
DEFAULT_FILE: Final = Path("federation.toml")
