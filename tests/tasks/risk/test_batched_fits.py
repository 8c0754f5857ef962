"""Fits of all folds at once, and other short cuts, equal the plain arithmetic."""

import warnings
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.metrics import expit
from ledgerfed.results.risk.newton_steps import Step, along
from ledgerfed.tasks.risk.model import ridge
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.measures.validation import design_effect_in
from ledgerfed.tasks.risk.model.personalisation.local import _Folds
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum


@pytest.mark.parametrize("is_lazy", [False, True])
@pytest.mark.parametrize("intervals", [1, 4, 8])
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


def test_a_slope_that_is_collinear_with_the_intercept_has_a_miscalibration():
    constant_feature = Step(np.ones((2, 2, 2)), np.ones((2, 2)))
    assert np.isfinite(ridge._measure_miscalibration(constant_feature, np.ones((2, 2)), 1))


@pytest.mark.parametrize("seed", range(3))
def test_probabilities_and_losses_are_those_of_logaddexp(seed):
    rng = np.random.default_rng(seed)
    log_odds = rng.normal(size=(200, 3)) * 10.0 ** rng.integers(-3, 5, (200, 1))
    rows = RiskRows.of(np.zeros((200, 1)), rng.integers(0, 2, 200) * 1.0, rng.uniform(0.1, 1, 200), 3)
    losses = (rows.at_risk * np.logaddexp(0, log_odds) - rows.events * log_odds).sum(1)
    with np.errstate(over="raise", invalid="raise"):
        np.testing.assert_allclose(expit(log_odds), np.exp(-np.logaddexp(0, -log_odds)), 1e-12, 1e-300)
        np.testing.assert_allclose(rows.losses(log_odds), losses, 1e-12, 1e-12)


@pytest.fixture(scope="module")
def member():
    rng = np.random.default_rng(0)
    table = pd.DataFrame(rng.normal(size=(120, 2)), columns=["a", "b"]).assign(y=rng.integers(0, 2, 120))
    with warnings.catch_warnings(action="ignore", category=UserWarning):
        federation = lf.simulate_risk(table, n_members=2)._federation
    return next(iter(federation.cohorts.values())), federation.basis


def test_a_cohorts_rows_are_made_once_and_read_only(member):
    cohort, basis = member
    rows = cohort.rows(basis)
    assert cohort.rows(basis) is rows
    assert not any(array.flags.writeable for array in (rows.X, rows.events, rows.at_risk))
    np.testing.assert_array_equal(cohort.flipped().rows(basis).events, 1 - rows.events)


def test_the_design_effect_is_that_of_sums_by_unit(member):
    cohort, basis = member
    rng = np.random.default_rng(1)
    units = rng.integers(0, 9, len(cohort)).astype(str).astype(object)
    cohort = replace(cohort, cases=replace(cohort.cases, units=units))
    rows = cohort.rows(basis)
    theta, metric = rng.normal(size=rows.width), np.cov(rng.normal(size=(rows.width, 9)))
    by_case = rows.by_case(rows.residuals(rows.log_odds(theta))[0])
    by_unit = pd.DataFrame(by_case).groupby(units).sum().to_numpy()
    expected = np.sum(by_unit @ metric * by_unit) / np.sum(by_case @ metric * by_case)
    assert design_effect_in(cohort, rows, theta, metric) == pytest.approx(expected)

    nobody = cohort[np.zeros(len(cohort), bool)]  # as a Poisson sample may be
    assert design_effect_in(nobody, nobody.rows(basis), theta, metric) == 0


def test_a_minimum_is_met_exactly_by_enough_cases_and_subjects():
    rng = np.random.default_rng(0)
    for _ in range(500):
        subject, chosen = np.sort(rng.integers(0, rng.integers(1, 30), 20)), rng.random(20) < rng.random()
        cases, subjects = rng.integers(0, 9, 2).tolist()
        expected = chosen.sum() >= cases and len(set(subject[chosen])) >= subjects
        assert Minimum(subject, cases, subjects).is_met(chosen) == expected
