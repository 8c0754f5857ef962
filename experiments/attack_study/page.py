"""Put what `ledgerfed evaluate --attacks` found into docs/measurements/attacks.md.

    LEDGERFED_PRETRAINED= ledgerfed evaluate --attacks --dir docs/evaluation
    python -m experiments.attack_study.page

Run it in the top folder of a clone.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from experiments.evaluation_results import read_results
from ledgerfed.cli.evaluation.attacks.summary import Record
from ledgerfed.cli.evaluation.attacks.tables import summary_table
from ledgerfed.errors import InvalidValueError, LedgerFedError

PAGE: Final = Path("docs/measurements/attacks.md")
BEGIN: Final = "<!-- attacks: python -m experiments.attack_study.page -->"
END: Final = "<!-- /attacks -->"


def replace_table(text: str, table: Sequence[str], begin: str = BEGIN, end: str = END) -> str:
    """Return a page with the table between two marks replaced; raises InvalidValueError without them."""
    before, found, rest = text.partition(begin)
    _, closed, after = rest.partition(end)
    if not (found and closed):
        raise InvalidValueError(f"the page has no place for the table; put {begin} and {end} there")
    return before + begin + "\n" + "\n".join(table) + "\n" + end + after


def sections(found: Record) -> Iterator[str]:
    """Yield the generated part of docs/measurements/attacks.md."""
    yield from ("### Summary", "", *summary_table(found))


def main(arguments: Sequence[str]) -> int:
    """Replace the tables between the marks of the page; return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m experiments.attack_study.page", description=__doc__)
    parser.add_argument("results", nargs="?", type=Path, default=Path("docs/evaluation/attacks.json"))
    results = parser.parse_args(arguments).results
    try:
        found = read_results(results, frozenset({"without", "attacks", "targets", "rounds"}))
        if not all("absent" in calm for calm in found["without"]):
            raise InvalidValueError(f"{results} is of an earlier release; run `ledgerfed evaluate --attacks`")
        PAGE.write_text(replace_table(PAGE.read_text("utf-8"), list(sections(found))), "utf-8")
    except (LedgerFedError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
