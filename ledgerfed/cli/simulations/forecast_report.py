"""What `ledgerfed simulate` and `ledgerfed compare` print and write of a trained forecast federation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import isfinite
from typing import Any, Final

from ledgerfed.cli.output import aligned, emit, shortened
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.text import (
    FEW_MEMBERS,
    FEW_ROWS,
    UNKNOWN,
    first_steps,
    report,
    verdict,
    with_gains,
)
from ledgerfed.data.tables.formats.simulation_files import Found
from ledgerfed.data.tables.formats.write import FOR_PEOPLE, plain, write_table
from ledgerfed.display.numbers import format_for
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.errors import InvalidValueError
from ledgerfed.report.picture_file import write_picture
from ledgerfed.tasks.forecast.model.frame import CLOSED, for_people, forecast_columns
from ledgerfed.tasks.forecast.simulation import comparison
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, MODEL_NAMES, NO_DIFFERENCE, OWN, gain_of
from ledgerfed.tasks.forecast.simulation.gains import NAIVE_SUFFICES, does_naive_suffice, span
from ledgerfed.tasks.forecast.simulation.trained_federation import Simulation
from ledgerfed.tasks.forecast.totals.total import read_total

_ALL_ERRORS: Final = "--json has all"


def print_forecasts(line: Line, found: Found, federation: Simulation) -> None:
    """Print whether joining pays, the errors and the forecasts; write the files that the line names."""
    levels, total = line.level or [80], read_total(line.total)
    forecasts = federation.forecasts(level=levels, total=line.total)
    names = federation.frames_for(total).names
    for_programs = forecast_columns(forecasts.found, names.series, names.time, no_interval=None)
    headed = for_people(forecasts.found, names.series, names.time)

    written = []
    if line.output is not None:
        columns = headed if line.output.suffix.lower() in FOR_PEOPLE else for_programs
        write_table(line.output, federation.with_keys(columns), found.writing)
        written.append(f"wrote the forecasts to {line.output}")
    if line.plot is not None:
        line.plot.parent.mkdir(parents=True, exist_ok=True)
        federation.plot(line.plot, levels[0])
        of_rows = "" if total is None else "; it shows the forecasts behind the totals"
        written.append(f"wrote a picture to {line.plot}{of_rows}")

    gain = federation.gain()
    notes = [*found.notes, *federation.notes, *forecasts.notes, *federation.not_compared()]
    document = {
        "notes": notes,
        "forecasts": plain(federation.with_keys(for_programs), found.writing.iso) if line.json else {},
        "errors": _keyed(federation, federation.compare_rows()),
        "refused": federation.refused.to_dict("list"),
        "gain": gain and gain.document(),
        "summary": federation.summary(),
        "privacy": federation.privacy,
        "privacy_heading": federation.privacy_heading,
    }
    tables = []
    if not line.json:
        errors, shown = _tables(
            federation, plain(headed, found.writing), found.writing.decimal, details=line.details
        )
        tables = [errors, shown if total is None else [f"{total.in_words()}:", *shown]]
    to_print = [*federation.summary()[1:], *notes]
    if total is not None:  # only the first few are printed, and a total's own explain its table
        to_print.sort(key=lambda note: note not in forecasts.notes)
    lines = report(
        _verdict(federation),
        *tables,
        notes=to_print,
        last=written,
        heading=[federation.privacy_heading],
        details=line.details,
    )
    emit(document, as_json=line.json, lines=lines)


def print_comparison(line: Line, found: Found, federation: Simulation) -> None:
    """Print each series' errors beside those of the baselines, and whether joining pays."""
    worths = federation.worth()
    if not worths:
        raise InvalidValueError("too few rows to compare models on; give longer histories")
    rows = federation.worth_rows(worths)
    decimal = found.writing.decimal
    columns = _columns(rows, decimal)
    if federation.trained_together:
        said = [comparison.verdict(worths), *comparison.details(worths)]
    else:
        said = [comparison.verdict_alone(worths)]
        del columns["federated"]

    if line.plot is not None:
        from ledgerfed.tasks.forecast.simulation.plots import draw_worth  # matplotlib is slow to import

        line.plot.parent.mkdir(parents=True, exist_ok=True)
        write_picture(line.plot, draw_worth(worths, said[0]), dpi=110)
        said.append(f"wrote a picture to {line.plot}")

    notes = [*found.notes, *federation.notes]
    printed = printed_notes(notes, details=line.details)
    horizon = span(federation.h, federation.frequency)
    lines = [
        federation.privacy_heading,
        *printed.alarms,
        f"held-out RMSE up to a horizon of {horizon}, in the target's unit;",
        "best local: the best baseline on the series itself, named under `own`; local: ledgerfed without the",
        "others; centralized: one LightGBM on all rows:",
        *shortened(columns, decimal, _ALL_ERRORS),
        "",
        *printed.others,
        *said,
    ]
    document = {
        "notes": notes,
        "errors": _keyed(federation, rows),
        "verdict": said[0],
        "gain": {to: gain_of(worths, to=to).document() for to in (OWN, ALONE)},
        "privacy": federation.privacy,
        "privacy_heading": federation.privacy_heading,
    }
    emit(document, as_json=line.json, lines=lines)


