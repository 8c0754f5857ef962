"""Released spellings of federations."""

from __future__ import annotations

import typer


def add(app: typer.Typer) -> None:
    """Add them to the command line."""
