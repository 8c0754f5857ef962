"""`ledgerfed node`: the flags of a node whose key, rows and federation file lie outside its directory."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.signing import open_signer
from ledgerfed.compat.federation_options import (
    DEFAULT_FEDERATION,
    FederationPath,
    Keystore,
    PasswordFile,
    Rpc,
)
from ledgerfed.compat.notes import note


def node(
    rpc: Rpc,
    federation: FederationPath = DEFAULT_FEDERATION,
    index: Annotated[
        int | None, typer.Option(min=0, help="Registry index; default: that of the key.")
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    keystore: Keystore = None,
    password_file: PasswordFile = None,
    panel: Annotated[Path | None, typer.Option(help="The node's data: a CSV table.", dir_okay=False)] = None,
    known_ahead: Annotated[
        list[str] | None, typer.Option(help="A modality that is known before its time; once each.")
    ] = None,
    demo_station: Annotated[
        str | None, typer.Option(help="To try it: the riders of this station instead of --panel.")
    ] = None,
    rows: Annotated[str | None, typer.Option(help="Rows at the end of the data: holdout,train,test.")] = None,
    family: Annotated[str, typer.Option(help="The model family that it fits.")] = "ar",
    listen: Annotated[
        str | None, typer.Option(help="HOST:PORT to listen on; default: those of its URL.")
    ] = None,
    following: Annotated[
        list[Path] | None,
        typer.Option("--next", help="The federation file of an epoch to come; once each.", dir_okay=False),
    ] = None,
    rounds: options.Rounds = None,
    poll: options.Poll = 1.0,
    as_json: options.AsJson = False,
) -> None:
    """Run one node, which takes part in every round. Ctrl-C or a crash loses nothing.

    Example: ledgerfed node --rpc http://127.0.0.1:8545 --keystore key.json --panel load.csv
    """
    note("`ledgerfed node`", "`ledgerfed up` or `ledgerfed join` for a new federation")
    from ledgerfed.compat.node_rows import read_rows
    from ledgerfed.compat.node_start import own_place, run_in
    from ledgerfed.membership.federation_file import read_federation_file
    from ledgerfed.node.runtime.members.roster import following_files
    from ledgerfed.node.runtime.node_setup import NodeSetup, Run
    from ledgerfed.tasks.forecast.families import load_family
    from ledgerfed.tasks.forecast.learner import forecast_task

    file, run = read_federation_file(federation), Run(rounds, poll, following=tuple(following or ()))
    files = (file, *following_files(run, file))
    fits, reading = load_family(family), read_rows(file, panel, known_ahead or (), demo_station, rows)
    signer = open_signer(keystore, password_file)
    url, bind = own_place(rpc, federation, files, signer.address, index, listen)
    task = forecast_task(lambda: reading, family=fits, news_rows=0)
    setup = NodeSetup(path=federation, file=file, signer=signer, rpc=rpc, url=url, bind=bind, task=task)
    raise typer.Exit(run_in(directory, setup, run, [keystore, password_file, panel], as_json=as_json))
