"""Put what `ledgerfed evaluate` found into docs/measurements/forecasts.md.

    LEDGERFED_PRETRAINED= ledgerfed evaluate --dir docs/evaluation
    python -m experiments.results_page

Run it in the top folder of a clone.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from experiments.attack_study.page import replace_table
from experiments.evaluation_results import read_results, read_series
from ledgerfed.cli.evaluation.four_measures import table
from ledgerfed.cli.evaluation.ratios import tables
from ledgerfed.errors import LedgerFedError

BEGIN: Final = "<!-- evaluate: python -m experiments.results_page -->"
END: Final = "<!-- /evaluate -->"
MEASURES: Final = ("<!-- measures: python -m experiments.results_page -->", "<!-- /measures -->")


def main(arguments: Sequence[str]) -> int:
    """Replace the tables between their marks, and return the exit code; on an error the page stays."""
    parser = argparse.ArgumentParser(prog="python -m experiments.results_page", description=__doc__)
    parser.add_argument("results", nargs="?", type=Path, default=Path("docs/evaluation/results.json"))
    results, path = parser.parse_args(arguments).results, Path("docs/measurements/forecasts.md")
    try:
        four = list(table(read_results(results, frozenset({"measures"}))["measures"]))
        page = replace_table(path.read_text("utf-8"), four, *MEASURES)
        path.write_text(replace_table(page, list(tables(read_series(results))), BEGIN, END), "utf-8")
    except (LedgerFedError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
