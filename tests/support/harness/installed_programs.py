"""PostgreSQL and Node.js, which `make test` takes from conda-forge."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

INSTALLED: Final = Path(sys.prefix) / "programs"


def program(name: str) -> Path:
    """Return the path of a program.

    Raises:
        FileNotFoundError: it is not installed.
    """
    found = INSTALLED / "bin" / name
    if not found.exists():
        raise FileNotFoundError(f"{name} is missing: run `make test`, which installs it")
    return found
