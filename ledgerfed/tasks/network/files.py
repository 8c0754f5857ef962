"""The files that a node which trains a network keeps in its directory."""

from __future__ import annotations

from typing import Final

CERTIFIED: Final = "certified.json"
"""The certified rounds of a network (`tasks.network.record`)."""
OWN_MODEL: Final = "own-model.safetensors"
"""The model of a member that distils."""
