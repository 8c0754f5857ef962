"""Weights and concordance under censoring."""

import numpy as np
import pytest
from statsmodels.duration.survfunc import SurvfuncRight

from ledgerfed.data.censoring import censoring_weights, concordance
from ledgerfed.data.metrics import all_measures


def within_horizon(life, end):
    time = np.minimum(life, end)
    return 1.0 * ((life <= end) & (time <= 1)), np.minimum(time, 1)


def measured(y, followed, risk, since_entry):
    weights = censoring_weights(y, followed, since_entry)[0]
    return all_measures(y[weights > 0], risk[weights > 0], weights[weights > 0])


def test_the_measures_are_those_of_scikit_survival_and_lifelines():
    """`benchmarks/risk/risk_survival.py FOLDER reference` gets these values from the two libraries."""
    random = np.random.default_rng(0)
    load = random.normal(size=2000)
    y, followed = within_horizon(random.exponential(2 * np.exp(-load)), random.uniform(0, 1.6, len(load)))
    risk = np.round(-np.expm1(-np.exp(load) / 2), 2)
    found = measured(y, followed, risk, np.zeros(len(y)))
    assert (found["brier"], found["auroc"]) == pytest.approx((0.1762505890, 0.8029816655), abs=1e-9)
    assert concordance(y, followed, risk) == pytest.approx(0.7541276756, abs=1e-9)


@pytest.mark.parametrize("seed", range(5))
def test_with_tied_times_the_weights_give_kaplan_meier_and_concordance_counts_pairs(seed):
    random = np.random.default_rng(seed)
    life, end = random.integers(0, 14, (2, 101 + seed)) / 8
    (y, followed), risk = within_horizon(life, end), random.integers(0, 6, len(life)) / 6
    curve = SurvfuncRight(np.minimum(life, end), life <= end)
    weights, used = censoring_weights(y, followed, np.zeros(len(y)))
    assert (used.all(), weights.sum()) == (True, pytest.approx(len(y)))
    assert weights @ y / len(y) == pytest.approx(1 - curve.surv_prob[curve.surv_times <= 1][-1])
    pairs = [
        (1 + np.sign(risk[i] - risk[j])) / 2
        for i in np.flatnonzero(y)
        for j in range(len(y))
        if followed[j] > followed[i] or (followed[j] == followed[i] and not y[j])
    ]
    assert concordance(y, followed, risk) == pytest.approx(np.mean(pairs))


def test_true_risks_are_calibrated_although_later_cases_are_censored_more_and_have_less_risk():
    random = np.random.default_rng(0)
    since_entry = np.repeat([0.0, 1.0, 2.0], 10_000)
    rate = np.exp(random.normal(size=30_000) - 1 - 1.5 * since_entry)
    end = random.uniform(0, 1, 30_000) * np.repeat([9, 1.6, 0.5], 10_000)
    y, followed = within_horizon(random.exponential(1 / rate), end)
    found = measured(y, followed, -np.expm1(-rate), since_entry)
    assert (found["calibration_intercept"], found["calibration_slope"]) == pytest.approx((0, 1), abs=0.06)
    assert censoring_weights(y, followed, since_entry)[1].tolist() == (since_entry < 2).tolist()
    assert measured(y, followed, -np.expm1(-rate), 0 * since_entry)["calibration_intercept"] < -0.2


def test_nothing_is_measured_if_nobody_was_followed_for_the_horizon():
    y, followed = np.array([1.0, 0.0]), np.array([0.2, 0.5])
    assert not censoring_weights(y, followed, np.zeros(2))[1].any()
    assert np.isnan(measured(y, followed, np.array([0.3, 0.1]), np.zeros(2))["brier"])
    assert np.isnan(concordance(np.zeros(2), followed, y))
    assert censoring_weights(y[:0], y[:0], y[:0])[0].size == 0
