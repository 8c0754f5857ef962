"""The flags that the first release's commands share, and their defaults."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final

import typer

Rpc = Annotated[str, typer.Option("--rpc", help="The chain by URL (JSON-RPC over HTTP).")]
FederationPath = Annotated[Path, typer.Option("--federation", help="The federation file.", dir_okay=False)]
Keystore = Annotated[
    Path | None,
    typer.Option(help="The key, as a keystore v3 file; default: the key in LEDGERFED_PRIVATE_KEY."),
]
PasswordFile = Annotated[
    Path | None,
    typer.Option(help="A file with the keystore's password; default: LEDGERFED_KEY_PASSWORD_FILE, or ask."),
]
HiddenPath = Annotated[Path | None, typer.Option(hidden=True)]
"""A released flag of one of today's commands."""
DEFAULT_FEDERATION: Final = Path("federation.json")
DEFAULT_OWNER: Final = Path("ledgerfed-owner")


def names_directory(context: typer.Context) -> bool:
    """Return whether the command line has --dir, whose default is another one in the released spelling."""
    source = context.get_parameter_source("directory")
    return source is not None and source.name != "DEFAULT"
