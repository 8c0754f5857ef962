"""CPU and memory of one logistic regression on a large site, beside statsmodels on the pooled rows.

    python benchmarks/statistics/statistics_large.py 1000000 40 [--alone]

The site has so many generated rows, beside three of 200; half of the terms are binary. The fit runs through
the public API with secure sums. Both sides run on one thread, after a small fit that loads their modules.
Memory is the peak of the whole process with its table, before statsmodels runs.
"""

from __future__ import annotations

import argparse
import resource
import sys
import time
import warnings
from collections.abc import Callable

import numpy as np
import pandas as pd
import statsmodels.formula.api as smf
from threadpoolctl import threadpool_limits

import ledgerfed as lf


def table(rows: int, terms: int) -> pd.DataFrame:
    """Return the rows of all four sites."""
    draw, n, columns = np.random.default_rng(0), rows + 600, {}
    for term in range(1, terms):
        columns[f"x{term}"] = draw.normal(size=n).clip(-4, 4).round(3) if term % 2 else draw.integers(0, 2, n)
    risk = 1 / (1 + np.exp(1.4 - 0.2 * sum([*columns.values()][:8])))
    site = pd.Categorical.from_codes(np.append(np.zeros(rows, np.int8), np.arange(600) % 3 + 1), [*"abcd"])
    return pd.DataFrame(columns | {"y": (draw.random(n) < risk).astype(int), "site": site}, copy=False)


def _formula(rows: pd.DataFrame) -> str:
    return "y ~ " + " + ".join(rows.columns[:-2])


def federated(rows: pd.DataFrame) -> pd.Series:
    """Return ledgerfed's coefficients."""
    return lf.simulate_statistics(rows, member_col="site").glm(_formula(rows), family="binomial").params


def pooled(rows: pd.DataFrame) -> pd.Series:
    """Return statsmodels' coefficients, with an intercept for each site."""
    return smf.logit(f"{_formula(rows)} + site", rows).fit(disp=0).params


def timed(fit: Callable[[pd.DataFrame], pd.Series], rows: pd.DataFrame) -> tuple[float, pd.Series]:
    """Return the CPU seconds of a fit, and its coefficients."""
    fit(table(1000, 3))
    began = time.process_time()
    found = fit(rows)
    return time.process_time() - began, found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", type=int)
    parser.add_argument("terms", type=int)
    parser.add_argument("--alone", action="store_true", help="leave statsmodels out")
    given = parser.parse_args()
    rows = table(given.rows, given.terms)
    with threadpool_limits(1), warnings.catch_warnings(action="ignore", category=UserWarning):
        seconds, ours = timed(federated, rows)
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e9
        sys.stdout.write(f"ledgerfed: {seconds:.1f} s of CPU, at most {peak:.2f} GB\n")
        if not given.alone:
            plain, theirs = timed(pooled, rows)
            sys.stdout.write(
                f"statsmodels: {plain:.1f} s; ratio {seconds / plain:.2f}; "
                f"the coefficients differ by at most {(ours - theirs).abs().max():.1e}\n"
            )


if __name__ == "__main__":
    main()
