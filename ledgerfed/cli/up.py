"""`ledgerfed up`: run a member's node."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Unpack

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import FIRST_OF_CLIENT, with_flags
from ledgerfed.cli.process import run_in_terminal
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.errors import ConfigurationError
from ledgerfed.sdk.keywords import IGNORE, ReadingKeywords, UpKeywords

SIMULATED = Path("ledgerfed-simulated")


class _UpFlags(UpKeywords, ReadingKeywords, total=False):
    """The command also takes how `--simulate` reads its table."""

    ignore: Annotated[Sequence[str], IGNORE]


@with_flags(
    "file rpc directory rounds poll",
    "following simulate target time series keep_unusual page as_json public_rpc anchor_chain",
    options.FIRST_OF_READING,
    "family private listen",
    FIRST_OF_CLIENT,
)
def up(
    simulate: Annotated[
        str | None, typer.Option(help="Try it: a process for each series of this table, on this machine.")
    ] = None,
    target: Annotated[str | None, typer.Option(help="With --simulate: the column to forecast.")] = None,
    time: Annotated[str | None, typer.Option(help="With --simulate: the column of times.")] = None,
    series: Annotated[
        str | None,
        typer.Option(help="With --simulate: the column that names the series; `columns`: each is one."),
    ] = None,
    page: options.OpenPage = False,
    as_json: options.AsJson = False,
    page_port: options.PagePort = None,
    **given: Unpack[_UpFlags],
) -> None:
    """Run this member's node.

    The founder's node waits for its partners, deploys the smart contract and admits later members. After
    Ctrl-C or a crash, the same command resumes. The options from --client on change a partner's settings
    from now on.

    A partner starts with `ledgerfed join`. `ledgerfed serve` shows the dashboard without taking part in
    rounds, and `ledgerfed simulate` tries a table without nodes.

    Example: ledgerfed up  # Start or resume your node

    Example: ledgerfed up --simulate shops.csv --open  # Try real nodes on this machine, one for each series
    """
    columns = {"target": target, "time": time, "series": series}
    if simulate is not None and page_port is not None:
        raise ConfigurationError("--page-port is for a member's own node; leave out --simulate")
    if simulate is not None:
        raise typer.Exit(_simulate(simulate, columns, given, as_json=as_json))
    file = given["file"]
    if given["ignore"] or any(column is not None for column in columns.values()):
        raise ConfigurationError(
            f"--target, --time, --series and --ignore belong to --simulate; otherwise edit {file}"
        )
    if any(given.get(keyword) is not None for keyword in ReadingKeywords.__annotations__):
        raise ConfigurationError(
            f"--freq, --agg, --timezone, --country, --season, --time-format, --where and --sheet belong to "
            f"--simulate; otherwise edit {file}, or give them to `ledgerfed join`"
        )
    from ledgerfed.sdk.node import node_to_start

    node = node_to_start(given, page=page)
    raise typer.Exit(run_in_terminal(node, TerminalReporter(as_json=as_json), browser=page, port=page_port))


def _simulate(table: str, columns: dict[str, str | None], given: _UpFlags, *, as_json: bool) -> int:
    """Run a process for each series of the table, and return the exit code."""
    from ledgerfed.sdk.values import client_of, source_of

    if not client_of(given).is_empty:
        raise ConfigurationError("--simulate trains no network; leave out --client and its options")
    if given["family"] is not None:
        raise ConfigurationError(
            "--family is for one partner's node; `ledgerfed simulate --family` tries families"
        )
    if given["private"] or given["listen"] is not None:
        raise ConfigurationError("--private and --listen are for a member's own node; leave out --simulate")
    from ledgerfed.cli.up_simulated import run_simulated

    directory = Path(given["directory"])
    home = SIMULATED if directory == options.DEFAULT_NODE else directory
    source = source_of(table, {**given, **columns})
    return run_simulated(source, home, given["rounds"], given["poll"], as_json=as_json)
