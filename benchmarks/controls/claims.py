"""In statistics, a predictor that is inert within sites gets a claim only by chance, exact or released.

A claim is a 95 % interval that excludes no effect, or a p-value below .05, in the figure that leads a result
under the defaults. No note excuses one.

Table 1 describes the pooled groups, which do differ if their shares differ between sites. So its test has a
limit only for groups that were drawn alike at all sites.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

import numpy as np
import pandas as pd
from numpy.random import Generator
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_most
from benchmarks.controls.sites import Sites
from benchmarks.limits import Check, head, say

LEVEL: Final = 0.05
DRAWS_EACH: Final = 15
"""A share of claims needs this many times the draws of a mean."""
EXACT, RELEASED = "exact", "released"
UNLIKE_GROUPS: Final = "the same, of groups whose shares differ between sites"
_FIRST_INTERVAL: Final = re.compile(r"The AUROC is [^(]*\(95 % CI ([\d.]+) to ([\d.]+)\)")


def draw_table(rng: Generator) -> pd.DataFrame:
    """Return the patients of two to eight sites; all outcomes depend on the site alone."""
    sites = Sites.draw(rng)
    table = sites.patients(rng, (120,) * int(rng.integers(2, 9))).drop(columns="unique_id")
    risk = sites.risk[table.index]
    death, end = rng.exponential(np.exp(-risk)), rng.uniform(0, 3, len(table))
    return table.assign(
        arm=np.where(table.a + rng.normal(size=len(table)) > 0, "new", "usual"),
        score=expit(table.a - 1).round(4),
        value=(risk + rng.normal(size=len(table))).round(2),
        ill=rng.binomial(1, expit(risk - 0.7)),
        visits=rng.poisson(np.exp(risk)),
        time=np.minimum(death, end).round(4) + 0.0001,
        dead=1 * (death < end),
        randomised=rng.choice(["new", "usual"], len(table)),
    ).reset_index(drop=True)


def _of_regression(fit: Any) -> bool:
    lower, upper = fit.conf_int().loc["a"]
    return bool(lower > 0 or upper < 0)


def _of_curves(curves: Any) -> bool:
    return curves.stratified_logrank is not None and bool(curves.stratified_logrank.pvalue < LEVEL)


def _of_table_one(table: Any) -> bool:
    return table.tests is not None and bool((table.tests.p < LEVEL).any())


def _of_validation(validation: Any) -> bool:
    """The headline's first AUROC counts, whichever it is."""
    interval = _FIRST_INTERVAL.search(" ".join(validation.headline))
    return interval is not None and not float(interval[1]) <= 0.5 <= float(interval[2])


def draw(seed: int) -> dict[str, tuple[bool, bool]]:
    """Return whether each analysis claims an effect on one generated table, exact and released."""
    study = lf.simulate_statistics(draw_table(np.random.default_rng([seed, 12])), "member")
    results = {
        "linear model": (_of_regression, study.glm("value ~ a + b")),
        "logistic model": (_of_regression, study.glm("ill ~ a + b", family="binomial")),
        "Poisson model": (_of_regression, study.glm("visits ~ a + b", family="poisson")),
        "Cox model": (_of_regression, study.cox("time ~ a + b", event="dead")),
        "log-rank test": (_of_curves, study.kaplan_meier("time", "dead", by="arm")),
        "Table 1's t test": (_of_table_one, study.describe("value", by="randomised")),
        UNLIKE_GROUPS: (_of_table_one, study.describe("value", by="arm")),
        "validation's AUROC": (_of_validation, study.validate("ill", "score")),
    }
    return {name: (read(result), read(result.release())) for name, (read, result) in results.items()}


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print how often each analysis claims an effect, and yield the checks."""
    studies = [*mapper(draw, range(DRAWS_EACH * draws))]
    head("analysis", EXACT, RELEASED)
    for name in studies[0]:
        claims = {kind: [study[name][at] for study in studies] for at, kind in enumerate((EXACT, RELEASED))}
        say(name, *(f"{np.mean(hits):.1%}" for hits in claims.values()))
        if name == UNLIKE_GROUPS:
            continue
        for kind, hits in claims.items():
            yield share_at_most(f"{name}: the share of claims, {kind}", hits, LEVEL)
