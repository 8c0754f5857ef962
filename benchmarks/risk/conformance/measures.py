"""Discrimination and calibration of the test cases' risks."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
import pandas as pd

from ledgerfed.data.metrics import auroc, calibration, log_loss
from ledgerfed.data.series.arrays import Floats

RESAMPLES = 500

Measure = Callable[[pd.DataFrame, Floats, Floats], float]
"""Test cases, their risks and how often each counts give an AUROC."""


def measures(test: pd.DataFrame, risk: Floats) -> dict[str, float]:
    """Return AUROC, log loss, McFadden's R², calibration slope, and the mean risk over the event rate.

    The AUROC `within` sites counts only pairs of test cases of one member.
    """
    y = test.y.to_numpy(float)
    return {
        "auroc": area(test, risk),
        "within": area(test, risk, within_sites if "member" in test else overall),
        "log_loss": log_loss(y, risk),
        "r2": 1 - log_loss(y, risk) / log_loss(y, np.full(len(y), y.mean())),
        "slope": calibration(y, risk)[1],
        "ratio": float(risk.mean() / y.mean()),
    }


def overall(test: pd.DataFrame, risk: Floats, counts: Floats) -> float:
    """Return the AUROC of all test cases."""
    drawn = counts > 0
    return auroc(test.y.to_numpy(float)[drawn], risk[drawn], counts[drawn])


def by_member(test: pd.DataFrame, risk: Floats, counts: Floats) -> float:
    """Return the mean AUROC of the members whose test cases have both outcomes."""
    owners, members = pd.factorize(test.member)
    return float(np.nanmean([overall(test, risk, counts * (owners == k)) for k in range(len(members))]))


def within_sites(test: pd.DataFrame, risk: Floats, counts: Floats) -> float:
    """Return the mean of the members' AUROCs, weighted by their pairs of an event and a non-event."""
    y = test.y.to_numpy(float)
    areas, pairs = [], []
    for member in test.member.unique():
        own = counts * (test.member == member).to_numpy()
        if own_pairs := (own @ y) * (own @ (1 - y)):
            areas.append(overall(test, risk, own))
            pairs.append(own_pairs)
    return float(np.average(areas, weights=pairs)) if pairs else np.nan


def area(test: pd.DataFrame, risk: Floats, measure: Measure = overall) -> float:
    """Return the AUROC with every test case counted once; NaN if a case has no risk."""
    return measure(test, risk, np.ones(len(test))) if np.isfinite(risk).all() else np.nan


def plausible_lead(test: pd.DataFrame, ours: Floats, theirs: Floats, measure: Measure = overall) -> float:
    """Return our AUROC less theirs; if negative, the upper end of its 95 % bootstrap interval by group."""
    lead = area(test, ours, measure) - area(test, theirs, measure)
    if not lead < 0:
        return lead
    group, groups = pd.factorize(test.group)
    evenly = np.full(len(groups), 1 / len(groups))
    samples = np.random.default_rng(0).multinomial(len(groups), evenly, RESAMPLES)[:, group].astype(float)
    differences = [measure(test, ours, counts) - measure(test, theirs, counts) for counts in samples]
    return float(np.nanpercentile(differences, 97.5))
