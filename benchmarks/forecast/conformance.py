"""Holds the default forecasts to their baselines, and to a limit for each figure.

    python -m benchmarks.forecast.conformance DIRECTORY [--parts panels established weekends sales shifts]

The module of each part defines its figures and limits, and names its files in the directory. Each measures
hidden updates, the default, and then open ones.
The exit status is 1 if a figure is beyond its limit, unless it is among the KNOWN_MISSES.
"""

from __future__ import annotations

import argparse
import os
import sys
import warnings
from pathlib import Path

from benchmarks.forecast import established, panels, sales, shifts, weekends
from benchmarks.limits import exit_status
from ledgerfed.tasks.forecast.model.parallel import one_thread

PARTS = {
    "panels": panels.checks,
    "established": established.checks,
    "weekends": weekends.checks,
    "sales": sales.checks,
    "shifts": shifts.checks,
}
KNOWN_MISSES = {
    "no shift, hidden, over last week's value": 0.885,
    "a fall's first two weeks, hidden, over last week's value": 0.875,
    "a rise's first two weeks, hidden, over last week's value": 1.125,
    "the lockdown's first two weeks, hidden, coverage": 0.395,
    "a fall's first two weeks, hidden, coverage": 0.565,
    "a rise's first two weeks, hidden, coverage": 0.51,
    "a rise, with a flatter week, open, over last week's value": 0.97,
    "no shift, open, over last week's value": 0.87,
    "a fall's first two weeks, open, over last week's value": 0.86,
    "the lockdown's first two weeks, open, coverage": 0.395,
    "a fall's first two weeks, open, coverage": 0.575,
    "a rise's first two weeks, open, coverage": 0.515,
    "influenza, weeks, young, open / naive": 1.11,
    "influenza, weeks, young, hidden / naive": 1.11,
}
"""The worst figure with which each check that is known to miss its limit still passes."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=[*PARTS])
    asked = parser.parse_args()
    os.environ["LEDGERFED_PRETRAINED"] = ""
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    with one_thread():
        checks = [check for part in asked.parts for check in PARTS[part](asked.directory)]
    return exit_status(checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
