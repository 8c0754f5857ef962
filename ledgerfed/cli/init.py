"""`ledgerfed init`: from a table to the founders' decisions."""

from __future__ import annotations

from typing import Annotated

import typer

from ledgerfed.cli import network_options, options
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.released import keep_released


def init(
    table: Annotated[
        str, typer.Argument(help="Your table: CSV, Excel, Parquet or a database URL.", show_default=False)
    ] = "",
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    query: options.Query = None,
    keep_unusual: options.KeepUnusual = False,
    name: Annotated[str | None, typer.Option(help="The federation's name; default: the target's.")] = None,
    members: Annotated[int, typer.Option(min=4, max=1024, help="The number of founding members.")] = 4,
    file: options.Decided = options.DEFAULT_FILE,
    as_json: options.AsJson = False,
    task: options.Task = "forecast",
    modality: options.Modalities = None,
    horizon: Annotated[
        str | None, typer.Option(help="Risk: the table logs events; predict one within, say, '30 days'.")
    ] = None,
    publish_units: Annotated[
        bool, typer.Option("--publish-units", help="Risk: publish the centres and scales of your features.")
    ] = False,
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: options.Country = None,
    sheet: options.Sheet = None,
    family: options.Family = None,
    privacy: Annotated[
        str | None,
        typer.Option(help="open (default): members read each other's updates; secure-sum: only their sums."),
    ] = None,
    epsilon: Annotated[
        float | None, typer.Option(help="Risk: secure sums with this differential privacy for each patient.")
    ] = None,
    client: network_options.Client = None,
    python: network_options.Python = None,
    time_limit: network_options.TimeLimit = None,
    option: network_options.Options = None,
    config: network_options.Config = None,
    public: network_options.Public = None,
    rule: network_options.Rule = None,
    top_k: network_options.TopK = None,
    bits: network_options.Bits = None,
    gossip_steps: network_options.GossipSteps = None,
    predictors: options.Predictors = None,
    ignore: Annotated[
        list[str] | None, typer.Option(metavar="COLUMNS", help="Risk: columns that are no predictors.")
    ] = None,
    categories: options.Categories = None,
    min_events: options.MinEvents = None,
) -> None:
    """Profile your table, and write federation.toml.

    The file holds the federation's settings, as the table suggests them. Edit it before `ledgerfed up`.

    Example: ledgerfed init north.csv --target riders

    Example: ledgerfed init north.csv --target riders --modality weather=weather.csv

    Example: ledgerfed init receipts.csv --freq D --agg sum --country DE

    Example: ledgerfed init outcomes.csv --task risk --modality labs=labs.csv --publish-units

    Example: ledgerfed init outcomes.csv --task risk --modality labs=labs.csv --privacy secure-sum

    Example: ledgerfed init trial.csv --task risk --target died --predictors age,sex --publish-units

    Example: ledgerfed init --client client.py:make_client --option data=north.csv

    Example: ledgerfed init north.csv --target riders --client transformer
    """
    from ledgerfed.commands.init import write_task_settings
    from ledgerfed.commands.init_options import InitOptions
    from ledgerfed.membership.modality_tables import named_places
    from ledgerfed.membership.vector_plan import NetworkPlan
    from ledgerfed.tables.source import Source

    source = Source(table, target, time, series, query, keep_unusual, freq, agg, timezone, country, sheet)
    plan = NetworkPlan.written({"rule": rule, "top_k": top_k, "bits": bits, "gossip_steps": gossip_steps})
    own = network_options.own_client(client, python, time_limit, option, config, public)
    wanted = InitOptions(
        *(task, named_places(modality), horizon, publish_units, family, privacy, epsilon, own, plan),
        predictors=predictors or (),
        ignore=ignore or (),
        categories=categories or (),
        min_events=min_events,
    )
    written = write_task_settings(file, source, name, members, wanted, TerminalReporter(as_json=False))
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
