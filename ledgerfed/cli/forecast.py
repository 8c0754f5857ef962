"""`ledgerfed forecast` and `ledgerfed accuracy`: what a member gets out of its federation."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.jobs import default_jobs, pool
from ledgerfed.cli.output import aligned, emit, shortened
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.files import require_spared
from ledgerfed.limits import checked_horizon
from ledgerfed.node.runtime.storage.inputs import node_inputs

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.tasks.forecast.model.accuracy import Joining


def forecast(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    horizon: Annotated[
        int | None, typer.Option(help="The forecast horizon in time steps; default: the federation's.")
    ] = None,
    level: Annotated[
        list[float] | None, typer.Option(help="A prediction interval's level in per cent; repeatable.")
    ] = None,
    total: options.Totals = None,
    series: options.OneSeries = None,
    output: Annotated[
        Path | None,
        typer.Option("--output", "-o", help="Write them to this file: .csv, .xlsx, .json or .parquet."),
    ] = None,
    as_json: options.AsJson = False,
    modality: options.Modalities = None,
    jobs: Annotated[
        int | None, typer.Option(min=1, help="How many processes forecast; default: by series and cores.")
    ] = None,
    details: options.Details = False,
) -> None:
    """Forecast your series, with prediction intervals.

    It uses the member's table and modalities as they are now, and the last certified global model. A file
    that --modality names replaces the member's own of that name.

    Run it where the member's node runs, or ran; it needs neither the node nor the chain.

    For the risks of subjects, use `ledgerfed predict`. To forecast a table without a federation
    of real nodes, use `ledgerfed simulate`.

    Example: ledgerfed forecast --horizon 7 --level 80
    # The next 7 time steps, with the 80 % prediction interval

    Example: ledgerfed forecast --horizon 14 --total W --total series
    # Each whole week's total over all your series

    Example: ledgerfed forecast --study visits -o forecasts.csv  # One study of a consortium, into a file
    """
    from ledgerfed.data.tables.dates.named_format import times_in
    from ledgerfed.data.tables.formats.write import FOR_PEOPLE, checked_ending, plain, write_table
    from ledgerfed.data.tables.listed_series import read_listing
    from ledgerfed.data.tables.read import files_of, written_like
    from ledgerfed.membership.modality_tables import named_places, resolved_places
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.frame import TIME, for_people, forecast_columns
    from ledgerfed.tasks.forecast.model.network import TRANSFORMER
    from ledgerfed.tasks.forecast.model.plugins import added_models
    from ledgerfed.tasks.forecast.model.tried import weight_of
    from ledgerfed.tasks.forecast.totals.total import read_total

    steps = None if horizon is None else checked_horizon(horizon)
    totals = read_total(total)
    places = resolved_places(named_places(modality))
    if output is not None:
        named = [file for place in places.values() for file in files_of(place)]
        require_spared([*node_inputs(directory), *named], [output])
        checked_ending(output)
    member = open_node(directory, TerminalReporter(as_json=False))
    member.global_model()  # before a large table is read, say if there is none
    rows, source = member.read(places), member.data.source
    with pool(jobs or default_jobs(1 if series else len(rows.panels))) as executor:
        forecasts = member.forecasts_from(rows, steps, level or [80], series, executor, totals)
    beside = "series" if len(forecasts.found) > 1 else None  # columns of the table, each of them a series
    columns = forecast_columns(forecasts.found, rows.series or beside, rows.time or TIME, no_interval=None)
    headed = for_people(forecasts.found, rows.series or beside, rows.time or TIME)
    listing = read_listing(source.mapping) if source.mapping else ()
    with times_in(source.time_format):
        target = source.target or member.basis.target
        own = written_like(
            source.place, target, sheet=source.sheet, time=source.time, listing=listing, where=source.where
        )
    if output is not None:
        write_table(output, headed if output.suffix.lower() in FOR_PEOPLE else columns, own)
        length = len(forecasts.found[0].times)
        shown = [f"wrote {length} rows for each of {len(forecasts.found)} series to {output}"]
    else:
        shown = shortened(plain(headed, own), own.decimal)
    basis, data, added = member.basis, member.data, added_models()
    others = ", and a pretrained one" if added.pretrained else ""
    if added.own:
        others += ", and your own"
    has_weight = member.plan is not None and totals is None  # a total names no models
    weight = weight_of(TRANSFORMER, forecasts.found) if has_weight else None
    notes = printed_notes([*rows.notes, *forecasts.notes], details=details)
    lines = [
        f"{basis.measured}, by the model of round {data.round} ({data.model}){others}",
        *([] if weight is None else [_earned(weight, len(forecasts.found))]),
        *notes.alarms,
        *([] if totals is None else [f"{totals.in_words()}:"]),
        *shown,
        *notes.others,
    ]
    document = {
        "target": basis.target,
        "unit": basis.unit,
        "round": data.round,
        "model": data.model,
        "notes": [*rows.notes, *forecasts.notes],
        "forecast": plain(forecast_columns(forecasts.found, no_interval=None), own.iso),
        **({} if weight is None else {"transformer_weight": weight}),
    }
    emit(document, as_json=as_json, lines=lines)


def _earned(weight: float, series: int) -> str:
    mean = f", on average over {series:,} series" if series > 1 else ""
    return f"on held-out rows the Transformer earned the weight {weight:.2f} beside your own models{mean}"


def accuracy(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    series: options.OneSeries = None,
    as_json: options.AsJson = False,
) -> None:
    """Score your node's past forecasts against actual values.

    It shows the federated errors by horizon, beside the member's local model and the seasonal naive
    baseline.

    Before a node runs, `ledgerfed compare` measures on your tables, and `ledgerfed evaluate` on public
    data. `ledgerfed model` scores a risk model.

    Example: ledgerfed accuracy --dir ledgerfed-node
    """
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.accuracy import accuracy as errors_of
    from ledgerfed.tasks.forecast.model.accuracy import gain_from_joining

    rows = open_node(directory).rows(series)
    found, joining = errors_of(directory, rows), gain_from_joining(directory, rows)
    document = {"accuracy": found.to_dict("list"), "gain": joining and joining.of_all.document()}
    emit(document, as_json=as_json, lines=_in_words(found, joining))


def _in_words(found: pd.DataFrame, joining: Joining | None) -> Iterator[str]:
    from ledgerfed.tasks.forecast.model.accuracy import (
        ALONE,
        ENOUGH,
        LEVELS,
        NAIVE,
        NEWEST,
        errors_together,
        over_all_series,
    )
    from ledgerfed.tasks.forecast.model.frame import MODEL, SERIES

    if joining is None:
        yield "no forecast has met its truth yet: the table has no rows after those that were forecast from"
        return
    names = found[SERIES].unique()
    who = names[0] if len(names) == 1 else f"all {len(names)} series (--series NAME shows one)"
    yield f"{who}: RMSE and coverage of prediction intervals, over the newest {NEWEST} forecasts"
    total = over_all_series(found)
    columns: dict[str, list[Any]] = {
        "horizon": total["ahead"].astype(str).tolist(),
        "forecasts": total["forecasts"].astype(str).tolist(),
        "federated": total[MODEL].tolist(),
        "local": total[ALONE].tolist(),
        "naive": total[NAIVE].tolist(),
        **{f"within {k:g} %": [f"{v:.0%}" for v in total[f"inside-{k:g}"]] for k in LEVELS},
    }
    yield from aligned(columns)
    errors, met = errors_together(found), int(total["forecasts"].max())
    if met < ENOUGH:
        yield f"too early to say whether joining pays: {met} forecast values are known so far, of {ENOUGH}"
    else:
        yield from joining.in_words()
        if errors[NAIVE]:
            change = errors[MODEL] / errors[NAIVE] - 1
            by = f"{abs(change):.0%} {'less' if change < 0 else 'more'}"
            yield f"the forecasts are off by {by} than the naive forecast"
    if len(names) > 1:
        by_series = found.groupby(SERIES)[[MODEL, NAIVE]].mean()
        better = int((by_series[MODEL] < by_series[NAIVE]).sum())
        yield f"better than the naive forecast: {better} of {len(names)} series"
