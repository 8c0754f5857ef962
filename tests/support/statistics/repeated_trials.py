"""Generated trials with repeated measures, and their pooled REML fit by dense matrices."""

import numpy as np
import pandas as pd
from scipy.optimize import minimize

FORMULA = "change ~ base + arm * visit"


def trial(seed, patients=120, visits=4, sites=4, effect=0.0, skipping=0.0):
    """Return a row for each visit. Patients with a bad score leave, and more readily in the control arm."""
    random, steps = np.random.default_rng(seed), np.arange(visits)
    spread = 4 + steps / 2
    covariance = np.outer(spread, spread) * (0.5 + 0.5 * 0.75 ** np.abs(np.subtract.outer(steps, steps)))
    site, is_treated = np.arange(patients) % sites, random.permutation(patients) % 2
    base = random.normal(20, 4, patients).round(1)
    errors = random.multivariate_normal(np.zeros(visits), covariance, patients)
    usual = random.normal(0, 1.5, sites)[site] - 0.3 * (base - 20)
    change = errors + usual[:, None] - steps + effect * np.outer(is_treated, steps + 1) / visits
    leaves = (errors > 2) & (random.random(errors.shape) < np.where(is_treated, 0.15, 0.5)[:, None])
    is_seen = (leaves.cumsum(axis=1) - leaves == 0) & (random.random(errors.shape) >= skipping)
    patient, visit = np.nonzero(is_seen)
    return pd.DataFrame(
        {
            "site": [f"site {number}" for number in site[patient]],
            "patient": [f"P{number}" for number in patient],
            "arm": np.where(is_treated[patient], "drug", "control"),
            "visit": [f"week {2 * number + 2}" for number in visit],
            "base": base[patient],
            "change": change[is_seen].round(2),
        }
    )


def pooled_reml(rows, design, *, exchangeable=False, random_sites=False):
    """Return the coefficients of a design's columns and their covariance, by a general optimiser."""
    x, y, visit = design.to_numpy(float), rows.change.to_numpy(), pd.factorize(rows.visit, sort=True)[0]
    same_patient, same_site = (
        np.equal.outer(*[pd.factorize(rows[name])[0]] * 2) for name in ("patient", "site")
    )
    size = visit.max() + 1

    def solve(numbers):
        if exchangeable:
            between = numbers[0] ** 2 * np.eye(size) + numbers[1] ** 2
        else:
            lower = np.zeros((size, size))
            lower[np.tril_indices(size)] = numbers[:-1]
            between = lower @ lower.T
        whole = between[np.ix_(visit, visit)] * same_patient + random_sites * numbers[-1] ** 2 * same_site
        solved = np.linalg.solve(whole, np.column_stack([x, y]))
        information = x.T @ solved[:, :-1]
        params = np.linalg.solve(information, x.T @ solved[:, -1])
        squares = (y - x @ params) @ (solved[:, -1] - solved[:, :-1] @ params)
        return np.linalg.slogdet(whole)[1] + np.linalg.slogdet(information)[1] + squares, params, information

    start = [3, 3] if exchangeable else np.linalg.cholesky(12 * np.eye(size) + 12)[np.tril_indices(size)]
    _, params, information = solve(minimize(lambda numbers: solve(numbers)[0], [*start, 1]).x)
    return pd.Series(params, design.columns), pd.DataFrame(np.linalg.inv(information), *[design.columns] * 2)
