"""Fit times of our ARMA against statsmodels, in one run, and how far the estimates differ.

    python benchmarks/forecast/fit_times.py [--sizes 200 1000 10000] [--repeats 5] [--json]

Both sides fit the same series in turn, and the least processor time of each counts, so that what else runs on
the machine plays little part. `difference` is the largest difference of a parameter in statsmodels' standard
errors; `lost` is by how much log-likelihood, judged by statsmodels, our parameters fall short of its own.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import time
import warnings
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from typing import Any

# the kernels are small; threads would only wait for each other
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
from scipy.signal import lfilter
from statsmodels.tsa.arima.model import ARIMA

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.arma_likelihood import Estimates, fit_likelihood
from ledgerfed.tasks.forecast.families.orders import Order

SEED = 20261123


@dataclass(frozen=True, slots=True)
class Line:
    """One model at one length: milliseconds of both, their ratio, and how the estimates differ."""

    model: str
    length: int
    statsmodels_ms: float
    own_ms: float
    ratio: float
    difference: float
    lost: float


@dataclass(frozen=True, slots=True)
class Case:
    """What to time: the oracle's fit, ours, and how to compare what they return."""

    model: str
    oracle: Callable[[], Any]
    own: Callable[[], Any]
    compare: Callable[[Any, Any], tuple[float, float]]


def arma_series(T: int, ar: Sequence[float], ma: Sequence[float], rng: np.random.Generator) -> Floats:
    """Return T values of an ARMA whose coefficients are well apart, after 500 to forget the start."""
    noise = rng.normal(size=T + 500)
    return np.asarray(lfilter([1.0, *ma], [1.0, *(-a for a in ar)], noise))[500:]


def cases(T: int, rng: np.random.Generator) -> tuple[Case, ...]:
    """Return the cases of one length."""
    long = arma_series(T, (1.2, -0.5), (0.4,), rng)

    def arma() -> Any:
        return ARIMA(long, order=(2, 0, 1)).fit()

    return (Case("ARMA(2,1)", arma, lambda: fit_likelihood(long, Order(2, 0, 1)), _compare_arma),)


def measure(case: Case, length: int, repeats: int) -> Line:
    """Time both sides in turn, `repeats` times, our fit ten times each."""
    theirs, ours = float("inf"), float("inf")
    for _ in range(repeats):
        oracle, took = _timed(case.oracle)
        theirs = min(theirs, took)
        for _ in range(10):
            own, took = _timed(case.own)
            ours = min(ours, took)
    difference, lost = case.compare(oracle, own)
    return Line(case.model, length, theirs, ours, theirs / ours, difference, lost)


def _timed(fit: Callable[[], Any]) -> tuple[Any, float]:
    start = time.thread_time()
    result = fit()
    return result, 1e3 * (time.thread_time() - start)


def _compare_arma(oracle: Any, own: Estimates) -> tuple[float, float]:
    return _compare_likelihood(oracle, np.array([own.mean, *own.ar, *own.ma, own.s2]))


def _compare_likelihood(oracle: Any, own: Floats) -> tuple[float, float]:
    apart = np.abs(own - oracle.params) / oracle.bse
    return float(apart.max()), float(oracle.llf - oracle.model.loglike(own))


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the table; return 0."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--sizes", type=int, nargs="+", default=[200, 1000, 10_000])
    parser.add_argument("--repeats", type=int, default=5)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args(arguments)
    warnings.simplefilter("ignore")  # what statsmodels warns of shows in the differences
    lines = [
        measure(case, T, options.repeats)
        for T in options.sizes
        for case in cases(T, np.random.default_rng(SEED))
    ]
    if options.json:
        sys.stdout.write(json.dumps([asdict(line) for line in lines], indent=1) + "\n")
    else:
        sys.stdout.write(table(lines))
    return 0


def table(lines: Sequence[Line]) -> str:
    """Return the lines as text."""
    text = f"{'model':23}{'T':>7}{'statsmodels ms':>16}{'own ms':>9}{'ratio':>8}"
    text += f"{'difference':>12}{'lost':>10}\n"
    for line in lines:
        text += (
            f"{line.model:23}{line.length:7}{line.statsmodels_ms:16.2f}{line.own_ms:9.3f}{line.ratio:8.1f}"
            f"{line.difference:12.1e}{line.lost:10.1e}\n"
        )
    return text


if __name__ == "__main__":
    raise SystemExit(main())
