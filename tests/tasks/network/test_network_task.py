"""A member's updates and scores: error feedback, the line that it is told, and losses of any kind."""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np
import pytest
from support.network.networks import TinyClient, tiny_clients, tiny_run

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.learner import Trained
from ledgerfed.tasks.network.clients.scoring import scores_of_losses
from ledgerfed.tasks.network.clients.vectors import read_difference

SPARSE = Training(top_k=ONE // 27)
"""One of the tiny model's values."""


def sent(run, start, moves):
    """Return the positions that member 0 sends after its training has moved the first values so."""
    task = run.tasks[0]
    vector = task.base_vector(start)
    vector[: len(moves)] += moves
    update = task.commit(start, Trained(vector, 10))
    return np.flatnonzero(read_difference(run.config.network, update, run.store.get)).tolist()


def two_starts():
    run, other = tiny_run(training=SPARSE), tiny_run()
    other.play()
    run.store.held |= other.store.held
    first = replace(run.start(0, (), run.models[0]), round=1)
    return run, first, replace(first, round=2, base=other.models[1], last=other.last)


def test_what_top_k_left_out_goes_with_the_next_update():
    run, first, second = two_starts()
    assert sent(run, first, [1, 0.75]) == [0]
    assert sent(run, second, [1, 0.5]) == [1]


def test_training_again_after_an_aborted_round_does_not_count_twice():
    run, first, _ = two_starts()
    assert sent(run, first, [1, 0.75]) == sent(run, replace(first, round=2), [1, 0.75]) == [0]


@pytest.mark.parametrize(("reason", "position"), [(Reason.LOW_SCORE, 0), (Reason.REVERSED, 1)])
def test_the_rest_of_a_harmful_update_is_dropped(reason, position):
    run, first, second = two_starts()
    last = replace(second.last, verdicts=(Verdict(0, reason), *second.last.verdicts[1:]))
    sent(run, first, [1, 0.75])
    assert sent(run, replace(second, last=last), [1, 0.5]) == [position]


def test_a_new_epoch_changes_the_compression_and_keeps_the_residual():
    run, first, second = two_starts()
    sent(run, first, [1, 0.75])
    assert sent(run, replace(second, config=replace(run.config, training=Training())), [0, 0, 1]) == [1, 2]


@pytest.mark.parametrize(
    ("move", "examples", "said"),
    [(0, 10, "V6:base-copy: .* let fit train"), (1, 0, "V5:too-few-samples"), (9e5, 10, "V5:out-of-range")],
)
def test_a_member_is_told_in_one_line_why_a_gate_would_refuse_its_update(move, examples, said):
    run, first, _ = two_starts()
    start = replace(first, config=replace(run.config, training=Training()))
    with pytest.raises(InvalidValueError, match=said) as caught:
        run.tasks[0].commit(start, Trained(run.tasks[0].base_vector(start) + move, examples))
    assert "\n" not in str(caught.value)
    assert sent(run, start, [1]) == [0]


def test_a_validator_evaluates_once_for_each_update():
    calls = []

    class Counting(TinyClient):
        def evaluate(self, parameters, config):
            calls.append(config["server_round"])
            return super().evaluate(parameters, config)

    tiny_run([*tiny_clients(4), Counting(4)]).play()
    assert calls == [1] * 5


@pytest.mark.parametrize("scale", [2.0**-1000, 1, 2.0**1022])
def test_scores_do_not_depend_on_the_scale_of_the_loss(scale):
    after = {0: 0.5, 1: 0.75, 2: 2.25, 3: math.inf}
    scores = scores_of_losses(scale, {index: loss * scale for index, loss in after.items()})
    assert scores == {0: round(ONE / 7), 1: 0, 2: -ONE // 2, 3: -ONE}


@pytest.mark.parametrize("before", [-3.0, 0.0, 1e-9])
def test_losses_at_or_below_zero_give_moderate_scores_in_their_order(before):
    scores = scores_of_losses(before, {0: before - 0.02, 1: before - 0.01, 2: before + 0.01})
    assert ONE // 2 >= scores[0] > scores[1] == 0 > scores[2] >= -ONE * 0.51


def test_a_constant_loss_says_nothing_about_any_update():
    assert scores_of_losses(0.0, {0: 0.0, 1: 0.0}) == {0: 0, 1: 0}
