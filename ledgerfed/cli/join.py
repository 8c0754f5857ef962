"""`ledgerfed join`: from an invitation and a table to a running node."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from ledgerfed.cli import network_options, options
from ledgerfed.cli.process import run_in_terminal
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.errors import ConfigurationError
from ledgerfed.released import keep_released


def join(
    invitation: Annotated[str, typer.Argument(help="What the inviting member has sent.")],
    data: Annotated[str | None, typer.Option(help="Your table, if it is not given as TABLE.")] = None,
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    query: options.Query = None,
    keep_unusual: options.KeepUnusual = False,
    family: options.Family = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    listen: Annotated[
        str | None,
        typer.Option(help="HOST:PORT at which others can dial this node; default: it only dials them."),
    ] = None,
    peers: Annotated[
        list[str] | None,
        typer.Option("--peer", help="HOST:PORT of a node or relay to dial besides; repeatable."),
    ] = None,
    rpc: Annotated[
        list[str] | None,
        typer.Option(
            help="The chain's JSON-RPC URL; several, repeated or with commas, fail over. Default: what the "
            "inviter names."
        ),
    ] = None,
    other_size: Annotated[
        bool, typer.Option("--other-size", help="Your values are much larger or smaller than the founder's.")
    ] = False,
    rounds: options.Rounds = None,
    poll: options.Poll = 1.0,
    page: options.OpenPage = False,
    as_json: options.AsJson = False,
    anchor_chain: Annotated[
        str | None, typer.Option(help="The anchors' chain by URL; default: what the inviter names.")
    ] = None,
    table: Annotated[
        str | None, typer.Argument(help="Your series or outcomes: CSV, Excel, Parquet or a database URL.")
    ] = None,
    modality: options.Modalities = None,
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: options.Country = None,
    sheet: options.Sheet = None,
    client: network_options.Client = None,
    python: network_options.Python = None,
    time_limit: network_options.TimeLimit = None,
    option: network_options.Options = None,
    config: network_options.Config = None,
    public: network_options.Public = None,
) -> None:
    """Join a federation with your own table or client.

    It checks the table, makes a key, asks for admission and runs the node. Later, `ledgerfed up` resumes.

    Example: ledgerfed join lf1.… --data south.csv

    Example: ledgerfed join lf1.… outcomes.csv --modality labs=labs.csv

    Example: ledgerfed join lf1.… --client client.py:make_client --option data=south.csv
    """
    from ledgerfed.membership.invitation import Invitation
    from ledgerfed.membership.modality_tables import named_places
    from ledgerfed.runtime.node_setup import Run
    from ledgerfed.runtime.partner import Partner, run_partner
    from ledgerfed.tables.source import Source

    place = data if table is None else table
    if (place is None and client is None) or None not in (data, table):
        raise ConfigurationError(
            "name your table once: after the invitation, or with --data; or else a --client"
        )
    asked = Invitation.from_text(invitation)
    source = Source(
        place or "", target, time, series, query, keep_unusual, freq, agg, timezone, country, sheet
    )
    partner = Partner(
        asked,
        source,
        family,
        listen,
        tuple(peers or ()),
        options.listed(rpc),
        anchor_chain,
        other_size,
        named_places(modality),
        network_options.own_client(client, python, time_limit, option, config, public),
    )
    node = partial(run_partner, directory, partner, Run(rounds, poll, page))
    raise typer.Exit(run_in_terminal(node, TerminalReporter(as_json=as_json), browser=page))


keep_released(__name__)
