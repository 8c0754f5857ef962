"""Fits of all folds at once equal those of one fold after the other."""

import numpy as np
import pytest

from ledgerfed.results.risk.newton_steps import Step, along
from ledgerfed.tasks.risk.model import ridge
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.local import _Folds


@pytest.mark.parametrize("is_lazy", [False, True])
@pytest.mark.parametrize("intervals", [1, 4])
@pytest.mark.parametrize("seed", range(4))
def test_each_fold_is_held_out_as_by_a_fit_of_its_own(seed, intervals, is_lazy):
    rng = np.random.default_rng(seed)
    X = rng.normal(size=(60, 5))
    y = (rng.random(60) < 1 / (1 + np.exp(1 - 2 * X[:, 0]))).astype(float)
    rows, fold = RiskRows.of(X, y, rng.uniform(0.2, 1, 60), intervals), rng.integers(0, 5, 60)

    _, held_out = _Folds(rows, fold, is_lazy=is_lazy).measure(0.3)

    for k in range(5):
        theta = rows[fold != k].fit(0.3, is_lazy=is_lazy)
        np.testing.assert_allclose(held_out[fold == k], rows[fold == k].log_odds(theta), atol=1e-9)


@pytest.mark.parametrize("intervals", [1, 3])
def test_the_miscalibration_is_that_of_the_folds_slopes(intervals):
    rng = np.random.default_rng(intervals)
    roots, moments, models = rng.normal(size=(6, 20, 7)), rng.normal(size=(6, 7)), rng.normal(size=(6, 7))
    models[0, :-intervals] = 0  # this fold says nothing of a slope
    information = roots.mT @ roots
    slopes = [
        along(Step(*fold), theta, intervals)
        for *fold, theta in zip(information, moments, models, strict=True)
    ]
    precision = sum(weight for _, weight in slopes)
    expected = sum((slope - 1) * weight for slope, weight in slopes) ** 2 / (2 * precision)

    assert ridge._measure_miscalibration(Step(information, moments), models, intervals) == pytest.approx(
        expected
    )
