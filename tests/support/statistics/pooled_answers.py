"""Answers of pandas and statsmodels on pooled rows, in the shape of R's."""

from itertools import combinations

import numpy as np
import pandas as pd
import pytest
from statsmodels.duration.survfunc import SurvfuncRight

from benchmarks.statistics.statistics_reference import QUARTILES
from support.statistics.conformance import FEWEST_AT_RISK, exact_curve


def pooled_smd(a, b):
    if pd.api.types.is_numeric_dtype(a):
        return abs(a.mean() - b.mean()) / np.sqrt((a.var() + b.var()) / 2)
    p, q = pd.concat([one.value_counts(normalize=True) for one in (a, b)], axis=1).fillna(0).to_numpy().T
    covariance = (np.diag(p + q) - np.outer(p, p) - np.outer(q, q)) / 2
    return np.sqrt((p - q) @ np.linalg.pinv(covariance, 1e-10) @ (p - q))


def pooled_summary(values):
    missing = {"missing": values.isna().sum()}
    if not pd.api.types.is_numeric_dtype(values):
        return missing | {"levels": values.value_counts().to_dict()}
    quartiles = {name: values.quantile(share) for name, share in QUARTILES.items()}
    return missing | quartiles | {"count": values.count(), "mean": values.mean(), "sd": values.std()}


def pooled_table(rows, columns, by):
    def column(name):
        groups = {str(level): own[name] for level, own in rows.groupby(by)}
        return {
            "groups": {group: pooled_summary(own) for group, own in (groups | {"all": rows[name]}).items()},
            "smd": np.mean([pooled_smd(a, b) for a, b in combinations(groups.values(), 2)]),
        }

    return {"nobs": len(rows), "columns": {name: column(name) for name in columns}}


def first_half(times, survival):
    """Return when a step function falls to a half, as R does: the middle of a step that lies there."""
    reached, below = times[survival <= 0.5 + 1e-9], times[survival < 0.5 - 1e-9]
    return (reached[0] + (below[0] if len(below) else reached[0])) / 2 if len(reached) else None


def pooled_curve(times, events, asked):
    fit = SurvfuncRight(times, events)
    steps = {"time": fit.surv_times, "at_risk": fit.n_risk, "events": fit.n_events}
    whole = exact_curve(steps, fit.surv_times).rename(columns={"survival": "median"})
    assert whole["median"].to_numpy() == pytest.approx(fit.surv_prob)
    at_risk = [(times >= time).sum() for time in asked]
    return {
        "rows": len(times),
        "steps": steps,
        "ten_at_risk_until": np.sort(times)[-FEWEST_AT_RISK],
        "medians": {name: first_half(fit.surv_times, whole[name].to_numpy()) for name in whole},
        "at_times": exact_curve(steps, asked).assign(time=asked, at_risk=at_risk).to_dict("list"),
    }


def pooled_incidence(times, fates, weights, asked):
    """Return Aalen and Johansen's share without the fate 1, with its error by the infinitesimal jackknife."""
    days, day = np.unique(times, return_inverse=True)
    totals, squares = np.zeros((2, len(days), 3))
    np.add.at(totals, (day, fates), weights)
    np.add.at(squares, (day, fates), weights**2)
    nudged = totals + 1e-20j * np.eye(totals.size).reshape(-1, *totals.shape)  # complex-step derivatives
    hazards = nudged / nudged.sum(axis=2, keepdims=True)[:, ::-1].cumsum(axis=1)[:, ::-1]
    free = np.insert(np.cumprod(1 - hazards[..., 1:].sum(axis=2), axis=1)[:, :-1], 0, 1, axis=1)
    incidence = np.insert(np.cumsum(free * hazards[..., 1], axis=1), 0, 0, axis=1)
    incidence = incidence[:, np.searchsorted(days, asked, side="right")]
    return {
        "time": asked,
        "at_risk": [(times >= time).sum() for time in asked],
        "free": 1 - incidence[0].real,
        "se": np.sqrt(squares.ravel() @ (incidence.imag * 1e20) ** 2),
    }
