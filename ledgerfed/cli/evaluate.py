"""`ledgerfed evaluate`: what members get, beside what they could have otherwise, on the shipped panels."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.simulation.progress import progress_bar

if TYPE_CHECKING:
    from ledgerfed.evaluation.tables import Case

DEFAULT_EVALUATION = Path("ledgerfed-evaluation")
FILES = ("results.json", "results.csv", "errors.png")


def evaluate(
    data: Annotated[str, typer.Argument(help="all, or one kind of data; an unknown one lists them.")] = "all",
    directory: Annotated[
        Path, typer.Option("--dir", help="Where results are kept.", file_okay=False)
    ] = DEFAULT_EVALUATION,
    workers: Annotated[int, typer.Option(min=0, max=64, help="Processes; 0 for one per processor core.")] = 0,
    quick: Annotated[bool, typer.Option("--quick", help="Only four series of one table.")] = False,
    fresh: Annotated[bool, typer.Option("--fresh", help="Forget what an earlier run computed.")] = False,
    as_json: options.AsJson = False,
) -> None:
    """Measure the federated gain on public data.

    The forecasts and the baselines are those of `compare`.

    It takes some minutes, and goes on where it was interrupted.

    Example: ledgerfed evaluate riders
    """
    from ledgerfed.evaluation.tables import find_cases

    show(run_cases(find_cases(data), directory, workers, quick=quick, fresh=fresh), as_json=as_json)


def run_cases(
    cases: Sequence[Case],
    directory: Path,
    workers: int,
    *,
    quick: bool,
    fresh: bool,
    spare: Path | None = None,
) -> dict[str, Any]:
    """Evaluate the cases, write FILES without writing over `spare`, and return the document of `--json`."""
    from importlib.metadata import version

    from ledgerfed.evaluation.check import output_folder
    from ledgerfed.evaluation.evaluate import beside_all, draw, trials
    from ledgerfed.evaluation.pieces import compute, forget
    from ledgerfed.evaluation.rows import as_csv, methods, rows
    from ledgerfed.forecasting.plugins import model_files

    require_spared(model_files(), [directory / name for name in FILES])
    wanted = trials(cases, quick=quick, baselines=_has_baselines())
    kept = directory / "parts"
    if fresh:
        forget(kept)
    with progress_bar(len(wanted)) as tell:
        found = compute(wanted, kept, workers or os.cpu_count() or 1, lambda piece: tell(piece.name))
    series = [errors for document in found.values() for errors in document["series"]]
    folder, long = output_folder(directory, FILES, spare), rows(series)
    results, table, picture = (folder / name for name in FILES)
    results.write_text(json.dumps({"series": series}, separators=(",", ":")) + "\n", "utf-8")
    table.write_text(as_csv(long), "utf-8", newline="")
    draw(series).savefig(picture, dpi=100)
    lines = {line: {r: asdict(found) for r, found in of.items()} for line, of in beside_all(series).items()}
    return {
        **{"lines": lines, "series": series, "results": str(results), "picture": str(picture)},
        **{"version": version("ledgerfed"), "methods": methods(series), "rows": long},
        **{"plots": [str(picture)], "differences": []},  # released keys; only --check finds differences
    }


def show(document: Mapping[str, Any], *, as_json: bool) -> None:
    """Print what `run_cases` returned, as tables or as JSON."""
    from ledgerfed.evaluation.evaluate import tables

    wrote = f"wrote {document['results']} and {document['picture']}"
    emit(document, as_json=as_json, lines=[*tables(document["series"]), "", wrote])


def _has_baselines() -> bool:
    """Return whether the extra `compare` is installed; if not, say so before minutes of work."""
    from ledgerfed.simulation.baselines import own_models

    try:
        own_models()
    except ConfigurationError as error:
        sys.stderr.write(f"note: the best own model and LightGBM on all rows are left out; {error}\n")
        return False
    return True
