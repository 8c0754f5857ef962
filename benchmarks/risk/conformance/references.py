"""Logistic regression and LightGBM on obvious features, with none of ledgerfed's encoders or fitting.

Five folds by group choose the ridge and the number of trees, from the training cases alone. Pooled logistic
regression has an intercept for each member, and predicts with one that fits their overall event rate.
"""

from __future__ import annotations

import numpy as np
import numpy.typing as npt
import pandas as pd
from scipy.optimize import brentq
from scipy.special import expit

from benchmarks.risk.machine_data import MachineSet
from ledgerfed.data.metrics import log_loss
from ledgerfed.data.series.arrays import Floats

RIDGES = np.logspace(3, -3, 13)
FOLDS = 5
SITE_RIDGE = 1 / 16
"""Keeps the intercept of a member without events finite."""
TREES = {"learning_rate": 0.07, "num_leaves": 12, "min_data_in_leaf": 10, "lambda_l2": 3, "max_bin": 63}

Integers = npt.NDArray[np.int64]


def pooled_logistic(data: MachineSet) -> Floats:
    """Return the test cases' risks under logistic regression on all members' cases."""
    X, tests = with_indicators(data)
    return logistic(X, data.train, tests)


def members_alone(data: MachineSet) -> Floats:
    """Return each test case's risk under logistic regression on its member's own cases."""
    (X, tests), risk = with_indicators(data), np.zeros(len(data.test))
    for member in data.test.member.unique():
        own, asked = (data.train.member == member).to_numpy(), (data.test.member == member).to_numpy()
        risk[asked] = logistic(X[own], data.train[own], tests[asked])
    return risk


def scikit_learn_alone(data: MachineSet) -> Floats:
    """Return each test case's risk under scikit-learn's cross-validated ridge on its member's own cases."""
    from sklearn.impute import SimpleImputer
    from sklearn.linear_model import LogisticRegressionCV
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import StandardScaler

    X, tests, risk = data.features(data.train), data.features(data.test), np.zeros(len(data.test))
    for member in data.test.member.unique():
        own, asked = (data.train.member == member).to_numpy(), (data.test.member == member).to_numpy()
        model = make_pipeline(
            SimpleImputer(strategy="median", add_indicator=True),
            StandardScaler(),
            LogisticRegressionCV(cv=FOLDS, scoring="neg_log_loss", solver="newton-cholesky"),
        )
        risk[asked] = model.fit(X[own], data.train.y[own]).predict_proba(tests[asked])[:, 1]
    return risk


def pooled_lightgbm(data: MachineSet) -> Floats:
    """Return the test cases' risks under at most 400 boosted trees on all members' cases."""
    import lightgbm

    X, y, fold = data.features(data.train), data.train.y.to_numpy(float), folds_of(data.train)
    settings = {**TREES, "objective": "binary", "feature_fraction": np.clip(15 / X.shape[1], 0.15, 0.8)}
    settings |= {"verbose": -1, "num_threads": 1, "force_col_wise": True}
    folds = [(np.flatnonzero(fold != k), np.flatnonzero(fold == k)) for k in np.unique(fold)]
    stop = lightgbm.early_stopping(20, verbose=False)
    losses = lightgbm.cv(settings, lightgbm.Dataset(X, y), 400, folds, callbacks=[stop])
    model = lightgbm.train(
        settings, lightgbm.Dataset(X, y), np.size(np.asarray(losses["valid binary_logloss-mean"]))
    )
    return np.asarray(model.predict(data.features(data.test), num_threads=1))


def with_indicators(data: MachineSet) -> list[Floats]:
    """Return training and test features with the mean for a missing value, and an indicator of it."""
    X, tests = data.features(data.train), data.features(data.test)
    flagged = list({column.tobytes(): k for k, column in enumerate(np.isnan(X).T) if column.any()}.values())
    means = pd.DataFrame(X).mean().fillna(0).to_numpy()
    return [np.c_[np.where(np.isnan(rows), means, rows), np.isnan(rows[:, flagged])] for rows in (X, tests)]


def logistic(X: Floats, cases: pd.DataFrame, tests: Floats) -> Floats:
    """Return the tests' risks under the ridge with the least cross-validated log loss."""
    y, fold = cases.y.to_numpy(float), folds_of(cases)
    sites = pd.get_dummies(cases.member).to_numpy(float)
    held_out = np.zeros((len(RIDGES), len(y)))
    for k in np.unique(fold):
        is_out = fold == k
        held_out[:, is_out] = ridge_path(X[~is_out], sites[~is_out], y[~is_out], X[is_out], sites[is_out])
    return np.asarray(ridge_path(X, sites, y, tests)[np.argmin([log_loss(y, risk) for risk in held_out])])


def ridge_path(
    X: Floats, sites: Floats, y: Floats, tests: Floats, test_sites: Floats | None = None
) -> Floats:
    """Return the risks [RIDGES, tests] of logistic regression on standardised columns, cut at four SDs.

    `sites` has a 0/1 column for each member. Without `test_sites`, the tests are of no particular one.
    """
    centre, scale = X.mean(0), X.std(0)
    scale = np.where(scale > 1e-9, scale, np.inf)
    design, asked = (
        np.c_[np.ones(len(rows)), np.clip((rows - centre) / scale, -4, 4)] for rows in (X, tests)
    )
    width = design.shape[1]
    theta, risks = np.zeros(width + sites.shape[1]), []
    for ridge in RIDGES:
        penalty = np.r_[1e-6, np.full(X.shape[1], ridge), np.full(sites.shape[1], SITE_RIDGE)]
        theta = newton(np.c_[design, sites], y, penalty, theta)
        if test_sites is None:
            offset = overall_offset(design @ theta[:width], y)
        else:
            offset = test_sites @ theta[width:]
        risks.append(expit(asked @ theta[:width] + offset))
    return np.array(risks)


def overall_offset(log_odds: Floats, y: Floats) -> float:
    """Return what must be added to the log odds for the mean risk to be the event rate."""
    rate = np.clip(y.mean(), 1e-6, 1 - 1e-6)
    return float(brentq(lambda offset: expit(log_odds + offset).mean() - rate, -1000, 1000))


def newton(design: Floats, y: Floats, penalty: Floats, theta: Floats) -> Floats:
    """Return the penalised maximum likelihood estimate, by Newton steps from `theta` with step halving."""

    def loss(at: Floats) -> float:
        odds = design @ at
        return float(np.sum(np.logaddexp(0, odds) - y * odds) + penalty @ at**2 / 2)

    for _ in range(100):
        risk = expit(design @ theta)
        gradient = design.T @ (y - risk) - penalty * theta
        step = np.linalg.solve(design.T * (risk * (1 - risk)) @ design + np.diag(penalty), gradient)
        if gradient @ step < 1e-6:
            break
        while loss(theta + step) > loss(theta):
            step /= 2
        theta = theta + step
    return theta


def folds_of(cases: pd.DataFrame) -> Integers:
    """Return each case's fold; whole groups take turns in the order of their event rates."""
    turn = cases.groupby("group").y.mean().rank(method="first") - 1
    return np.asarray(cases.group.map(turn % FOLDS), np.int64)
