"""`ledgerfed evaluate`: what members get, beside what they could have otherwise, on the shipped panels."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.jobs import jobs_for
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.outputs import require_replaceable, write_output
from ledgerfed.report.picture_file import write_picture

if TYPE_CHECKING:
    from ledgerfed.cli.evaluation.tables import Case

DEFAULT_EVALUATION = Path("ledgerfed-evaluation")
FILES = ("results.json", "results.csv", "errors.png")


def evaluate(
    data: Annotated[str, typer.Argument(help="all, or one kind of data; an unknown one lists them.")] = "all",
    directory: Annotated[
        Path, typer.Option("--dir", help="Where results are kept.", file_okay=False)
    ] = DEFAULT_EVALUATION,
    workers: Annotated[int, typer.Option(min=0, max=64, help="Processes; 0 for one per usable core.")] = 0,
    quick: Annotated[bool, typer.Option("--quick", help="Forecast only four series of one table.")] = False,
    fresh: Annotated[bool, typer.Option("--fresh", help="Forget what an earlier run computed.")] = False,
    as_json: options.AsJson = False,
    attacks: Annotated[
        bool,
        typer.Option(
            "--attacks", help="Measure Byzantine attacks instead, on transit, health, industry or all."
        ),
    ] = False,
) -> None:
    """Benchmark ledgerfed on the public data that it ships.

    For forecasts and risks it measures the rounds to converge, the bytes sent, federated errors against the
    local and centralized baselines, and fairness: first with hidden updates, as in a study, then with open
    ones. It takes some minutes, and goes on where it was interrupted.

    It reads none of your data. `ledgerfed compare` measures on your tables, and `ledgerfed accuracy` scores
    a real node's past forecasts.

    Example: ledgerfed evaluate riders  # Forecasts of the railway stations' riders

    Example: ledgerfed evaluate --attacks --quick  # A short run with Byzantine members
    """
    if attacks:
        from ledgerfed.cli.evaluation.attacks.report import evaluate_attacks, report_lines

        found = evaluate_attacks(data, directory, workers, quick=quick, fresh=fresh)
        emit(found, as_json=as_json, lines=report_lines(found))
        return
    from ledgerfed.cli.evaluation.tables import RISK, find_cases

    risk = data in ("all", RISK)
    show(
        run_cases(find_cases(data), directory, workers, quick=quick, fresh=fresh, risk=risk), as_json=as_json
    )


def run_cases(
    cases: Sequence[Case],
    directory: Path,
    workers: int,
    *,
    quick: bool,
    fresh: bool,
    risk: bool = False,
) -> dict[str, Any]:
    """Evaluate the cases, write FILES, and return the document of `--json`."""
    from ledgerfed.cli.evaluation.evaluate import plan
    from ledgerfed.cli.evaluation.pieces import compute, forget
    from ledgerfed.cli.evaluation.ratios import beside_all, draw
    from ledgerfed.cli.evaluation.rows import as_csv, methods, rows
    from ledgerfed.tasks.forecast.model.plugins import model_files
    from ledgerfed.version import VERSION

    require_spared(model_files(), [directory / name for name in FILES])
    require_replaceable(*(directory / name for name in FILES))
    work = plan(cases, quick=quick, baselines=bool(cases) and _has_baselines(), risk=risk)
    kept = directory / "parts"
    if fresh:
        forget(kept)
    with progress_bar(len(work.pieces)) as tell:
        found = work.results(compute(work.pieces, kept, jobs_for(asked=workers), lambda p: tell(p.name)))
    series = found["series"]
    long = rows(series)
    results, table, picture = (directory / name for name in FILES)
    write_output(results, (json.dumps(found, separators=(",", ":")) + "\n").encode(), private=False)
    write_output(table, as_csv(long).encode(), private=False)
    if series:
        write_picture(picture, draw(series), dpi=100)
    lines = {line: {r: asdict(one) for r, one in of.items()} for line, of in beside_all(series).items()}
    return {
        "lines": lines,
        **found,
        "results": str(results),
        "picture": str(picture) if series else None,
        "version": VERSION,
        "methods": methods(series) if series else [],
        "rows": long,
    }


def show(document: Mapping[str, Any], *, as_json: bool) -> None:
    """Print what `run_cases` returned, as tables or as JSON."""
    from ledgerfed.cli.evaluation.four_measures import LEGEND, table
    from ledgerfed.cli.evaluation.ratios import tables

    rivals = [*tables(document["series"]), ""] if document["series"] else []
    wrote = f"wrote {document['results']}"
    if document["picture"] is not None:
        wrote += f" and {document['picture']}"
    lines = [*document["notes"], *rivals, *table(document["measures"]), "", *LEGEND, "", wrote]
    emit(document, as_json=as_json, lines=lines)


def _has_baselines() -> bool:
    """Return whether the extra `compare` is installed; if not, say so before minutes of work."""
    from ledgerfed.tasks.forecast.simulation.baselines import own_models

    try:
        own_models()
    except ConfigurationError as error:
        sys.stderr.write(f"note: the best own model and LightGBM on all rows are left out; {error}\n")
        return False
    return True
