import numpy as np
import pytest
import statsmodels.api as sm
from scipy.stats import mannwhitneyu

from ledgerfed.data.metrics import all_measures, auprc, auroc, calibration, expit, log_loss, logit


def test_the_auroc_is_the_statistic_of_mann_and_whitney_with_ties():
    rng = np.random.default_rng(0)
    y = rng.integers(2, size=200).astype(float)
    risk = np.round(rng.random(200) + 0.3 * y, 1)
    pairs = y.sum() * (1 - y).sum()
    assert auroc(y, risk) == pytest.approx(mannwhitneyu(risk[y == 1], risk[y == 0]).statistic / pairs)


def test_average_precision_and_log_loss_of_four_cases():
    y, risk = np.array([1.0, 0, 1, 0]), np.array([0.9, 0.8, 0.7, 0.1])
    assert auprc(y, risk) == pytest.approx((1 + 2 / 3) / 2)
    assert log_loss(y, risk) == pytest.approx(-np.log(0.9 * 0.2 * 0.7 * 0.9) / 4)


def test_calibration_is_the_logistic_regression_on_the_predicted_log_odds():
    rng = np.random.default_rng(1)
    odds = rng.normal(-1, 2, 500)
    y = (rng.random(500) < expit(odds / 2)).astype(float)
    level = sm.GLM(y, np.ones(500), sm.families.Binomial(), offset=odds).fit().params[0]
    slope = sm.Logit(y, sm.add_constant(odds)).fit(disp=False).params[1]
    assert calibration(y, expit(odds)) == pytest.approx((level, slope))


@pytest.mark.parametrize("y", [[], [0.0, 0.0], [1.0, 1.0]])
def test_one_class_or_none_has_no_auroc_and_no_slope(y):
    found = all_measures(np.array(y), np.full(len(y), 0.3))
    assert np.isnan([found["auroc"], found["calibration_slope"]]).all()


def test_certain_risks_have_finite_log_odds():
    assert np.isfinite(logit(expit(np.array([-1e4, 1e4])))).all()
