"""`ledgerfed models`: the registered model families, and which of them forecast a member's series."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.jobs import default_jobs, pool
from ledgerfed.cli.network_history import show_history
from ledgerfed.cli.network_models import is_network, show_network
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.cli.risk_export import export_risk_model
from ledgerfed.cli.simulations.table_flags import Country, Ignored, Jobs, Members, countries
from ledgerfed.cli.studies.linked import export_linked_model
from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.limits import checked_horizon, some_of
from ledgerfed.protocol.task import LINKED

if TYPE_CHECKING:
    from ledgerfed.cli.simulations.line import Line
    from ledgerfed.tasks.forecast.model.tried import Tried


@dataclass(frozen=True, slots=True)
class _Chosen:
    """The models of some series, and each one's named family or "auto"; `heading` says of which forecasts."""

    heading: str
    series: Tried
    families: Mapping[str, str]
    notes: Sequence[str]
    of_network: bool = False


def models(
    files: Annotated[
        list[Path] | None, typer.Argument(help="Tables, as for `simulate`: show the models that they get.")
    ] = None,
    directory: Annotated[
        Path | None,
        typer.Option("--dir", help="Your node's directory; default: the one here, if any.", file_okay=False),
    ] = None,
    series: options.OneSeries = None,
    horizon: Annotated[
        int | None, typer.Option(help="The forecast horizon in time steps; default: the federation's, or 7.")
    ] = None,
    as_json: options.AsJson = False,
    jobs: Jobs = None,
    family: options.Families = None,
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series_col: options.SeriesColumn = None,
    member_col: options.MemberColumn = None,
    members: Members = None,
    keep_unusual: options.KeepUnusual = False,
    modality: options.Modalities = None,
    ignore: Ignored = None,
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: Country = None,
    sheet: options.Sheet = None,
    export: Annotated[
        Path | None,
        typer.Option(
            help="Write the certified model: a risk model as JSON, a network as safetensors.", dir_okay=False
        ),
    ] = None,
    round_number: Annotated[
        int | None, typer.Option("--round", min=0, help="With --export: that round's; default: the last.")
    ] = None,
    history: Annotated[
        bool,
        typer.Option(
            "--history", help="Network: your client's metrics by round; --export writes them as a table."
        ),
    ] = False,
    season: options.Season = None,
    time_format: options.TimeFormat = None,
    where: options.Where = None,
) -> None:
    """List forecasting models, or export a certified model.

    It lists the model families. For a node's directory or for tables, it shows each series' selected models
    with their weights, validation errors and parameters. The node may be running. The options from --family
    to --sheet are for tables.

    For a network it lists the certified models, and exports their weights or your metrics. It also exports
    a risk model, and the service's model of the task linked; to read a risk model, use `ledgerfed model`.

    Example: ledgerfed models  # The model families

    Example: ledgerfed models --dir ledgerfed-node --series north
    # The models that your node selected for a series

    Example: ledgerfed models shops.csv --horizon 14  # The models that a table would get

    Example: ledgerfed models --export weights.safetensors  # A network's last certified weights

    Example: ledgerfed models --history --export metrics.csv  # A network's metrics by round

    Example: ledgerfed models --export model.json --round 5  # The risk model of round 5
    """
    from ledgerfed.tasks.products import is_risk, product_in

    steps = None if horizon is None else checked_horizon(horizon)
    if files and directory is None and len(files) == 1 and _is_node(files[0]):
        directory, files = files[0], []
    timing = {"freq": freq, "agg": agg, "timezone": timezone, "country": countries(country), "season": season}
    timing["time_format"] = time_format
    if history and (files or (series, steps, round_number) != (None, None, None)):
        raise ConfigurationError(
            "--history shows all rounds of a node's network; name no tables, --series, --horizon or --round"
        )
    if round_number is not None and export is None:
        raise ConfigurationError("--round belongs to --export; add --export FILE")
    if files and export is not None:
        raise ConfigurationError("--export writes the certified model of a node; name --dir, and no tables")
    if files and directory is None:
        from ledgerfed.cli.simulations.line import Line

        line = Line(
            files,
            horizon=None if steps is None else str(steps),
            target=target,
            time=time,
            series=series_col,
            keep_unusual=keep_unusual,
            modality=modality,
            member_col=member_col,
            ignore=ignore,
            freq=freq,
            agg=agg,
            timezone=timezone,
            country=country,
            sheet=sheet,
            members=members,
            jobs=jobs,
            family=family,
            season=season,
            time_format=time_format,
            where=where,
        )
        _show(_of_tables(line, series), as_json=as_json)
        return
    if files:
        raise ConfigurationError("name tables or --dir, not both")
    of_tables = {"family": family, "target": target, "time": time, "series-col": series_col, "sheet": sheet}
    of_tables |= {"member-col": member_col, "modality": modality, "ignore": ignore, "where": where}
    _require_absent({**of_tables, **timing, "members": members, "keep-unusual": keep_unusual})
    here = next(filter(_is_node, (options.DEFAULT_NODE, Path())), None)
    node = directory or here or options.DEFAULT_NODE
    if export is not None:
        from ledgerfed.files import require_spared
        from ledgerfed.node.runtime.storage.inputs import node_inputs

        require_spared(node_inputs(node), [export])
    if history:
        show_history(node, export, as_json=as_json)
        return
    if export is not None and product_in(node) == LINKED:
        if (series, steps, round_number) != (None, None, None):
            raise ConfigurationError("the service has one model; leave out --series, --horizon and --round")
        export_linked_model(node, export, as_json=as_json)
        return
    asks_for_node = (directory, export, series, steps) != (None, None, None, None)
    if asks_for_node:
        _require_built_in(node)
    if export is not None and is_risk(node) and not is_network(node):
        if series is not None or steps is not None:
            raise ConfigurationError("--series and --horizon are for forecasts; leave them out")
        export_risk_model(node, export, round_number, as_json=as_json)
        return
    if export is not None or (series is None and steps is None and is_network(node)):
        show_network(node, export, round_number, as_json=as_json)
    elif asks_for_node:
        _show(_of_node(node, series, steps, jobs), as_json=as_json)
    else:
        _show(None if here is None else _of_node_here(here, jobs), as_json=as_json, with_registry=True)


