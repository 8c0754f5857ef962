"""CPU seconds of a network's robust rules: exact, in plain float64, and byzfl 0.0.11's, in one run.

    make bench [ARGS="--sizes 10x1000000 200x100000 --rules krum --rounds 5 --json --check --no-byzfl"]

The updates are generated, and one in five is hostile. Every round calls all sides in turn, so that what else
runs on the machine hits all of them; seconds are medians over the rounds, ratios are medians of the ratios
within a round.

    exact   what a validator runs: from the bytes of the updates' shards to those of the new model's
    plain   the same rule and steps in vectorised float64 (`plain_rules.py`), on a decoded array
    byzfl   its rule on that float64 array, and on a float32 tensor as its torch half takes it
    gate    the check of every update that a validator makes before, whatever the rule

All run on one thread, unless OPENBLAS_NUM_THREADS is set. Exit code 0, or 3 with --check if a target is
missed.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
# torch's threads; they would wait for work by spinning, while the other side is timed
os.environ.setdefault("OMP_NUM_THREADS", os.environ["OPENBLAS_NUM_THREADS"])
os.environ.setdefault("OMP_WAIT_POLICY", "passive")

import numpy as np

from benchmarks.aggregation import benchmark_data as data
from benchmarks.aggregation import plain_rules
from benchmarks.aggregation.benchmark_report import Case, Line, Seconds, middle, print_tables, ratio, targets
from benchmarks.aggregation.byzfl_process import FAILS, INFEASIBLE, Byzfl
from ledgerfed.protocol.rule import NETWORK_RULES, Rule

THREADS = int(os.environ["OPENBLAS_NUM_THREADS"])
SEED = 20261123
SIZES = ((10, 1_000_000), (100, 100_000), (200, 100_000), (400, 25_000))
CASE_SECONDS = 20.0
"""No new round of a case starts after this."""
BYZFL = Path(sys.prefix) / "byzfl-0.0.11" / "bin" / "python"
CASES = (
    Case(Rule.MEAN, "Average"),
    Case(Rule.MEDIAN, "Median"),
    Case(Rule.TRIMMED_MEAN, "TrMean"),
    Case(Rule.KRUM, "Krum"),
    Case(Rule.MULTI_KRUM, "MultiKrum"),
    Case(Rule.GEOMETRIC_MEDIAN, "GeometricMedian"),
    Case(Rule.CENTERED_CLIPPING, "CenteredClipping"),
    Case(Rule.COVARIANCE_FILTER, "CAF"),
)


def measure(
    case: Case, given: data.Round, floats: plain_rules.Floats, byzfl: Byzfl | None, rounds: int
) -> Line:
    """Time every side in turn; the first round warms up, and counts only if it is the only one."""
    n, d = floats.shape
    f = 0 if case.rule is Rule.MEAN else n // 5

    def theirs(torch: bool) -> Seconds:
        return None if byzfl is None else byzfl.seconds(case.byzfl, f, torch)

    sides: list[Callable[[], Seconds]] = [
        lambda: timed(lambda: given.aggregate(case.rule, f)),
        lambda: timed(lambda: plain_rules.aggregate(case.rule, floats, f)),
        lambda: theirs(torch=False),
        lambda: theirs(torch=True),
        lambda: timed(given.gate),
    ]
    taken: list[list[Seconds]] = []
    start = time.monotonic()
    while len(taken) <= rounds and (not taken or time.monotonic() - start < CASE_SECONDS):
        taken.append([side() for side in sides])
        sides = [_repeated(*pair) for pair in zip(sides, taken[-1], strict=True)]
    exact, plain, float64, float32, _ = columns = list(zip(*(taken[1:] or taken), strict=True))
    return Line(
        *(str(case.rule), n, d, f, len(exact)),
        *(middle(column) for column in columns),
        exact_over_plain=ratio(exact, plain),
        byzfl_over_exact=ratio(float64, exact),
        byzfl_float32_over_exact=ratio(float32, exact),
    )


def _repeated(side: Callable[[], Seconds], took: Seconds) -> Callable[[], Seconds]:
    """Return the side for the next round: what cannot be waited for is not asked again."""
    return (lambda: took) if took in (INFEASIBLE, FAILS) else side


def timed(call: Callable[[], object]) -> float:
    """Return the CPU seconds of one call."""
    start = time.process_time()
    call()
    return time.process_time() - start


def measure_size(n: int, d: int, cases: Sequence[Case], byzfl: Byzfl | None, rounds: int) -> Iterator[Line]:
    """Yield a line for every case at one size."""
    say(f"{n} x {d}")
    given = data.sign_flip(n, d, n // 5, np.random.default_rng(SEED))
    floats = given.floats()
    if byzfl is not None:
        byzfl.load(floats)
    for case in cases:
        line = measure(case, given, floats, byzfl, rounds)
        say(f"  {line}")
        yield line


def say(text: str) -> None:
    """Show progress, apart from the result."""
    print(text, file=sys.stderr, flush=True)  # noqa: T201


@contextmanager
def worker(options: argparse.Namespace) -> Iterator[Byzfl | None]:
    """Yield byzfl's process, or None without byzfl."""
    if options.no_byzfl:
        yield None
        return
    if not options.byzfl.is_file():
        raise SystemExit(
            f"{options.byzfl} does not exist; run `make bench`, or leave byzfl out with --no-byzfl"
        )
    byzfl = Byzfl(options.byzfl, options.limit)
    try:
        yield byzfl
    finally:
        byzfl.close()


def size(text: str) -> tuple[int, int]:
    """Return n and d of "200x100000"."""
    n, _, d = text.partition("x")
    return int(n), int(d)


def options_of(arguments: Sequence[str] | None) -> argparse.Namespace:
    """Return the options."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--sizes", type=size, nargs="+", default=SIZES, metavar="NxD")
    parser.add_argument("--rules", nargs="+", choices=list(map(str, NETWORK_RULES)), default=NETWORK_RULES)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--limit", type=float, default=60.0, help="seconds to wait for one call of byzfl")
    parser.add_argument("--byzfl", type=Path, default=BYZFL, help="the python that has byzfl 0.0.11")
    parser.add_argument("--no-byzfl", action="store_true")
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--check", action="store_true", help="exit with 3 if a target is missed")
    return parser.parse_args(arguments)


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the tables, or JSON; return 3 if a target is missed and --check is set, else 0."""
    options = options_of(arguments)
    say(f"{THREADS} threads; load {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")
    cases = [case for case in CASES if case.rule in options.rules]
    with worker(options) as byzfl:
        lines = [line for n, d in options.sizes for line in measure_size(n, d, cases, byzfl, options.rounds)]
    found = targets(lines)
    if options.json:
        document: dict[str, Any] = {"threads": THREADS, "numpy": np.__version__}
        document |= {"lines": lines, "targets": found}
        sys.stdout.write(json.dumps(document, indent=1, default=asdict) + "\n")
    else:
        print_tables(lines, found, THREADS)
    return 3 if options.check and any(target.met is False for target in found) else 0


if __name__ == "__main__":
    raise SystemExit(main())