def _keyed(federation: Simulation, rows: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the rows with the table's key columns instead of a series' name."""
    columns = federation.with_keys({name: [row[name] for row in rows] for name in (rows or [{}])[0]})
    return [dict(zip(columns, cells, strict=True)) for cells in zip(*columns.values(), strict=True)]


def _columns(rows: Sequence[Mapping[str, Any]], decimal: str) -> dict[str, list[Any]]:
    """Return a table of errors, each row with its own digits, and with the gain if there is one."""
    key, *others = rows[0]
    headings = {key: key} | {name: MODEL_NAMES.get(name, name) for name in others}
    shown = []
    for row in rows:
        errors = {name: row[name] for name in others if isinstance(row[name], float) and "gain" not in name}
        form = format_for(max(filter(isfinite, errors.values()), default=0.0))
        shown.append(
            {**row, **{name: format(one, form).replace(".", decimal) for name, one in errors.items()}}
        )
    return with_gains({heading: [row[name] for row in shown] for name, heading in headings.items()}, decimal)


def _verdict(federation: Simulation) -> list[str]:
    if len(federation.members) == 1:
        return [f"{UNKNOWN} from one member; add the series of others."]
    if not federation.trained_together and federation.played.sat_out:
        return ["Joining does not pay yet: too few members have the rows for a secure sum."]
    if not federation.trained_together:
        return [f"{UNKNOWN}: too few members can train."]
    if (gain := federation.gain()) is None:
        remedy = "give more rows, or try --horizon 1" if federation.h > 1 else "give more rows"
        return [f"{UNKNOWN}: no series could be tested; {remedy}."]
    measure = f"the RMSE at a horizon of {span(federation.h, federation.frequency)}"
    rows = federation.compare_rows()
    if gain.shown() == 1 and does_naive_suffice(rows):
        return [f"{UNKNOWN}: {NAIVE_SUFFICES}."]
    members = sum(row["gain"] is not None for row in rows)
    return verdict(gain, measure, members, NO_DIFFERENCE)


def _tables(
    federation: Simulation, forecasts: Mapping[str, Sequence[Any]], decimal: str, *, details: bool
) -> list[list[str]]:
    """Return the members' errors and the forecasts; without `details`, FEW_ROWS rows of both together."""
    rows, errors = federation.compare_rows(), ["too few rows to say how far off forecasts are"]
    if shown := rows if details else rows[:FEW_MEMBERS]:
        tested, season = span(federation.tested_rows, federation.frequency), federation.repeated_by_naive
        errors = [
            f"RMSE on the newest {tested}, which were held out; naive repeats {season}:",
            *shortened(_columns(shown, decimal), decimal, _ALL_ERRORS),
        ]
        if len(shown) < len(rows):
            errors.append(f"the first {len(shown)} of {len(rows):,} members")
    if details:
        return [errors, shortened(forecasts, decimal)]
    is_closed = [cell == CLOSED for cell in forecasts["forecast"]]
    first = aligned(first_steps(forecasts, FEW_ROWS - len(shown), is_closed), decimal)
    count, total = len(first) - 1, len(next(iter(forecasts.values())))
    if count < total:
        first.append(f"{count} of {total:,} forecasts; --details prints more, and -o FILE writes all")
    return [errors, first]
