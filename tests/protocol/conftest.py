"""The script of the golden vectors as a module: `golden.evidence()`, `golden.FEDERATION` and so on."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
import write_vectors

VECTORS = Path(__file__).parents[1] / "vectors"


@pytest.fixture(scope="session")
def golden() -> ModuleType:
    return write_vectors


@pytest.fixture(scope="session")
def pinned() -> Callable[[str], dict[str, Any]]:
    """`pinned("leaf")` is what stands in tests/vectors/leaf.json."""

    def read(name: str) -> dict[str, Any]:
        return json.loads((VECTORS / f"{name}.json").read_text(encoding="utf-8"))

    return read
