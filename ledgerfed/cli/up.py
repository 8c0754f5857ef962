"""`ledgerfed up`: run a member's node."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.errors import ConfigurationError
from ledgerfed.runtime.directory import held, remember, remembered
from ledgerfed.runtime.inputs import require_table_spared

SIMULATED = Path("ledgerfed-simulated")


def up(
    file: options.Decided = options.DEFAULT_FILE,
    rpc: Annotated[
        str | None, typer.Option(help="The chain by URL; default: one that runs inside this node.")
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    rounds: options.Rounds = None,
    poll: options.Poll = 1.0,
    following: Annotated[
        list[Path] | None,
        typer.Option("--next", help="The federation file of an epoch to come; once each.", dir_okay=False),
    ] = None,
    simulate: Annotated[
        str | None, typer.Option(help="Try it: a process for each series of this table, on this machine.")
    ] = None,
    target: Annotated[str | None, typer.Option(help="With --simulate: the column to forecast.")] = None,
    time: Annotated[str | None, typer.Option(help="With --simulate: the column of times.")] = None,
    series: Annotated[
        str | None,
        typer.Option(help="With --simulate: the column that names the series; `columns`: each is one."),
    ] = None,
    keep_unusual: options.KeepUnusual = False,
    page: options.OpenPage = False,
    as_json: options.AsJson = False,
    public_rpc: Annotated[
        str | None,
        typer.Option(help="Founder: the chain's URL for partners; default: yours, if it can hold no key."),
    ] = None,
    anchor_chain: Annotated[
        str | None, typer.Option(help="Partner: the anchors' chain by URL; default: where it was last.")
    ] = None,
) -> None:
    """Run this member's node.

    The founder's waits for partners, founds the federation and lets others in.
    Ctrl-C or a crash loses nothing: the same command goes on.

    Example: ledgerfed up
    """
    if simulate is not None:
        from ledgerfed.cli.up_simulated import run_simulated
        from ledgerfed.tables.member import Source

        home = SIMULATED if directory == options.DEFAULT_NODE else directory
        source = Source(simulate, target, time, series, keep_unusual=keep_unusual)
        raise typer.Exit(run_simulated(source, home, rounds, poll, as_json=as_json))
    if (target, time, series) != (None, None, None):
        raise ConfigurationError(f"--target, --time and --series belong to --simulate; otherwise edit {file}")
    from ledgerfed.ledger.endpoint import require_endpoint
    from ledgerfed.runtime.node import Run, run_node

    for url in (rpc, anchor_chain):
        if url is not None:
            require_endpoint(url)
    run = Run(rounds, poll, page, tuple(following or ()))
    with held(directory):
        startup = remembered(directory)
        if startup is None:
            from ledgerfed.runtime.founder import run_founder

            if anchor_chain is not None:
                raise ConfigurationError(f"--anchor-chain is for partners; set anchor_chain in {file}")
            code = run_founder(
                directory, file, rpc, run, keep_unusual=keep_unusual, as_json=as_json, public_rpc=public_rpc
            )
            raise typer.Exit(code)
        if public_rpc is not None:
            raise ConfigurationError(f"--public-rpc is for the founder, and {directory} is a partner's node")
        require_table_spared(directory, startup.source.place)
        if rpc or anchor_chain:
            startup = replace(
                startup, rpc=rpc or startup.rpc, anchor_chain=anchor_chain or startup.anchor_chain
            )
            remember(directory, startup)
        if keep_unusual:
            startup = replace(startup, source=replace(startup.source, keep_unusual=True))
        raise typer.Exit(run_node(directory, startup, run, as_json=as_json))
