"""Measures intervals and tests of heterogeneity under the defaults, at generated sites that are unlike.

Each site has its own base rate, and gives the treatment more often the higher that is. The treatment has one
effect at all sites. Counts are negative binomial. A row has how often the 95 % interval covers the effect,
and how often the test of heterogeneity rejects at 5 %. Curves have the difference in survival, whose truth
is that in the same sites without any choice of treatment.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterator

import numpy as np
import pandas as pd
from scipy.special import expit
from statsmodels.formula.api import ols

import ledgerfed as lf
from benchmarks.limits import Check, exit_status, head, say
from benchmarks.statistics.statistics_reference import FAMILIES, pooled_glm

EFFECT, FOLLOWED, AT = -0.5, 2.0, 1.0
LAYOUTS = ("40x10", "6x300", "100x4", "5x10", "20x40", "5x200", "40x200")
MODELS = ("gaussian", "binomial", "poisson", "cox", "curves")
LEAST_COVERED, MOST_REJECTED = 0.92, 0.08
FIRST_SEED = 10_000
"""The constants of the methods were chosen on smaller seeds."""


def draw(sites: int, patients: int, seed: int) -> pd.DataFrame:
    """Return the patients of all sites, with an outcome for each model and the `hazard` without treatment."""
    rng = np.random.default_rng([sites, patients, seed])
    site = np.repeat(np.arange(sites), patients)
    level = rng.normal(0, 0.7, sites)[site]
    drug, x = rng.binomial(1, expit(level)), rng.normal(size=len(site)).round(3)
    untreated = level + 0.5 * x
    predictor = untreated + EFFECT * drug
    time = rng.exponential(2 / np.exp(predictor))
    outcomes = {
        "gaussian": (predictor + rng.normal(size=len(site))).round(3),
        "binomial": rng.binomial(1, expit(predictor - 0.5)),
        "poisson": rng.negative_binomial(2, 2 / (2 + 2 * np.exp(predictor))),
        "time": np.minimum(time, FOLLOWED).round(3) + 0.001,
        "event": (time < FOLLOWED).astype(int),
    }
    return pd.DataFrame({"site": site, "drug": drug, "x": x, "hazard": np.exp(untreated) / 2, **outcomes})


def judge(table: pd.DataFrame, model: str, privacy: str) -> tuple[bool, float]:
    """Return whether the interval covers the truth, and the p-value of heterogeneity if there is one."""
    study = lf.simulate_statistics(table, member_col="site", privacy=privacy)
    if model == "curves":
        curves = study.kaplan_meier("time", "event", by="drug", times=[AT]).at_times
        truth = np.mean(np.exp(-AT * table.hazard * np.exp(EFFECT)) - np.exp(-AT * table.hazard))
        margin = np.hypot(*(curves.upper - curves.lower) / 2)
        return bool(abs(curves.survival[1] - curves.survival[0] - truth) <= margin), np.nan
    if model == "cox":
        fit = study.cox("time ~ drug + x", "event", heterogeneity="drug")
    else:
        fit = study.glm(f"{model} ~ drug + x", model, heterogeneity="drug")
    if np.isnan(fit.params["drug"]):
        raise lf.FitError("the treatment separates the outcome")
    lower, upper = fit.conf_int().loc["drug"]
    return bool(lower <= EFFECT <= upper), float(fit.heterogeneity["p"].astype(float).iloc[0])


def cover_by_reference(sites: int, patients: int, model: str, seeds: list[int]) -> float:
    """Return how often statsmodels' interval of the same GLM on the pooled rows covers the effect."""
    fits = (pooled_glm(draw(sites, patients, seed), f"{model} ~ drug + x", model, "site") for seed in seeds)
    return float(np.mean([abs(params["drug"] - EFFECT) <= 1.959964 * bse["drug"] for params, bse in fits]))


def reject_by_f_test(sites: int, patients: int, seeds: list[int]) -> float:
    """Return how often the exact F test of the linear model rejects one effect, on the pooled rows."""
    p_values = []
    for seed in seeds:
        table = draw(sites, patients, seed)
        one, each = (
            ols(f"gaussian ~ C(site) + x + {term}", table).fit() for term in ("drug", "C(site):drug")
        )
        p_values.append(each.compare_f_test(one)[1])
    return float(np.mean(np.array(p_values) < 0.05))


def checks(layout: str, model: str, privacy: str, draws: int) -> Iterator[Check]:
    """Write a row of the table, and yield its checks."""
    sites, patients = map(int, layout.split("x"))
    covered, p_values, seeds = [], [], []
    for seed in range(FIRST_SEED, FIRST_SEED + draws):
        try:
            covers, p = judge(draw(sites, patients, seed), model, privacy)
        except lf.FitError, lf.InvalidValueError:  # the second asks whether a count such as 88 is a code
            continue
        seeds.append(seed)  # a reference gets the same draws
        covered.append(covers)
        p_values += [] if np.isnan(p) else [p]
    coverage = float(np.mean(covered))
    rejected = float(np.mean(np.array(p_values) < 0.05)) if p_values else None
    least, shown = LEAST_COVERED, f"{coverage:.1%}"
    if coverage < least and model in FAMILIES:
        least = min(least, reference := cover_by_reference(sites, patients, model, seeds))
        shown += f" (statsmodels: {reference:.1%})"
    most, tested = MOST_REJECTED, "" if rejected is None else f"{rejected:.1%}"
    if rejected is not None and rejected > most and model == "gaussian":
        most = max(most, reference := reject_by_f_test(sites, patients, seeds))
        tested += f" (F test: {reference:.1%})"
    say(layout, model, draws - len(seeds), shown, len(p_values), tested)
    yield Check(f"{layout}, {model}, coverage", coverage, least, is_least=True)
    if rejected is not None:
        yield Check(f"{layout}, {model}, heterogeneity", rejected, most)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--layouts", nargs="+", default=LAYOUTS, help="sites x patients of each")
    parser.add_argument("--models", nargs="+", choices=MODELS, default=MODELS)
    parser.add_argument("--privacy", choices=("secure-sum", "open"), default="secure-sum")
    parser.add_argument("--draws", type=int, default=400)
    asked = parser.parse_args()
    warnings.simplefilter("ignore")
    head("sites x patients", "model", "without result", "interval covers", "tests", "reject one effect")
    found = [
        check
        for layout in asked.layouts
        for model in asked.models
        for check in checks(layout, model, asked.privacy, asked.draws)
    ]
    return exit_status(found, {})


if __name__ == "__main__":
    sys.exit(main())
