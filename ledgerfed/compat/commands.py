"""Adds the commands and flags of earlier releases to the command line."""

from __future__ import annotations

import typer

from ledgerfed.compat import evaluate, federations


def add_released_spellings(app: typer.Typer) -> None:
    """Add every released spelling that today's commands lack; each loads its code when it runs."""
    federations.add(app)
    evaluate.add(app)
