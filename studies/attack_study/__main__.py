"""What can hostile nodes do at their worst? A table, files and pictures.

    python -m studies.attack_study --plots --dir docs/evaluation    # all; some hours on two cores
    python -m studies.attack_study --scenario industry --quick      # fewer strengths, nodes drawn once

A run that was stopped goes on where it was. docs/attacks.md is written from its results.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.cli.output import emit
from ledgerfed.errors import LedgerFedError, NotFoundError, VerificationError
from ledgerfed.evaluation.check import TOLERANCE, output_folder, read_results
from ledgerfed.simulation.progress import progress_bar

# What follows imports late: worker processes load this module before they are told to use one core each.
if TYPE_CHECKING:
    from ledgerfed.evaluation.pieces import Piece

DIGITS: Final = "digits"
DIGIT_SEEDS: Final = 1
_FILES: Final = ("attacks.json", "attacks.csv")
_KEYS: Final = frozenset({"without", "attacks", "digits", "targets"})


def run(chosen: argparse.Namespace) -> None:
    """Attack the federations of a scenario, keep results in a directory, and print them.

    Raises:
        NotFoundError: there is no such scenario, or no file to compare with.
        VerificationError: results differ from those that they were to be compared with.
    """
    from ledgerfed.evaluation.pieces import compute, forget
    from studies.attack_study.summary import as_csv, as_text, differences, gather_attacks

    committed = None if chosen.check is None else read_results(chosen.check, _KEYS)
    wanted = _pieces(chosen.scenario, quick=chosen.quick)
    kept = chosen.dir / "parts"
    if chosen.fresh:
        forget(kept)
    workers = chosen.workers or os.cpu_count() or 1
    with progress_bar(len(wanted)) as tell:
        done = compute(wanted, kept, workers, lambda piece: tell(piece.name))
    found = gather_attacks(tuple(done.values()))
    lines = found.pop("lines")
    folder = output_folder(chosen.dir, _FILES, chosen.check)
    results, table = (folder / name for name in _FILES)
    results.write_text(json.dumps(found, separators=(",", ":")) + "\n", "utf-8")
    table.write_text(as_csv(found), "utf-8", newline="")
    drawn = _draw(found, folder) if chosen.plots and found["attacks"] else []
    wrong = () if committed is None else differences(found, committed, TOLERANCE)
    document = found | {"results": str(results), "plots": drawn, "differences": list(wrong)}
    files = ["", f"results  {results}, {table}", *(f"picture  {path}" for path in drawn)]
    emit(document, as_json=chosen.json, lines=[*as_text(found), "", *lines, *files])
    if wrong:
        raise VerificationError(f"{len(wrong)} figures differ from {chosen.check}; the first: {wrong[0]}")


def _pieces(scenario: str, *, quick: bool) -> tuple[Piece, ...]:
    from ledgerfed.evaluation.pieces import Piece
    from studies.attack_study.nodes import SCENARIOS
    from studies.attack_study.parts import attack_parts, do_attack
    from studies.digits.parts import digit_parts, do_digits

    names = [known.name for known in SCENARIOS if scenario in ("all", known.name)]
    digits = digit_parts(1 if quick else DIGIT_SEEDS, quick) if scenario in ("all", DIGITS) else ()
    if not names and not digits:
        known = ", ".join([*(known.name for known in SCENARIOS), DIGITS])
        raise NotFoundError(f"no attacks on {scenario!r}; one of all, {known}")
    return (
        *(Piece(part.name, part, do_digits) for part in digits),
        *(Piece(part.name, part, do_attack) for part in attack_parts(names, quick)),
    )


def _draw(found: dict[str, Any], directory: Path) -> list[str]:
    from studies.attack_study.plots import draw_attacks

    return [str(path) for path in draw_attacks(found, directory)]


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the study; return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m studies.attack_study",
        description=__doc__,
        formatter_class=argparse.RawTextHelpFormatter,
    )
    parser.add_argument("--scenario", default="all", help="health, industry, transit, digits, or all")
    parser.add_argument("--dir", type=Path, default=Path("ledgerfed-evaluation"), help="keeps the results")
    parser.add_argument("--workers", type=int, default=0, help="processes; 0 for one per processor core")
    parser.add_argument("--check", type=Path, help="compare with committed results")
    parser.add_argument("--quick", action="store_true", help="fewer strengths, and nodes drawn once")
    parser.add_argument("--plots", action="store_true", help="draw pictures too")
    parser.add_argument("--fresh", action="store_true", help="forget what an earlier run computed")
    parser.add_argument("--json", action="store_true", help="print one JSON object on the last line")
    try:
        run(parser.parse_args(arguments))
    except LedgerFedError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
