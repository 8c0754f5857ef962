"""`ledgerfed init`: from a table to the founders' decisions."""

from __future__ import annotations

from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.released import keep_released


def init(
    table: Annotated[str, typer.Argument(help="Your table: CSV, Excel, Parquet or a database URL.")],
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    query: options.Query = None,
    keep_unusual: options.KeepUnusual = False,
    name: Annotated[str | None, typer.Option(help="The federation's name; default: the target's.")] = None,
    members: Annotated[int, typer.Option(min=4, max=1024, help="The number of founding members.")] = 4,
    file: options.Decided = options.DEFAULT_FILE,
    as_json: options.AsJson = False,
) -> None:
    """Profile your table, and write federation.toml.

    The file holds the federation's settings, as the table suggests them. Edit it before `ledgerfed up`.

    Example: ledgerfed init north.csv --target riders
    """
    from ledgerfed.runtime.init import write_settings
    from ledgerfed.tables.member import Source

    written = write_settings(file, Source(table, target, time, series, query, keep_unusual), name, members)
    lines = [
        *written.table_notes,
        *written.choices,
        f"wrote {file}: read it, change what you like, and start with `ledgerfed up`",
        "partners on other machines need an address that they reach: change `address` in it first",
    ]
    decisions = written.founder.decisions.document()
    document = {"file": str(file), "notes": list(written.table_notes), "decisions": decisions}
    emit(document, as_json=as_json, lines=lines)


keep_released(__name__)
