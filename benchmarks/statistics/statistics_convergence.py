"""Counts how logistic, Poisson and Cox fits end on hard generated data, and compares them with statsmodels.

    python benchmarks/statistics/statistics_convergence.py [--cases 100] [--seed 0]

A case has 1 to 39 covariates among four sites: normal and unscaled, log-normal, binary with an odds ratio of
15, and rare with 8 to 24 rows. Ranges are tight or three times too wide. Poisson means are 0.2 to 300, some
overdispersed; some Cox times have only eight values. Exit 1 if a fit that is `done` is further from
statsmodels than 0.01 standard errors, or 1 % in a standard error.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd
import statsmodels.api as sm
from scipy.special import expit

from benchmarks.statistics.statistics_reference import conditional_fit
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan

FAMILIES = {
    "binomial": sm.families.Binomial,
    "poisson": sm.families.Poisson,
    "gaussian": sm.families.Gaussian,
}
TOLERANCE = 0.01
NO_MAXIMUM = 8.0
"""A standard error of so many standard deviations of its covariate is that of an infinite coefficient."""


@dataclass(frozen=True)
class Case:
    """Rows with `site`, the outcome `y`, covariates whose names begin with x, and for Cox `event`."""

    family: str
    frame: pd.DataFrame
    widening: float = 1.0
    site_effects: str = "fixed"

    @property
    def covariates(self) -> list[str]:
        """Their names."""
        return [name for name in self.frame if name.startswith("x")]

    @property
    def _has_intercept(self) -> bool:
        return self.family != "cox" and self.site_effects == "none"

    def plan(self) -> AnalysisPlan:
        """Return the plan of the one fit; columns of 0 and 1 have levels."""
        formula = "y ~ " + " + ".join(self.covariates)
        keys = (
            {"kind": "cox", "event": "event"}
            if self.family == "cox"
            else {
                "kind": "glm",
                "family": self.family,
                "cov_type": "nonrobust",
                "site_effects": self.site_effects,
            }
        )
        columns = {name: self._entry(self.frame[name]) for name in self.frame.columns.drop("site")}
        return make_plan([{"name": "fit", "formula": formula, **keys}], columns)

    def _entry(self, values: pd.Series) -> dict[str, Any]:
        if values.isin([0, 1]).all() and (values.name != "y" or self.family == "binomial"):
            return {"levels": ["0", "1"]}
        low = float(np.floor(min(values.min(), 0) if values.name == "y" else values.min()))
        return {"range": [low, float(np.ceil(low + (values.max() - low) * self.widening))]}

    def pooled(self, start: Floats | None = None) -> tuple[Floats, Floats]:
        """Return statsmodels' coefficients and standard errors; `start` only saves a Cox fit some steps."""
        frame, x = self.frame, self.frame[self.covariates].to_numpy(float)
        with warnings.catch_warnings(action="ignore"):
            has_small_sites = len(frame) < 25 * frame.site.nunique() ** 2
            if self.family == "binomial" and not self._has_intercept and has_small_sites:
                params, bse = conditional_fit(frame.y, frame[self.covariates].astype(float), frame.site)
                return params.to_numpy(), bse.to_numpy()
            if self.family != "cox":
                intercepts = (
                    np.ones((len(x), 1)) if self._has_intercept else pd.get_dummies(frame.site, dtype=float)
                )
                fit = sm.GLM(frame.y.to_numpy(), np.c_[intercepts, x], FAMILIES[self.family]()).fit(tol=1e-10)
            else:
                model = sm.PHReg(frame.y, x - x.mean(0), frame.event, strata=frame.site, ties="efron")
                fit = model.fit(start_params=start, maxiter=30)
        terms = len(self.covariates) + self._has_intercept
        return np.asarray(fit.params)[-terms:], np.asarray(fit.bse)[-terms:]

    def errors(self, table: Mapping[str, Any]) -> tuple[float, float]:
        """Return the largest error of a coefficient in standard errors, and that of a standard error."""
        names = [name.split("[")[0] for name in table["terms"]]
        order = [names.index(name) for name in ["Intercept"] * self._has_intercept + self.covariates]
        covariance = np.zeros((len(names), len(names)))
        covariance[np.triu_indices(len(names))] = [*map(float, table["covariance"])]
        params = np.array([*map(float, table["params"])])[order]
        expected, bse = self.pooled(params)
        stands = ~np.isin(order, [one["term"] for one in table.get("not_estimable", ())])
        errors = (params - expected) / bse, np.diag(covariance)[order] ** 0.5 / bse - 1
        return np.abs(errors[0][stands]).max(), np.abs(errors[1][stands]).max()

    def has_maximum(self) -> bool:
        """Return False if a level has no events, or statsmodels runs off towards an infinite coefficient."""
        events = self.frame["event" if self.family == "cox" else "y"]
        binary = (self.frame[name] for name in self.covariates if self.frame[name].nunique() == 2)
        if any(events.groupby(levels).sum().min() == 0 for levels in binary):
            return False
        try:
            _, bse = self.pooled()
        except np.linalg.LinAlgError:
            return False  # its information has become singular on the way
        return not np.any(bse[-len(self.covariates) :] * self.frame[self.covariates].std() > NO_MAXIMUM)