def _is_node(directory: Path) -> bool:
    return (directory / "member.json").is_file() or is_network(directory)


def _require_built_in(directory: Path) -> None:
    """Raise NotFoundError if a directory's federation is a study, or runs a plug-in."""
    from ledgerfed.protocol.task import BUILT_IN, STATISTICS
    from ledgerfed.tasks.products import product_in, require_own_data

    if (product := product_in(directory)) == STATISTICS:
        raise NotFoundError(
            f"the federation of {directory} is a study; `ledgerfed results` shows its tables and exports them"
        )
    if product == LINKED:
        require_own_data(directory)  # it names the commands of that task
    if product not in (None, *BUILT_IN):
        raise NotFoundError(
            f"the federation of {directory} runs the task {product!r}, whose models ledgerfed cannot list or "
            "export; `ledgerfed.open` gives its results"
        )


def _require_absent(given: Mapping[str, object]) -> None:
    for name, value in given.items():
        if value:
            raise ConfigurationError(f"--{name.replace('_', '-')} is for tables; name one, or leave it out")


def _of_tables(line: Line, series: str | None) -> _Chosen:
    from ledgerfed.cli.simulations.forecast import trained
    from ledgerfed.tasks.forecast.model.tried import tried

    with trained(line) as (read, federation):
        if series is not None and series not in federation.member_of:
            raise NotFoundError(
                f"no series {series!r}; there are {some_of([*federation.member_of])}. The column that names "
                "them is given with --series-col"
            )
        found = federation.forecasts()
    shown = tried([forecast for forecast in found.found if series in (None, forecast.series)])
    heading = f"the models of forecasts up to {federation.h} steps ahead"
    notes = (*read.notes, *federation.notes, *found.notes)
    return _Chosen(heading, shown, federation.played.training.families, notes)


def _of_node(directory: Path, series: str | None, steps: int | None, jobs: int | None) -> _Chosen:
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.tried import tried

    member = open_node(directory, TerminalReporter(as_json=False))
    member.global_model()  # before a large table is read, say if there is none
    rows, data = member.read(), member.data
    with pool(jobs or default_jobs(1 if series else len(rows.panels))) as executor:
        found = member.forecasts_from(rows, steps, (), series, executor)
    shown = tried(found.found)
    heading = (
        f"{member.basis.measured}: the models of forecasts up to {steps or data.horizon} steps ahead, with "
        f"the global model of round {data.round}"
    )
    return _Chosen(heading, shown, dict.fromkeys(shown, data.family), found.notes, is_network(directory))


def _of_node_here(directory: Path, jobs: int | None) -> _Chosen:
    """Return the models of a node that nobody asked for; what keeps them from being shown is a note."""
    try:
        return _of_node(directory, None, None, jobs)
    except LedgerFedError as error:
        return _Chosen(f"the models of the node in {directory} cannot be shown:", {}, {}, [str(error)])


def _added() -> list[dict[str, Any]]:
    """Return the models that a member can add to its forecasts, and whether this machine has them."""
    from ledgerfed.tasks.forecast.model import plugins, zero_shot

    weights, own = zero_shot.place(), os.environ.get(plugins.VARIABLE) or None
    has_weights, problem = weights is not None and weights.is_file(), None
    try:
        plugins.own_model()
    except ConfigurationError as error:
        problem = str(error)
    fetch = "`ledgerfed pretrained` downloads it" if weights else f"{zero_shot.VARIABLE} is empty"
    name = f"{plugins.VARIABLE} names its Python file"
    keys = "name", "description", "installed", "file", "install", "problem"
    found = (
        ("chronos-2", "Amazon's zero-shot model", has_weights, weights and str(weights), fetch, None),
        ("own", "a model of your own", bool(own) and not problem, own, name, problem),
    )
    return [dict(zip(keys, cells, strict=True)) for cells in found]


def _show(chosen: _Chosen | None, *, as_json: bool, with_registry: bool = False) -> None:
    from ledgerfed.cli.models_text import chosen_lines, registry_lines
    from ledgerfed.tasks.forecast.families.registry import registry
    from ledgerfed.tasks.forecast.model.tried import as_document

    families, added = registry(), _added()
    document: dict[str, Any] = {"families": [asdict(family) for family in families], "added": added}
    lines = [*registry_lines(families, added)] if with_registry else []
    if chosen is not None:
        document |= as_document(chosen.series, chosen.families) | {"notes": list(chosen.notes)}
        if with_registry:
            lines.append("")
        lines += [chosen.heading, *chosen.notes]
        lines += (
            chosen_lines(chosen.series, chosen.families, of_network=chosen.of_network)
            if chosen.series
            else ()
        )
    emit(document, as_json=as_json, lines=lines)
