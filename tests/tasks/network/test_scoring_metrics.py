"""`scoring_metrics` beside statsmodels and SciPy, and with outputs that could be misread."""

import math

import numpy as np
import pytest
import statsmodels.api as sm
from scipy import optimize, special

import ledgerfed as lf


def classes(count, rows=200):
    rng = np.random.default_rng(count)
    labels = rng.integers(count, size=rows)
    return rng.normal(size=(rows, count)) + np.eye(count)[labels] + rng.normal(size=count), labels


def refitted(*arrays, **options):
    return lf.scoring_metrics(*arrays, **options)["refitted_loss"]


def glm_loss(logit, labels):
    model = sm.GLM(labels, np.ones(len(labels)), sm.families.Binomial(), offset=logit)
    return -model.fit().llf / len(labels)


def test_every_form_of_two_classes_gives_the_loss_of_a_glm_with_an_offset():
    logits, labels = classes(2)
    logit = logits[:, 1] - logits[:, 0]
    risk = special.expit(logit)
    expected = {"refitted_loss": glm_loss(logit, labels), "agreement": np.corrcoef(risk, labels)[0, 1]}
    expected["null_loss"] = glm_loss(np.zeros(len(labels)), labels)
    for outputs, targets, kind in [
        (logits, labels, None),
        (logits, labels.astype(float), None),
        (logits, np.eye(2)[labels], "logits"),
        (special.softmax(logits, 1), labels, None),
        (special.log_softmax(logits, 1), labels, None),
        (logit[:, None], labels.astype(bool), "logits"),
        (list(risk), labels.astype(float), "probabilities"),
    ]:
        assert lf.scoring_metrics(outputs, targets, kind=kind) == pytest.approx(expected)


def test_each_label_and_each_value_has_its_own_offset():
    logits, labels = classes(3)
    targets = np.eye(3)[labels]
    expected = np.mean([glm_loss(logits[:, at], targets[:, at]) for at in range(3)])
    assert refitted(logits, targets, kind="multilabel_logits") == pytest.approx(expected)
    assert refitted([[6, -2], [8, 2]], [[0.5, 3.0], [0.5, 3.0]]) == pytest.approx((1 + 4) / 2)


@pytest.mark.parametrize(("count", "scale"), [(3, 1), (10, 8), (10, 100), (300, 2)])
def test_many_classes_reach_the_minimum(count, scale):
    logits, labels = classes(count, 900)
    targets = np.eye(count)[labels]

    def loss(offsets):
        logs = special.log_softmax(scale * logits + offsets, 1)
        return -(logs * targets).sum(1).mean(), (np.exp(logs) - targets).mean(0)

    least = optimize.minimize(loss, np.zeros(count), jac=True, method="L-BFGS-B", tol=1e-11).fun
    assert refitted(scale * logits, labels) == pytest.approx(least, rel=1e-6)


@pytest.mark.parametrize("scale", [1e6, 1e30])
@pytest.mark.parametrize("count", [2, 6])
def test_huge_logits_give_the_loss_of_the_best_assignment(count, scale):
    logits, labels = classes(count)
    gains = logits[:, labels]
    best = gains[optimize.linear_sum_assignment(gains, maximize=True)].mean() - gains.diagonal().mean()
    assert refitted(scale * logits, labels) == pytest.approx(scale * best, rel=1e-5)
    if count == 2:
        assert refitted(scale * np.diff(logits), labels, kind="logits") == pytest.approx(scale * best)


def test_a_bias_and_an_absent_class_change_nothing():
    logits, labels = classes(3)
    wider = np.c_[logits + np.array([1e5, 0, -300]), 50 * logits[:, 0]]
    assert refitted(wider, labels) == pytest.approx(refitted(logits, labels))


@pytest.mark.parametrize("label", [0, 1])
@pytest.mark.parametrize("width", [1, 2])
def test_one_class_has_no_loss_and_no_agreement(label, width):
    metrics = lf.scoring_metrics(classes(2)[0][:, :width], np.full(200, label), kind="logits")
    assert metrics == {"refitted_loss": 0, "null_loss": 0}


@pytest.mark.parametrize("value", [math.nan, math.inf, -math.inf, 1e200])
@pytest.mark.parametrize("kind", ["logits", "probabilities", "values"])
def test_an_output_that_is_not_finite_gives_an_infinite_loss(value, kind):
    assert lf.scoring_metrics([0.5, value], [0, 1], kind=kind) == {"refitted_loss": math.inf}


def test_the_clients_loss_sets_the_scale():
    outputs, targets = [3.0, 7.0], [2.0, 4.0]
    assert [refitted(outputs, targets, loss=loss) for loss in (None, 5, 2.5, 10)] == [1, 1, 0.5, 2]
    assert lf.scoring_metrics([4.0, 4.0], targets, loss=1)["null_loss"] == 0.5


@pytest.mark.parametrize(
    ("outputs", "targets", "options", "message"),
    [
        ([0.2, 0.7], [0, 1], {}, "pass kind="),
        ([-2, 3], [0.0, 1.0], {}, "pass kind="),
        ([[1, 2]], [[0.1, 0.9]], {}, "multilabel_logits"),
        ([[1, 2]], [[1, 1]], {"kind": "logits"}, "kind='multilabel_logits'"),
        ([-2, 3], [0, 1], {"kind": "probabilities"}, "from -2 to 3"),
        ([-2, 3], [-1, 1], {"kind": "logits"}, "from -1 to 1"),
        ([[1, 2]], [2], {}, "a target is 2"),
        ([1, 2], [1.5], {}, "2 rows of outputs have 1"),
        ([1], [math.nan], {}, "a target is nan"),
        ([1], ["cat"], {}, "give numbers"),
        ([], [], {}, "give numbers"),
        ([[1], [1, 2]], [0, 1], {}, "no array"),
        ([1], [1], {"kind": "odds"}, "kind is 'odds'"),
        ([1], [1.5], {"loss": "mse"}, "loss is 'mse'"),
    ],
)
def test_what_could_be_misread_is_refused(outputs, targets, options, message):
    with pytest.raises(lf.InvalidValueError, match=message):
        lf.scoring_metrics(outputs, targets, **options)
