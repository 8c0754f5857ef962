"""Runs the attacks on the scenarios and writes the results; a stopped run goes on where it was."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Final

from ledgerfed.cli.evaluation import pieces
from ledgerfed.cli.evaluation.attacks.catalogue import ATTACKS
from ledgerfed.cli.evaluation.attacks.scenarios import find_scenarios
from ledgerfed.cli.evaluation.attacks.summary import Record, as_csv, by_scenario, gather
from ledgerfed.cli.evaluation.attacks.tables import attack_table, summary_table, targets_table
from ledgerfed.cli.evaluation.attacks.trials import NOBODY, Part, do
from ledgerfed.cli.jobs import jobs_for
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.outputs import write_output

FILES: Final = ("attacks.json", "attacks.csv")
QUICK: Final = ("sign flip", "ALIE", "target shift", "copy", "colluding scorers, noise")
"""The attacks of a quick run: a loud one, a quiet one, poisoned rows, free riding and lying scorers."""


def evaluate_attacks(
    scenario: str, directory: Path, workers: int, *, quick: bool, fresh: bool
) -> dict[str, Any]:
    """Attack one scenario or "all", write FILES into the directory, and return the document of `--json`.

    Raises:
        NotFoundError: there is no such scenario.
    """
    return write(gather(computed(parts(scenario, quick=quick), directory, workers, fresh=fresh)), directory)


def parts(scenario: str, *, quick: bool) -> list[pieces.Piece]:
    """Return the pieces of work; a quick run has a few attacks on the first scenario."""
    scenarios = find_scenarios(scenario)[: 1 if quick else None]
    attacks = QUICK if quick else [kind.name for kind in ATTACKS]
    wanted = (Part(known.name, attack, quick) for known in scenarios for attack in (NOBODY, *attacks))
    return [pieces.Piece(part.name, part, do) for part in wanted]


def computed(wanted: Sequence[pieces.Piece], directory: Path, workers: int, *, fresh: bool) -> list[Record]:
    """Return the documents of the pieces, showing progress; 0 `workers` are one per processor core."""
    kept = directory / "parts"
    if fresh:
        pieces.forget(kept)
    with progress_bar(len(wanted)) as tell:
        found = pieces.compute(wanted, kept, jobs_for(asked=workers), lambda piece: tell(piece.name))
    return list(found.values())


def write(found: Record, directory: Path) -> dict[str, Any]:
    """Write FILES, and return the document of `--json`."""
    results, table = (directory / name for name in FILES)
    write_output(results, (json.dumps(found, separators=(",", ":")) + "\n").encode(), private=False)
    write_output(table, as_csv(found).encode(), private=False)
    return {**found, "results": str(results)}


def report_lines(found: Record) -> list[str]:
    """Return what `evaluate_attacks` returned as lines for a person."""
    results = Path(found["results"])
    return [*_tables(found), f"wrote {results} and {results.with_name(FILES[1])}"]


def _tables(found: Record) -> Iterator[str]:
    yield "MSE is the honest members', relative to the same run without attack; the worst trial counts."
    for name, attacks in by_scenario(found["attacks"]).items():
        yield from ("", f"{name}, {attacks[0]['share']:.0%} of the members Byzantine", "")
        yield from attack_table(attacks)
    yield from ("", *summary_table(found), "", *targets_table(found["targets"]), "")
