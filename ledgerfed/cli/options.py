"""What several commands take, and what it is by default."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.protocol.hashing import from_hex
from ledgerfed.runtime import directory

TargetColumn = Annotated[str | None, typer.Option(help="The column to forecast; found if it is clear.")]
TimeColumn = Annotated[str | None, typer.Option(help="The column of times; found if it is clear.")]
SeriesColumn = Annotated[
    str | None, typer.Option(help="The column that names the series; `columns`: each column is one.")
]
Query = Annotated[str | None, typer.Option(help="What to ask a database: SELECT …")]
KeepUnusual = Annotated[
    bool, typer.Option("--keep-unusual", help="Values many times as large as usual are right.")
]
AsJson = Annotated[bool, typer.Option("--json", help="Print JSON, one object a line.")]
DEFAULT_NODE = directory.DEFAULT_NODE
NodeDirectory = Annotated[Path, typer.Option("--dir", help="Your node's directory.", file_okay=False)]
OneSeries = Annotated[str | None, typer.Option("--series", help="Only the series of this name.")]
Tables = Annotated[
    list[Path] | None,
    typer.Argument(
        help="CSV, Excel or Parquet: one file with all series, or one for each; none: an example."
    ),
]
RowsAhead = Annotated[int, typer.Option(min=1, max=1000, help="How many rows ahead to forecast.")]
Picture = Annotated[
    Path | None, typer.Option("--plot", help="Write a picture (PNG, SVG or PDF) to this file.")
]
ChainFound = Annotated[
    str | None, typer.Option(help="The chain by URL; default: where it was last, or the embedded one.")
]
Members = Annotated[
    str | None, typer.Option(help="The addresses that you know, by index, separated by commas.")
]
DEMO = Path("ledgerfed-demo")
Workspace = Annotated[
    Path,
    typer.Option(
        "--dir",
        default_factory=lambda: DEFAULT_NODE if DEFAULT_NODE.exists() else DEMO,
        show_default=f"{DEFAULT_NODE} if it is there, else {DEMO}",
        help="The directory of a node, or of the demonstration.",
        file_okay=False,
    ),
]
Rounds = Annotated[int | None, typer.Option(min=1, help="End after this round; default: never.")]
Poll = Annotated[float, typer.Option(min=0.01, help="Seconds between looks at the chain.")]
OpenPage = Annotated[bool, typer.Option("--open", help="Open this member's page in your browser.")]
Decided = Annotated[
    Path, typer.Option("--file", help="The founders' decisions, as `init` writes them.", dir_okay=False)
]
DEFAULT_FILE = directory.DEFAULT_FILE


def addresses_in(members: str) -> tuple[bytes, ...]:
    """Return the addresses that `Members` names, in any letter case; InvalidValueError: one is none."""
    return tuple(from_hex("a member", address.strip().lower(), 20) for address in members.split(","))
