"""What several commands take, and what it is by default."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.limits import MOST_HORIZON
from ledgerfed.protocol.hashing import from_hex
from ledgerfed.runtime.storage import directory

TargetColumn = Annotated[
    str | None, typer.Option(help="The column to forecast, or of outcomes; default: detected.")
]
TimeColumn = Annotated[str | None, typer.Option(help="The column of timestamps; default: detected.")]
SeriesColumn = Annotated[
    str | None,
    typer.Option(help="The column that names the series, or several: shop,item. `columns`: each is one."),
]
MemberColumn = Annotated[
    str | None, typer.Option(help="The column that names the member; default: each series is one.")
]
Sheet = Annotated[str | None, typer.Option(help="The sheet of an Excel workbook; default: detected.")]
Freq = Annotated[
    str | None, typer.Option(help="The frequency, such as D, B, MS or '15 minutes'; default: detected.")
]
Agg = Annotated[str | None, typer.Option(help="How several rows of one period become one: sum, mean, ...")]
Timezone = Annotated[str | None, typer.Option(help="The local time zone, such as Europe/Berlin.")]
Country = Annotated[str | None, typer.Option(help="Use this country's public holidays, such as DE or DE-BY.")]
Query = Annotated[str | None, typer.Option(help="The SQL query for a database URL: SELECT …")]
KeepUnusual = Annotated[
    bool, typer.Option("--keep-unusual", help="Keep outliers: values many times as large as usual.")
]
Task = Annotated[
    str,
    typer.Option(
        help="forecast: a series' next values; risk: the probability of an event; network: a --client."
    ),
]
Privacy = Annotated[
    str, typer.Option(help="open: members read each other's updates; secure-sum: they learn only sums.")
]
Modalities = Annotated[
    list[str] | None,
    typer.Option("--modality", metavar="NAME=PATH", help="A modality's table, by name; repeatable."),
]
Predictors = Annotated[
    list[str] | None,
    typer.Option(metavar="COLUMNS", help="Risk: use only these columns of the table, such as age,sex."),
]
Categories = Annotated[
    list[str] | None, typer.Option(metavar="COLUMNS", help="Risk: columns whose numbers are codes of levels.")
]
MinEvents = Annotated[
    int | None,
    typer.Option(min=1, help="Risk: the least events, and non-events, behind an open update; default: 5."),
]
Family = Annotated[
    str | None,
    typer.Option(
        help="Your local model, for updates and forecasts: a name of `ledgerfed models`; default: auto, "
        "which selects one for each series."
    ),
]
Families = Annotated[
    list[str] | None,
    typer.Option(
        "--family",
        metavar="[MEMBER=]NAME",
        help="The model family of all members, or of one; repeatable. Default: auto, which selects.",
    ),
]
Level = Annotated[float, typer.Option(help="The level of confidence intervals, in per cent.")]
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
RowsAhead = Annotated[int, typer.Option(help=f"How many steps ahead to forecast, 1 to {MOST_HORIZON}.")]
Picture = Annotated[Path | None, typer.Option("--plot", help="Write a plot (PNG, SVG or PDF) to this file.")]
ChainFound = Annotated[
    str | None, typer.Option(help="The chain's JSON-RPC URL; default: the last one, or the embedded devnet.")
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
Rounds = Annotated[
    int | None, typer.Option(min=1, help="End after this round, or when a risk model has converged.")
]
Poll = Annotated[float, typer.Option(min=0.01, help="Least seconds between polls of the chain while idle.")]
OpenPage = Annotated[bool, typer.Option("--open", help="Open this member's dashboard in your browser.")]
Decided = Annotated[
    Path, typer.Option("--file", help="The founder's settings, as `init` writes them.", dir_okay=False)
]
DEFAULT_FILE = directory.DEFAULT_FILE


def listed(urls: Sequence[str] | str | None) -> str | None:
    """Return the endpoints of a repeated option as one text with commas; None if it was not given."""
    return urls if urls is None or isinstance(urls, str) else ",".join(urls) if urls else None


def addresses_in(members: str) -> tuple[bytes, ...]:
    """Return the addresses that `Members` names, in any letter case; InvalidValueError: one is none."""
    return tuple(from_hex("a member", address.strip().lower(), 20) for address in members.split(","))
