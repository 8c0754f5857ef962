"""`ledgerfed simulate` and `ledgerfed compare`: what a federation would be worth for one's own tables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import aligned, emit
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import require_spared

if TYPE_CHECKING:
    from ledgerfed.simulation.simulated import Simulation
    from ledgerfed.tables.dialect import Writing
    from ledgerfed.tables.simulation_files import Found

_PRETRAINED = ", and without the pretrained one, which makes half of the forecasts above"
_Ignored = Annotated[
    list[str] | None, typer.Option(metavar="COLUMN", help="A column that forecasts must not use; repeatable.")
]


def simulate(
    files: options.Tables = None,
    horizon: Annotated[
        str | None,
        typer.Option(help="Steps ahead to forecast; default: 7. Risk: a time such as '30 days', for a log."),
    ] = None,
    level: Annotated[
        list[float] | None, typer.Option(help="A prediction interval's level in per cent; repeatable.")
    ] = None,
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    hostile: Annotated[
        list[str] | None,
        typer.Option(help="MEMBER=ATTACK makes a member Byzantine: 'sign flip' or 'free rider'; repeatable."),
    ] = None,
    rounds: Annotated[
        int | None, typer.Option(min=1, max=20, help="How many rounds forecasts get; default: 2.")
    ] = None,
    output: Annotated[
        Path | None, typer.Option("--output", "-o", help="Write all forecasts or risks to this file.")
    ] = None,
    picture: options.Picture = None,
    keep_unusual: options.KeepUnusual = False,
    as_json: options.AsJson = False,
    task: options.Task = "forecast",
    modality: options.Modalities = None,
    member_col: Annotated[
        str | None, typer.Option(help="Risk: the column that names the member; default: member.")
    ] = None,
    cases: Annotated[
        Path | None, typer.Option(help="Risk: a table of ids and times for which risks are wanted.")
    ] = None,
    ignore: _Ignored = None,
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: options.Country = None,
) -> None:
    """Simulate federated learning on your own tables.

    Every series belongs to a member of a federation on this machine.

    Prints each member's forecast, and the errors of its local and its federated forecasts.

    Example: ledgerfed simulate north.csv south.csv east.csv west.csv --horizon 7 --plot forecasts.png

    Example: ledgerfed simulate outcomes.csv --task risk --modality labs=labs.csv --member-col hospital
    """
    from ledgerfed.membership.modality_tables import named_places
    from ledgerfed.membership.risk_settings import RISK, require_task

    places = named_places(modality)
    timing = {"freq": freq, "agg": agg, "timezone": timezone, "country": country}
    if require_task(task) == RISK:
        from ledgerfed.cli.simulate_risk import Asked, simulate_risk

        _require_absent(
            "forecast", hostile=hostile, rounds=rounds, plot=picture, keep_unusual=keep_unusual, ignore=ignore
        )
        _require_absent("forecast", **timing)
        asked = Asked(files or (), places, member_col, target, time, series, horizon, cases, level or ())
        simulate_risk(asked, output, as_json=as_json)
        return
    _require_absent(RISK, member_col=member_col, cases=cases)
    settings = {
        "hostile": dict(map(_attack, hostile or ())),
        "rounds": rounds or 2,
        "keep_unusual": keep_unusual,
        "modalities": places,
        "ignore": ignore or (),
        **timing,
    }
    _forecast(
        files, (target, time, series), _steps(horizon), level, output, picture, settings, as_json=as_json
    )


def _require_absent(task: str, **given: object) -> None:
    """Raise ConfigurationError if one of these options of another `task` is given."""
    for name, value in given.items():
        if value:
            raise ConfigurationError(
                f"--{name.replace('_', '-')} belongs to --task {task}; remove one of the two"
            )


def _steps(horizon: str | None) -> int:
    text = "7" if horizon is None else str(horizon).strip()
    if not text.isdecimal() or not 1 <= int(text[:9]) <= 1000:
        raise ConfigurationError(f"--horizon of a forecast is 1 to 1000 steps, got {horizon!r}; see --help")
    return int(text)


def _forecast(
    files: Sequence[Path] | None,
    names: tuple[str | None, ...],
    horizon: int,
    level: list[float] | None,
    output: Path | None,
    picture: Path | None,
    settings: Mapping[str, Any],
    *,
    as_json: bool,
) -> None:
    from ledgerfed.forecasting.frame import for_people, forecast_columns
    from ledgerfed.tables.write import FOR_PEOPLE, checked_ending, plain, write_table

    _require_spared(files, output, picture, settings["modalities"])
    if output is not None:
        checked_ending(output)
    found, own, federation = _trained(files, names, horizon, **settings)
    forecasts = federation.forecasts(level=level or [80])
    columns = forecast_columns(forecasts.found, found.names.series, found.names.time)
    headed = for_people(forecasts.found, found.names.series, found.names.time)
    written = []
    if output is not None:
        write_table(output, headed if output.suffix.lower() in FOR_PEOPLE else columns, own)
        written.append(f"wrote the forecasts to {output}")
    if picture is not None:
        picture.parent.mkdir(parents=True, exist_ok=True)
        federation.plot(picture, (level or [80])[0])
        written.append(f"wrote a picture to {picture}")
    notes = [*found.notes, *federation.notes, *forecasts.notes]
    document = {
        "notes": notes,
        "forecasts": plain(columns),
        "errors": federation.compare_rows(),
        "refused": federation.refused.to_dict("list"),
    }
    shown = aligned(plain(headed, own), own.decimal)
    lines = [*notes, "", *shown, "", *_comparison(federation, own.decimal), *written]
    emit(document, as_json=as_json, lines=lines)


def compare(
    files: options.Tables = None,
    horizon: options.RowsAhead = 7,
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    picture: options.Picture = None,
    keep_unusual: options.KeepUnusual = False,
    as_json: options.AsJson = False,
    modality: options.Modalities = None,
    ignore: _Ignored = None,
    freq: options.Freq = None,
    agg: options.Agg = None,
    timezone: options.Timezone = None,
    country: options.Country = None,
) -> None:
    """Compare federated forecasts with baselines.

    The baselines are each member's best local model, and a centralized LightGBM on the pooled rows.

    Every series belongs to a member of a federation on this machine. It takes minutes.

    Needs more packages: pip install statsforecast lightgbm

    Example: ledgerfed compare north.csv south.csv east.csv west.csv --horizon 7 --plot worth.png
    """
    from ledgerfed.membership.modality_tables import named_places
    from ledgerfed.simulation.baselines import own_models
    from ledgerfed.simulation.comparison import details, verdict, verdict_alone
    from ledgerfed.simulation.plots import draw_worth

    places = named_places(modality)
    _require_spared(files, None, picture, places)
    own_models()  # before minutes of work, say what is not installed
    settings = {"keep_unusual": keep_unusual, "modalities": places, "ignore": ignore or ()}
    timing = {"freq": freq, "agg": agg, "timezone": timezone, "country": country}
    read, own, federation = _trained(files, (target, time, series), horizon, **settings, **timing)
    found = federation.worth()
    rows = federation.worth_rows(found)
    together = federation.trained_together
    said = [verdict(found), *details(found)] if together else [verdict_alone(found)]
    if picture is not None:
        picture.parent.mkdir(parents=True, exist_ok=True)
        draw_worth(found, said[0]).savefig(picture, dpi=110)
        said.append(f"wrote a picture to {picture}")
    notes = [*read.notes, *federation.notes]
    columns = _columns(rows)
    if not together:
        del columns["together"]
    lines = [
        *notes,
        "",
        f"how far off forecasts up to {horizon} rows ahead were (root mean square, in the target's",
        "unit), by models that had not seen the rows.",
        "own: the best model that the series has alone; alone: ledgerfed without the others; pooled: one",
        "LightGBM on all rows:",
        *aligned(columns, own.decimal),
        "",
        *said,
    ]
    emit({"notes": notes, "errors": rows, "verdict": said[0]}, as_json=as_json, lines=lines)


def _require_spared(
    files: Sequence[Path] | None, output: Path | None, picture: Path | None, modalities: Mapping[str, str]
) -> None:
    """Raise ConfigurationError if an output is one of the tables, a model's file, or the other output."""
    from ledgerfed.forecasting.plugins import model_files
    from ledgerfed.tables.read import files_of

    if picture is not None:
        from ledgerfed.simulation.plots import saved_as

        picture = saved_as(picture)
    others = [file for place in modalities.values() for file in files_of(place)]
    require_spared([*(files or ()), *others, *model_files()], [output, picture])


