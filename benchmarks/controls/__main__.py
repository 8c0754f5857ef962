"""Holds risk measures, verdicts and intervals to a known truth, on generated data.

    python -m benchmarks.controls [PART ...] [--draws 8] [--jobs 2]

A reference tool cannot see that it was given the wrong cases, and a control can. The command prints the
tables of docs/measurements/controls.md, and ends with 1 if a check fails. The part `transformer` needs
PyTorch.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from functools import partial

from threadpoolctl import threadpool_limits

from benchmarks.controls import alike, claims, intervals, logs, noise, other_models
from benchmarks.controls.draws import Mapper
from benchmarks.limits import Check, exit_status

PARTS: dict[str, Callable[[int, Mapper], Iterator[Check]]] = {
    "secure": partial(noise.checks, "secure-sum"),
    "noise": partial(noise.checks, "open"),
    "claims": claims.checks,
    **{way: partial(other_models.checks, way) for way in other_models.WAYS},
    "logs": partial(logs.checks, None),
    "logs-open": partial(logs.checks, "open"),
    "alike": partial(alike.checks, "secure-sum"),
    "alike-open": partial(alike.checks, "open"),
    "intervals": intervals.checks,
}


def quiet_down() -> None:
    """Let a process use one core, and leave out the warnings that tables of noise rightly get."""
    warnings.simplefilter("ignore", UserWarning)
    threadpool_limits(1)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("parts", nargs="*", help=f"default: {', '.join(PARTS)}")
    parser.add_argument("--draws", type=int, default=8, help="tables of a layout; shares get more")
    parser.add_argument("--jobs", type=int, default=1, help="how many processes")
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - set(PARTS):
        parser.error(f"there is no part {min(unknown)!r}; choose from {', '.join(PARTS)}")
    if arguments.draws < 2 or arguments.jobs < 1:
        parser.error(f"give at least 2 draws and 1 job, got {arguments.draws} and {arguments.jobs}")

    quiet_down()
    with ExitStack() as stack:
        mapper: Mapper = map
        if arguments.jobs > 1:
            mapper = stack.enter_context(ProcessPoolExecutor(arguments.jobs, initializer=quiet_down)).map
        parts: Iterable[str] = arguments.parts or PARTS
        checks = [check for part in parts for check in PARTS[part](arguments.draws, mapper)]
    sys.exit(exit_status(checks, {}))


if __name__ == "__main__":
    main()
