import numpy as np
import pytest
import statsmodels.api as sm

from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of


def test_a_case_is_at_risk_until_its_event_and_for_the_observed_share_of_its_last_interval():
    rows = RiskRows.of(np.zeros((4, 1)), np.array([1.0, 0, 0, 1]), np.array([0.3, 0.625, 1, 0.5]), 4)
    assert rows.at_risk.tolist() == [[1, 1, 0, 0], [1, 1, 0.5, 0], [1, 1, 1, 1], [1, 1, 0, 0]]
    assert rows.events.tolist() == [[0, 1, 0, 0], [0] * 4, [0] * 4, [0, 1, 0, 0]]


def test_gradient_and_information_are_those_of_the_person_period_table():
    rng = np.random.default_rng(0)
    X, theta = rng.normal(size=(50, 2)), rng.normal(size=5)
    rows = RiskRows.of(X, rng.integers(2, size=50).astype(float), rng.uniform(0.01, 1, 50), 3)
    case, k = np.nonzero(rows.at_risk)
    table = np.c_[X[case], k == 1, k == 2, np.ones(len(k))]
    model = sm.GLM(rows.events[case, k], table, sm.families.Binomial(), var_weights=rows.at_risk[case, k])
    residuals, weights = rows.residuals(rows.log_odds(theta))
    assert rows.summed(residuals) == pytest.approx(model.score(theta))
    assert rows.by_case(residuals).sum(0) == pytest.approx(model.score(theta))
    assert rows.information(weights) == pytest.approx(-model.hessian(theta))


def test_censoring_does_not_bias_the_risk_within_the_horizon():
    rng = np.random.default_rng(1)
    event, end = rng.exponential(2.0, 20_000), np.minimum(rng.uniform(0, 1.2, 20_000), 1)
    rows = RiskRows.of(np.zeros((20_000, 1)), (event <= end).astype(float), np.minimum(event, end), 4)
    assert risk_of(rows.log_odds(rows.fit(1.0)))[0] == pytest.approx(1 - np.exp(-0.5), abs=0.02)
    assert (event <= end).mean() < 0.26  # counted as non-events, the censored would hide a third of it
