"""`ledgerfed up`: run a member's node."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import network_options, options
from ledgerfed.cli.process import run_in_terminal
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.errors import ConfigurationError

SIMULATED = Path("ledgerfed-simulated")


def up(
    file: options.Decided = options.DEFAULT_FILE,
    rpc: Annotated[
        list[str] | None,
        typer.Option(
            help="The chain's JSON-RPC URL; several, repeated or with commas, fail over. Default: the last "
            "ones, or a devnet inside the founder's node."
        ),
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
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: options.Country = None,
    sheet: options.Sheet = None,
    family: Annotated[
        str | None,
        typer.Option(help="Partner: your model family from now on, or auto; default: the last one."),
    ] = None,
    private: Annotated[
        bool,
        typer.Option("--private", help="Close an existing directory for good: reader keys, and pinned TLS."),
    ] = False,
    listen: Annotated[
        str | None, typer.Option(help="Partner: HOST:PORT at which others can dial this node from now on.")
    ] = None,
    client: network_options.Client = None,
    python: network_options.Python = None,
    time_limit: network_options.TimeLimit = None,
    option: network_options.Options = None,
    config: network_options.Config = None,
    public: network_options.Public = None,
) -> None:
    """Run this member's node.

    The founder's node waits for its partners, deploys the smart contract and admits later members.
    After Ctrl-C or a crash, the same command resumes. The options from --client on change a partner's
    settings from now on.

    Example: ledgerfed up
    """
    changed = network_options.own_client(client, python, time_limit, option, config, public)
    if simulate is not None and not changed.is_empty:
        raise ConfigurationError("--simulate trains no network; leave out --client and its options")
    own = freq, agg, timezone, country, sheet
    if simulate is not None and family is not None:
        raise ConfigurationError(
            "--family is for one partner's node; `ledgerfed simulate --family` tries families"
        )
    if simulate is not None and (private or listen is not None):
        raise ConfigurationError("--private and --listen are for a member's own node; leave out --simulate")
    if simulate is not None:
        from ledgerfed.cli.up_simulated import run_simulated
        from ledgerfed.tables.source import Source

        home = SIMULATED if directory == options.DEFAULT_NODE else directory
        source = Source(simulate, target, time, series, None, keep_unusual, *own)
        raise typer.Exit(run_simulated(source, home, rounds, poll, as_json=as_json))
    if (target, time, series) != (None, None, None):
        raise ConfigurationError(f"--target, --time and --series belong to --simulate; otherwise edit {file}")
    if any(option is not None for option in own):
        raise ConfigurationError(
            f"--freq, --agg, --timezone, --country and --sheet belong to --simulate; otherwise edit {file}, "
            "or give them to `ledgerfed join`"
        )
    from ledgerfed.runtime.node_setup import Run
    from ledgerfed.runtime.start import start_node

    run = Run(rounds, poll, page, tuple(following or ()))
    node = partial(
        start_node,
        directory,
        file,
        run,
        rpc=options.listed(rpc),
        public_rpc=public_rpc,
        anchor_chain=anchor_chain,
        keep_unusual=keep_unusual,
        family=family,
        private=private,
        listen=listen,
        client=changed,
    )
    raise typer.Exit(run_in_terminal(node, TerminalReporter(as_json=as_json), browser=page))
