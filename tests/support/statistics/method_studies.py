"""A small generated cohort, and an analysis of it for each method that a plan can have."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.statistics.statistics_runs import Run, run_plan
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.tasks.statistics.plans.planning import make_plan

COLUMNS = {
    "age": {"range": [18, 100]},
    "arm": {"levels": ["control", "treated"]},
    "stage": {"levels": ["I", "II", "III"]},
    "start": {"range": [0, 10]},
    "days": {"range": [0, 20]},
    "dead": {"range": [0, 1]},
    "visits": {"range": [0, 200]},
    "years": {"range": [0.5, 4]},
    "w": {"range": [0, 3]},
    "y": {"range": [-20, 20]},
}
LINEAR = {"kind": "glm", "formula": "y ~ arm"}
LOGISTIC = {"kind": "glm", "formula": "dead ~ arm + age", "family": "binomial"}
POISSON = {"kind": "glm", "formula": "visits ~ arm + age", "family": "poisson"}
COX = {"kind": "cox", "formula": "days ~ arm + age", "event": "dead"}
CURVES = {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "arm"}
TABLE = {"kind": "describe", "columns": ["age", "stage"], "by": "arm"}
WEIGHTED = {"propensity": "arm ~ age"}


@cache
def cohort(sites: int = 5, rows: int = 40) -> pd.DataFrame:
    """Return generated patients, so many at each site. The arm is random, and no site differs."""
    rng, n = np.random.default_rng(7), sites * rows
    age, treated, years = rng.integers(30, 90, n), rng.permutation(n) % 2, rng.uniform(0.5, 4, n)
    risk = 0.02 * (age - 60) - 0.5 * treated
    death, end = rng.exponential(12 * np.exp(-risk)), rng.uniform(8, 20, n)
    return pd.DataFrame(
        {
            "site": np.repeat([f"site {k}" for k in range(sites)], rows),
            "age": age.astype(float),
            "arm": np.array(["control", "treated"])[treated],
            "stage": rng.choice(["I", "II", "III"], n),
            "start": rng.integers(0, 3, n),
            "days": np.ceil(np.minimum(death, end)),
            "dead": (death < end).astype(int),
            "visits": rng.poisson(years * 2 * expit(risk)),
            "years": years,
            "w": rng.integers(1, 4, n),
            "y": risk + rng.normal(size=n),
        }
    )


def study_of(rows: pd.DataFrame | None = None, **options: Any) -> lf.Study:
    return lf.simulate_statistics(cohort() if rows is None else rows, "site", **options)


def run_of(analyses: Sequence[Mapping[str, Any]], rows: pd.DataFrame | None = None, **controls: Any) -> Run:
    """Return the run of one plan; its analyses are called by their positions in the list."""
    named = [{"name": str(at), **one} for at, one in enumerate(analyses)]
    return run_plan(make_plan(named, COLUMNS, **controls), cohort() if rows is None else rows)


def shown_of(run: Run) -> dict[str, AnalysisResult]:
    """Return the results of a run by name."""
    plan = read_plan(run.config.basis)
    pairs = zip(plan.analyses, run.tables, strict=True)
    return {one.name: build_result(one, table, plan, {}) for one, table in pairs}