def hard_case(family: str, seed: int) -> Case:
    """Return generated rows for a family."""
    rng = np.random.default_rng(seed)
    width = int(rng.choice([1, 2, 3, 5, 8, 15, 39], p=[0.1, 0.15, 0.2, 0.2, 0.15, 0.15, 0.05]))
    n = max(int(rng.choice([250, 600, 2000])), 30 * width)
    common, strength = rng.normal(size=n), rng.choice([0.3, 1, 1])
    frame, predictor = pd.DataFrame({"site": rng.integers(0, 4, n)}), np.zeros(n)
    for j in range(width):
        latent = 0.5 * common + 0.87 * rng.normal(size=n)
        effect = rng.normal() * strength * min(1, (3 / width) ** 0.5)
        kind = rng.choice(["normal", "skewed", "binary", "rare"], p=[0.3, 0.25, 0.3, 0.15])
        if kind == "normal":
            x, effect = 1000 + 150 * latent, 0.7 * effect / 150
        elif kind == "skewed":
            x = 100 * np.exp(latent * rng.choice([0.5, 1, 1.5]))
            effect = min(0.6 * effect / x.std(), 4 / x.max() if family == "poisson" else np.inf)
        elif kind == "binary":
            x = (latent > rng.uniform(-1, 1)).astype(int)
            effect = np.sign(effect) * np.log(15) if j < 2 and strength == 1 else effect
        else:
            x, effect = (latent >= np.sort(latent)[-rng.integers(8, 25)]).astype(int), 1.3 * rng.normal()
        frame[f"x{j}"] = x
        predictor += effect * (x - x.mean())
    return Case(family, frame.assign(**outcomes(family, predictor, rng)), rng.choice([1, 3]))


def outcomes(family: str, predictor: Floats, rng: np.random.Generator) -> dict[str, Any]:
    """Return the outcome's columns for a linear predictor."""
    n = len(predictor)
    if family == "binomial":
        return {"y": (rng.random(n) < expit(predictor + rng.uniform(-3, 1))).astype(int)}
    if family == "poisson":
        means = np.exp(predictor) / np.exp(predictor).mean() * rng.choice([0.2, 1, 5, 50, 300])
        return {"y": rng.poisson(means * (rng.gamma(2, 0.5, n) if rng.random() < 0.4 else 1))}
    failure = rng.exponential(size=n) / np.exp(predictor)
    end = rng.uniform(0, 2, n) * np.quantile(failure, rng.choice([0.15, 0.5, 0.9]))
    time = np.minimum(failure, end) / end.max()
    return {
        "y": np.ceil(8 * time) if rng.random() < 0.4 else 1000 * time,
        "event": (failure <= end).astype(int),
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--cases", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0)
    given, is_within = parser.parse_args(), True
    for family in ("binomial", "poisson", "cox"):
        ends, matrices, worst = Counter[str](), Counter[int](), dict[str, Floats]()
        for seed in range(given.seed, given.seed + given.cases):
            case = hard_case(family, seed)
            [table] = run_plan(case.plan(), case.frame).tables
            status = table["status"]
            if "not_estimable" in table:
                status += " with a term not estimable" + " although a maximum may exist" * case.has_maximum()
            if "params" in table:
                matrices[table["matrices"]] += 1
                worst[status] = np.maximum(worst.get(status, 0), case.errors(table))
            elif status != "too-few" and case.has_maximum():
                status += f" although a maximum may exist (seed {seed})"
            ends[status] += 1
        sys.stdout.write(f"{family}: {dict(ends)}; fits by matrices {dict(sorted(matrices.items()))}\n")
        for status, (coefficient, error) in worst.items():
            sys.stdout.write(
                f"  {status}: coefficients within {coefficient:.1e} SE, SEs within {error:.2%}\n"
            )
        is_within &= "done" in worst and bool(np.all(worst["done"] < TOLERANCE))
    return 0 if is_within else 1


if __name__ == "__main__":
    sys.exit(main())