def _trained(
    files: Sequence[Path] | None, columns: tuple[str | None, ...], horizon: int, **options: Any
) -> tuple[Found, Writing, Simulation]:
    """Return the rows of the tables, or of an example, how they are written, and the trained federation.

    `columns` are the names of the target, the times and the series; `options` go to `lf.simulate`.
    """
    from ledgerfed.simulation import simulated
    from ledgerfed.simulation.example import example
    from ledgerfed.tables.dialect import PLAIN
    from ledgerfed.tables.read import written_like
    from ledgerfed.tables.simulation_files import read_files

    found = read_files(files, *columns) if files else example()
    names = found.names
    own = written_like(str(files[0]), names.target) if files else PLAIN
    federation = simulated.simulate(
        found.frame,
        horizon,
        id_col=names.series,
        time_col=names.time,
        target_col=names.target,
        **options,
    )
    return found, own, federation


def _columns(rows: Sequence[Mapping[str, Any]]) -> dict[str, list[Any]]:
    """Return a table of errors, with the gain in per cent if there is one."""
    columns = {name: [row[name] for row in rows] for name in rows[0]}
    if "gain" in columns:  # there is none without a federation
        columns["gain"] = [f"{gain:.0f} %" for gain in columns["gain"]]
    return columns


def _attack(text: str) -> tuple[str, str]:
    member, equals, attack = text.partition("=")
    if not equals:
        raise InvalidValueError(f"--hostile wants MEMBER=ATTACK, such as west='sign flip', got {text!r}")
    return member, attack


def _comparison(federation: Simulation, decimal: str) -> list[str]:
    """Return each member's errors, what joining is worth on average, and who was refused."""
    from ledgerfed.forecasting.zero_shot import installed

    rows = federation.compare_rows()
    if not rows:
        return ["too few rows to say how far off forecasts are"]
    worth = federation.summary()
    return [
        f"how far off forecasts of the newest {federation.tested_rows} rows were (root mean square, in the "
        f"target's unit), by models that had not seen them{_PRETRAINED * bool(installed())};",
        f"naive repeats the last {federation.season} rows, alone are the member's own models:",
        *aligned(_columns(rows), decimal),
        *(["", *worth] if worth else []),
    ]
