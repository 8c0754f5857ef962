"""What a member, or somebody with all rows, reaches without ledgerfed's federation, on the same features."""

from __future__ import annotations

import lightgbm
import numpy as np

from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of

RIDGES = (1000, 300, 100, 30, 10, 3, 1, 0.3, 0.1)
LEAVES, TREES = (3, 12), (25, 70, 180)


def in_hindsight(y: Floats, candidates: list[Floats]) -> tuple[float, float]:
    """Return the best AUROC and the best log loss of any candidate on the test cases, which favours them."""
    return max(auroc(y, risk) for risk in candidates), min(log_loss(y, risk) for risk in candidates)


def logistic(X: Floats, y: Floats, tests: Floats) -> list[Floats]:
    """Return the test cases' risks under each of RIDGES, in the units of the training rows."""
    centre, scale = np.nanmean(X, 0), np.nanstd(X, 0)

    def rows(values: Floats, outcome: Floats) -> RiskRows:
        standard = np.clip((values - centre) / np.where(scale > 1e-9, scale, np.inf), -4, 4)
        return RiskRows.of(np.nan_to_num(standard), outcome, np.ones(len(values)), 1)

    train, test, theta, risks = rows(X, y), rows(tests, np.zeros(len(tests))), None, []
    for ridge in RIDGES:
        theta = train.fit(ridge, theta)
        risks.append(risk_of(test.log_odds(theta)))
    return risks


def cross_validated(X: Floats, y: Floats, tests: Floats) -> Floats:
    """Return the test cases' risks under the ridge that five folds choose; each row is another patient."""
    fold, held_out = np.argsort(np.argsort(y, kind="stable")) % 5, np.zeros((len(RIDGES), len(y)))
    for k in range(5):
        held_out[:, fold == k] = logistic(X[fold != k], y[fold != k], X[fold == k])
    return logistic(X, y, tests)[int(np.argmin([log_loss(y, risk) for risk in held_out]))]


def boosted(X: Floats, y: Floats, tests: Floats) -> list[Floats]:
    """Return the test cases' risks from six LightGBM models."""
    settings = {"objective": "binary", "learning_rate": 0.07, "feature_fraction": 0.3, "lambda_l2": 3}
    settings |= {"min_data_in_leaf": int(np.clip(len(y) / 15, 3, 30)), "max_bin": 31}
    settings |= {"verbose": -1, "num_threads": 1}
    models = (lightgbm.train(settings | {"num_leaves": n}, lightgbm.Dataset(X, y), TREES[-1]) for n in LEAVES)
    return [model.predict(tests, num_iteration=trees, num_threads=1) for model in models for trees in TREES]
