"""Holds `simulate_risk` to pooled models on public data, under secure aggregation and with open updates.

    python -m benchmarks.risk.conformance FOLDER [NAME ...] [--jobs 2]

It prints the tables of docs/measurements/risk.md, which explains the checks. It exits with 1 on a refusal, on
a miss that known_misses.toml does not list, and on a listed one that has grown or holds. That list applies
to the default seeds only.

FOLDER holds `icu/` (see that page), and the files that benchmarks/risk/machine_data.py and
benchmarks/risk/conformance/site_tables.py name. Finished fits are kept in FOLDER/record/, so the same command
continues a run. A change of ledgerfed's source renews the federations, and one of references.py the
references; delete the folder after changing the references' features. The references need LightGBM and,
for the tables, scikit-learn.
"""

from __future__ import annotations

import argparse
import sys
import time
import warnings
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from threadpoolctl import threadpool_limits

import ledgerfed
from benchmarks.risk.conformance import fits, references
from benchmarks.risk.conformance.catalogue import NAMES, RULE_SETS, measured
from benchmarks.risk.conformance.checks import Results, beside_lightgbm, checks, collected
from benchmarks.risk.conformance.record import Record, source_hash
from benchmarks.risk.conformance.report import tables
from benchmarks.risk.conformance.verdict import failures, known_misses
from ledgerfed.errors import LedgerFedError

SEEDS = [0, 1, 2]


def results_of(name: str, seeds: Sequence[int], folder: Path, record: Record) -> dict[str, Results] | str:
    """Return the results of a set or layout on these splits, or the line that reports its refusal."""
    began = time.process_time()
    try:
        with warnings.catch_warnings(action="ignore"), threadpool_limits(1):
            return collected(name, (row for seed in seeds for row in measured(name, seed, folder, record)))
    except LedgerFedError as refusal:
        return f"REFUSED {name}: {refusal}"
    finally:
        print(f"{name}: {time.process_time() - began:.0f} s of CPU", file=sys.stderr)  # noqa: T201


def run(arguments: argparse.Namespace) -> Iterator[dict[str, Results] | str]:
    """Yield the results or the refusal of each set and layout that is asked for."""
    home, source = arguments.folder / "record", Path(ledgerfed.__file__).parent.rglob("*.py")
    record = Record(
        references=home / f"references-{source_hash([Path(references.__file__)])}",
        federations=arguments.record or home / f"federations-{source_hash([*source, Path(fits.__file__)])}",
    )
    work = partial(results_of, seeds=arguments.seeds, folder=arguments.folder, record=record)
    if arguments.jobs == 1:
        yield from map(work, arguments.names or NAMES)
        return
    with ProcessPoolExecutor(arguments.jobs) as pool:
        yield from pool.map(work, arguments.names or NAMES)


def judged(found: Sequence[dict[str, Results] | str], known: dict[str, float]) -> int:
    """Print the tables, the failures and a line of counts; return the exit code."""
    results = {name: own for one in found if not isinstance(one, str) for name, own in one.items()}
    done = [check for name, own in results.items() for check in checks(name, own)]
    if results.keys() >= {*RULE_SETS}:
        done += beside_lightgbm([results[name] for name in RULE_SETS])
    failed = [*(one for one in found if isinstance(one, str)), *failures(done, known)]
    held, listed = sum(one.holds for one in done), sum(one.name in known and not one.holds for one in done)
    counts = f"{held} of {len(done)} checks hold; known misses: {listed}; failures: {len(failed)}"
    print(*tables(results, done), *failed, counts, sep="\n")  # noqa: T201
    return int(bool(failed))


def main(argv: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folder", type=Path)
    parser.add_argument("names", nargs="*", help=", ".join(NAMES))
    parser.add_argument("--seeds", nargs="+", type=int, default=SEEDS, help="tune only on 10 and above")
    parser.add_argument("--jobs", type=int, default=1, help="how many processes")
    parser.add_argument(
        "--record", type=Path, help="keep federations here, also across changes of the source"
    )
    arguments = parser.parse_args(argv)
    if unknown := set(arguments.names) - set(NAMES):
        parser.error(f"there is no set or layout {min(unknown)!r}; choose from {', '.join(NAMES)}")
    if arguments.jobs < 1:
        parser.error(f"--jobs is at least 1, got {arguments.jobs}")
    try:
        found = [*run(arguments)]
    except FileNotFoundError as error:
        parser.error(f"{error}; --help says where the files are described")
    return judged(found, known_misses() if sorted(arguments.seeds) == SEEDS else {})
