"""Who earns weight and reputation in a network: news, agreed sizes, unlike members, running statistics."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest
from support.network.networks import tiny_run

from ledgerfed.consensus.aggregation.samples import directions_gram, sample_of, without_span
from ledgerfed.consensus.reputation import influence
from ledgerfed.consensus.vector.novelty import without_news
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor, Training
from ledgerfed.protocol.network.model_parts import ModelParts
from ledgerfed.protocol.score import ONE
from ledgerfed.results.network.credit import INCREDIBLE, why_unearned
from ledgerfed.tasks.network.clients.vectors import read_model

FEATURES, HIDDEN, CLASSES = 24, 32, 5
EARLIER = {"step_memory": 0}


def generated(seed, rows, classes=range(CLASSES)):
    """Return rows around two centres a class, which are the same for every seed."""
    centres = np.random.default_rng(0).normal(size=(CLASSES, 2, FEATURES)) / 2 + 0.5
    rng = np.random.default_rng([2, seed])
    labels = rng.choice([*classes], rows)
    return centres[labels, rng.integers(2, size=rows)] + rng.normal(size=(rows, FEATURES)) / 2, labels


def forward(parameters, X):
    hidden = np.maximum(X @ parameters[0], 0)
    logits = hidden @ parameters[1]
    raised = np.exp(logits - logits.max(axis=1, keepdims=True))
    return hidden, raised / raised.sum(axis=1, keepdims=True)


class Honest:
    """A perceptron of 928 values, which takes a step for every 20 rows."""

    def __init__(self, seed, rows=80, classes=range(CLASSES), claim=None):
        (self.X, self.y), self.claim = generated(seed, rows, classes), claim or rows
        self.rng, self.models = np.random.default_rng(seed), []

    def get_parameters(self, config):
        rng = np.random.default_rng(1)
        return [(rng.normal(size=s) / 5).astype(np.float32) for s in ((FEATURES, HIDDEN), (HIDDEN, CLASSES))]

    def evaluate(self, parameters, config):
        p = forward(parameters, self.X[:80])[1]
        return float(-np.log(p[np.arange(len(p)), self.y[:80]] + 1e-30).mean()), len(p), {}

    def fit(self, parameters, config):
        self.models.append(parameters)
        return [p + d for p, d in zip(parameters, self.difference(parameters), strict=True)], self.claim, {}

    def difference(self, parameters):
        first, second = (np.array(array, float) for array in parameters)
        for rows in self.rng.permutation(len(self.y)).reshape(-1, 20):
            hidden, p = forward((first, second), self.X[rows])
            error = (p - np.eye(CLASSES)[self.y[rows]]) / 400
            first -= self.X[rows].T @ ((error @ second.T) * (hidden > 0))
            second -= hidden.T @ error
        return first - parameters[0], second - parameters[1]


class Noise(Honest):
    def difference(self, parameters):
        return [self.rng.normal(size=p.shape) / 200 for p in parameters]


class Replay(Noise):
    def difference(self, parameters):
        before, noise = self.models[-2:][0], super().difference(parameters)
        return [p - b + n / 10 for p, b, n in zip(parameters, before, noise, strict=True)]


class Reversed(Honest):
    def difference(self, parameters):
        return [-8 * part for part in super().difference(parameters)]


class WrongLabels(Honest):
    def difference(self, parameters):
        right, self.y = self.y, (self.y + 1) % CLASSES
        try:
            return super().difference(parameters)
        finally:
            self.y = right


def played(clients, rounds, **options):
    run = tiny_run(clients, shard_size=512, **options)
    return run, [run.play() for _ in range(rounds)]


def honest(count, **options):
    return [Honest(seed, **options) for seed in range(count)]


def measure(outcome, index, name):
    return dict(outcome.verdicts[index].measures)[name]


def recall(run, label):
    vector = read_model(run.config.network, run.models[-1], run.store.get)
    parameters = (
        vector[: FEATURES * HIDDEN].reshape(FEATURES, -1),
        vector[FEATURES * HIDDEN :].reshape(HIDDEN, -1),
    )
    return (forward(parameters, generated(999, 200, [label])[0])[1].argmax(axis=1) == label).mean()


@pytest.mark.ci
@pytest.mark.threat("W6")
@pytest.mark.parametrize("rider", [Noise, Replay])
def test_a_free_rider_has_no_weight_and_loses_its_influence(rider):
    run, outcomes = played([*honest(3), rider(3)], 16)
    assert all(verdict.admitted for outcome in outcomes for verdict in outcome.verdicts[:3])
    assert sum(outcome.verdicts[3].weight > 0 for outcome in outcomes) <= 1
    assert [influence(one) for one in run.reputations] == [ONE, ONE, ONE, 0]
    assert 2 * run.reputations[3].trainer.value < min(one.trainer.value for one in run.reputations[:3])


def test_an_earlier_federation_rewards_a_free_rider_as_before():
    run, outcomes = played([*honest(3), Noise(3)], 3, limits=EARLIER)
    assert len({one.trainer for one in run.reputations}) == 1
    assert outcomes[-1].verdicts[3].weight > 0
    assert len(outcomes[-1].model.shards) == len(run.config.network.initial)
    assert [*dict(outcomes[-1].verdicts[0].measures)] == [
        *("clipping", "lead", "norm", "norm_limit", "progress", "samples", "staleness")
    ]


@pytest.mark.threat("W6")
def test_free_riders_with_one_noise_cannot_vouch_for_each_other():
    riders = [Noise(8), Noise(8)]
    riders[1].difference = lambda p: [1.5 * part for part in Noise.difference(riders[1], p)]
    outcome = played([*honest(5), *riders], 1)[1][0]
    assert [measure(outcome, index, "new") for index in range(7)] == [1] * 5 + [0] * 2


@pytest.mark.parametrize(
    ("related", "sampled", "distrusted", "idle"),
    [
        ((90, 90, 90, 9), 256, (), {3}),
        ((90, 90, 90, 10), 256, (3,), set()),
        ((90, 90, 90, 0), 255, (3,), set()),
        ((30, 30, 30, 4), 256, (), set()),
        ((20, 20, 20, 0), 256, (), set()),
        ((2, 2, 2, 2), 256, (3,), {3}),
        ((2, 2, 2, 2), 256, range(4), set()),
    ],
)
def test_an_update_is_doubted_only_where_the_test_has_power(related, sampled, distrusted, idle):
    assert without_news(dict(enumerate(related)), dict.fromkeys(range(4), ONE), sampled, distrusted) == idle


def test_a_model_remembers_its_last_steps():
    run, _ = played(honest(4), 4, limits={"step_memory": 3})
    parts = [ModelParts.of(run.config.network, run.config.training, model) for model in run.models]
    assert [len(one.steps) for one in parts] == [0, 1, 2, 3, 3]
    assert parts[4].steps[:2] == parts[3].steps[1:]


@pytest.mark.ci
@pytest.mark.parametrize("limits", [None, EARLIER])
def test_the_sole_holder_of_a_class_is_admitted_and_its_class_is_learned(limits):
    clients = [Honest(9, rows=160, classes=[4]), *honest(3, rows=160, classes=range(4))]
    run, outcomes = played(clients, 20, limits=limits)
    rejected = sum(not verdict.admitted for outcome in outcomes for verdict in outcome.verdicts)
    if limits is EARLIER:
        assert rejected > 10
        assert recall(run, 4) == 0
    else:
        assert rejected == 0
        assert recall(run, 4) > 0.1


@pytest.mark.threat("W2")
def test_the_spared_update_moves_the_model_by_a_third_of_the_usual_norm_at_most():
    outcomes = played([Honest(9, classes=[4]), *honest(3, classes=range(4))], 10)[1]
    spared = [outcome for outcome in outcomes if measure(outcome, 0, "spared")]
    assert spared
    for outcome in spared:
        usual = sorted(measure(outcome, index, "norm") for index in range(4))[1]
        assert 3 * outcome.verdicts[0].weight * measure(outcome, 0, "norm") <= ONE * usual
        assert sum(verdict.weight for verdict in outcome.verdicts) <= ONE


@pytest.mark.threat("W2")
@pytest.mark.parametrize(("limits", "reason"), [(None, Reason.LOW_SCORE), (EARLIER, Reason.ADMITTED)])
def test_a_claim_does_not_switch_the_harm_gate_off(limits, reason):
    class Loud(Honest):
        def difference(self, parameters):
            return [30 * part for part in super().difference(parameters)]

    outcome = played([*honest(3), Loud(3, classes=[0], claim=10**9)], 1, limits=limits)[1][0]
    assert outcome.verdicts[3].reason is reason


@pytest.mark.ci
@pytest.mark.threat("W1")
def test_a_reversed_update_is_not_taken_for_that_of_an_unlike_member():
    outcomes = played([*honest(7), Reversed(7)], 8)[1]
    assert not any(outcome.verdicts[7].admitted for outcome in outcomes)


@pytest.mark.threat("W2")
@pytest.mark.parametrize(
    ("claim", "size", "counted", "earns"),
    [
        (800, 0, 160, True),
        (10**9, 0, 160, False),
        (1280, 80, 80, True),
        (1281, 80, 80, False),
        (40, 80, 40, True),
    ],
)
def test_a_claim_counts_up_to_the_agreed_size_and_a_wild_one_earns_nothing(claim, size, counted, earns):
    run, (outcome,) = played(
        [*honest(3), Honest(3, claim=claim)], 1, training=Training(sizes=(0, 0, 0, size))
    )
    assert measure(outcome, 3, "counted") == counted
    assert (run.reputations[3].trainer == run.reputations[0].trainer) is earns
    assert why_unearned(outcome.verdicts[3]) == (None if earns else INCREDIBLE)


def test_an_agreed_giant_is_not_clipped_and_has_a_third_of_the_weight():
    def weights(**options):
        outcome = played([*honest(7, rows=20), Honest(7, rows=140)], 1, rule="mean", **options)[1][0]
        return outcome.verdicts[7].weight / ONE, measure(outcome, 7, "clipping")

    assert weights(training=Training(sizes=(0,) * 7 + (140,))) == (pytest.approx(1 / 3, abs=1e-4), ONE)
    assert weights()[0] < 1 / 8


@pytest.mark.ci
@pytest.mark.threat("W2")
def test_an_agreed_giant_that_harms_the_others_counts_as_two_members():
    clients = [*honest(7, rows=20), WrongLabels(7, rows=800)]
    outcomes = played(clients, 4, training=Training(sizes=(20,) * 7 + (800,)))[1]
    assert {measure(outcome, 7, "counted") for outcome in outcomes} == {40}


class Normalised(Honest):
    """Has running statistics too, whose differences are `loudness` long."""

    parameter_names = ("first", "second", "norm.running_mean", "norm.running_var")
    loudness = 0

    def get_parameters(self, config):
        return [*super().get_parameters(config), np.zeros(4, np.float32), np.ones(4, np.float32)]

    def difference(self, parameters):
        return [*super().difference(parameters[:2]), *np.full((2, 4), self.loudness)]


def test_running_statistics_change_no_weight_unless_they_are_far_longer_than_usual():
    def outcome(*loudness):
        clients = [Normalised(seed) for seed in range(4)]
        for client, own in zip(clients, loudness, strict=True):
            client.loudness = own
        return played(clients, 1, training=Training(bits=16))[1][0]

    quiet, loud = outcome(0, 0, 0, 0), outcome(1, 2, 3, 8)
    assert [v.weight for v in loud.verdicts] == pytest.approx([v.weight for v in quiet.verdicts], rel=0.01)
    assert measure(outcome(1, 1, 1, 8), 3, "clipping") == pytest.approx(ONE / 2, rel=0.01)


def test_the_sample_is_spread_over_the_values_that_members_descend_on():
    tensors = (
        *(Tensor("a", (6,)), Tensor("counter", (3,), "int64"), Tensor("none", (0,))),
        *(Tensor("mean", (4,), statistic="mean"), Tensor("b", (10,))),
    )
    basis = NetworkBasis(tensors, (bytes(32),) * 3, shard_size=8)
    assert sample_of(basis).tolist() == [0, 2, 4, 13, 15, 17, 19, 21]
    assert sample_of(replace(basis, initial=(bytes(32),), shard_size=32)).tolist() == [
        *range(6),
        *range(13, 23),
    ]


@pytest.mark.parametrize("seed", range(5))
def test_steps_are_projected_out_exactly_also_if_they_repeat(seed):
    rng = np.random.default_rng(seed)
    a, b, *updates = rng.integers(-(1 << 21), 1 << 21, (5, 12))
    found = without_span(directions_gram([a, 0 * a, 2 * a, b, a + b, *updates]), 5)
    rows = [np.array([*map(Fraction, row.tolist())]) for row in (a, b, *updates)]
    for _ in range(2):
        rows = [row - rows[0] * (row @ rows[0]) / (rows[0] @ rows[0]) for row in rows[1:]]
    assert len({found[i, j] / (rows[i] @ rows[j]) for i in range(3) for j in range(3)}) == 1
    assert found[0, 0] > 0


def test_the_longest_samples_do_not_overflow():
    longest = np.full(1 << 15, -1 << 45)
    assert directions_gram([longest, -longest - 1]).tolist() == [
        [1 << 59, -(((1 << 23) - 1) << 37)],
        [-(((1 << 23) - 1) << 37), ((1 << 23) - 1) ** 2 << 15],
    ]
