"""Put what `ledgerfed evaluate` found into README.md and docs/results.md.

    LEDGERFED_PRETRAINED= ledgerfed evaluate --dir docs/evaluation
    python -m studies.results_page

Run it in the top folder of a clone.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.evaluation.check import read_series
from ledgerfed.evaluation.evaluate import tables
from studies.attack_study.page import replace_table

BEGIN: Final = "<!-- evaluate: python -m studies.results_page -->"
END: Final = "<!-- /evaluate -->"


def main(arguments: Sequence[str]) -> int:
    """Replace the tables between the two marks, README.md's by the first alone; return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m studies.results_page", description=__doc__)
    parser.add_argument("results", nargs="?", type=Path, default=Path("docs/evaluation/results.json"))
    try:
        both = list(tables(read_series(parser.parse_args(arguments).results)))
        for page, shown in (("README.md", both[: both.index("")]), ("docs/results.md", both)):
            path = Path(page)
            path.write_text(replace_table(path.read_text("utf-8"), shown, BEGIN, END), "utf-8")
    except (LedgerFedError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
