"""The server optimisers against rational numbers, and against Flower's own strategies."""

from __future__ import annotations

import json
import os
import subprocess
from dataclasses import replace

import numpy as np
import pytest
from support.consensus.exact_optimizers import exact_moves, generated_steps, optimizer
from support.consensus.shards import NOTHING, Shelf

from ledgerfed.consensus.aggregation.optimized import optimized
from ledgerfed.consensus.aggregation.optimizers import RoundOptimizer
from ledgerfed.consensus.aggregation.sharded import model_values
from ledgerfed.consensus.aggregation.shards import decode_shard
from ledgerfed.membership.optimizer_plan import proximal_keys
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import Tensor, Training
from ledgerfed.protocol.network.optimizer import USUAL_NUMBERS

TINY, HUGE, NEARLY_ONE = "0." + "0" * 29 + "1", "999999.9", "0." + "9" * 30
MOMENTUM = optimizer("fedavgm", server_momentum="0.9", server_learning_rate="0.7")
ADAPTIVE = [optimizer(name) for name in ("fedadam", "fedyogi", "fedadagrad")]
EXTREME = [
    optimizer("fedavgm", server_learning_rate=HUGE, server_momentum=NEARLY_ONE),
    optimizer("fedadam", server_learning_rate=HUGE, beta_1=NEARLY_ONE, beta_2=TINY, tau=TINY),
    optimizer("fedadam", beta_1="0", beta_2="0", tau="0.000000001"),
    optimizer("fedyogi", server_learning_rate=TINY, beta_2="0", tau=HUGE),
]
FLOWER = """
import json, sys
import numpy as np
from flwr.app import ArrayRecord, ConfigRecord, Message, Metadata, MetricRecord, RecordDict
from flwr.common import Code, FitRes, Status, ndarrays_to_parameters, parameters_to_ndarrays
from flwr.server import SimpleClientManager, strategy as legacy
from flwr.serverapp import strategy as messages

def by_messages(name, keywords, steps):
    strategy = getattr(messages, name)(fraction_train=0.0, **keywords)
    arrays = ArrayRecord([np.zeros(steps.shape[1])])
    for number, step in enumerate(steps, 1):
        strategy.configure_train(number, arrays, ConfigRecord(), None)
        sent = ArrayRecord([arrays.to_numpy_ndarrays()[0] + step])
        content = RecordDict({"arrays": sent, "metrics": MetricRecord({"num-examples": 1})})
        reply = Message(content=content, metadata=Metadata(1, "a", 1, 0, "b", "", 0.0, 9.0, "train"))
        arrays, _ = strategy.aggregate_train(number, [reply])
        yield arrays.to_numpy_ndarrays()[0].tolist()

def by_legacy(name, keywords, steps):
    parameters = ndarrays_to_parameters([np.zeros(steps.shape[1])])
    strategy = getattr(legacy, name)(initial_parameters=parameters, **keywords)
    for number, step in enumerate(steps, 1):
        sent = ndarrays_to_parameters([parameters_to_ndarrays(parameters)[0] + step])
        parameters, _ = strategy.aggregate_fit(number, [(None, FitRes(Status(Code.OK, ""), sent, 1, {}))], [])
        yield parameters_to_ndarrays(parameters)[0].tolist()

class One(SimpleClientManager):
    def sample(self, *_, **__):
        return [None]

cases, steps = json.load(sys.stdin)
config = ConfigRecord()
messages.FedProx(fraction_train=0.0, proximal_mu=0.25).configure_train(1, ArrayRecord(), config, None)
older = legacy.FedProx(proximal_mu=0.25).configure_fit(1, ndarrays_to_parameters([]), One())[0][1].config
runs = [[*globals()[api](name, keywords, np.array(steps))] for api, name, keywords in cases]
print(json.dumps([runs, {**config, **older}]))
"""


def moves_of(chosen, steps, scale=20):
    moments = [np.zeros(steps.shape[1], np.int64)] * chosen.moments
    for number, step in enumerate(steps, 1):
        move, *moments = RoundOptimizer.of(chosen, number).moved(step, moments, scale)
        yield move


def played(shelf, chosen, steps):
    """Return the weights and the moments after these steps, through shards."""
    basis, model = shelf.basis, shelf.base
    for number, step in enumerate(steps, 1):
        parts = [np.array(step[span.start : span.stop]) for span in basis.spans]
        shards = optimized(basis, Training(optimizer=chosen), model, parts, shelf.read, round_number=number)
        model = vector_model(NOTHING, 1, shelf.size, shelf.put(shards))
    assert len(shards) == len(basis.spans) * (1 + chosen.moments)
    state = map(decode_shard, shards[len(basis.spans) :], map(len, basis.spans * chosen.moments))
    weights = np.concatenate([*model_values(basis, model, shelf.read)])
    return weights.tolist(), np.concatenate([*state]).reshape(chosen.moments, -1)


@pytest.mark.parametrize("chosen", [MOMENTUM, *ADAPTIVE, *EXTREME], ids=lambda chosen: chosen.name)
@pytest.mark.parametrize("scale", [8, 30])
def test_moves_are_those_of_rational_numbers_for_the_smallest_and_the_largest_steps(chosen, scale):
    steps, limit = generated_steps(8, 48), 1 << 45
    exact = [[*exact_moves(chosen, column, scale)] for column in steps.T.tolist()]
    found = np.array([*moves_of(chosen, steps, scale)]).T
    assert found.clip(-limit, limit).tolist() == [[max(-limit, min(x, limit)) for x in row] for row in exact]


def test_a_step_of_one_grid_unit_keeps_its_second_moment():
    chosen = optimizer("fedadam", tau="0.000000000001")
    *_, last = moves_of(chosen, np.array([[1, 1 << 30]] * 30))
    assert last[0] == pytest.approx(last[1], rel=1e-5)


def test_momentum_dies_out_instead_of_drifting_on():
    steps = np.array([[1000, -1000], *[[0, 0]] * 150])
    total = sum(moves_of(optimizer("fedavgm", server_momentum="0.9"), steps))
    assert total[0] == -total[1] == pytest.approx(10_000, abs=10)


def test_the_bias_correction_of_a_late_round_is_one():
    rate = RoundOptimizer.of(optimizer("fedadam", server_learning_rate="0.5"), 2**53 - 1).rate
    assert rate.integers(20).tolist() == [1 << 19]


@pytest.mark.parametrize("chosen", [MOMENTUM, ADAPTIVE[0]], ids=lambda chosen: chosen.name)
def test_the_state_goes_from_model_to_model_whatever_the_size_of_the_shards(chosen):
    steps = np.tile(generated_steps(3, 20), 900)
    expected = sum(moves_of(chosen, steps[:, :10])).tolist() * 900
    whole, cut = (played(Shelf(9000, size), chosen, steps) for size in (1 << 18, 4001))
    assert whole[0] == cut[0] == expected
    assert np.array_equal(whole[1], cut[1])


def test_running_statistics_take_the_plain_step_and_counters_stay():
    tensors = [Tensor("w", (6,)), Tensor("var", (4,), statistic="variance"), Tensor("n", (2,), "int64")]
    steps = [[-400] * 10 + [0, 0]] * 2
    weights, moments = played(Shelf(tensors, 8, base=[1000] * 12), MOMENTUM, steps)
    assert weights == [1000 - 280 - 532] * 6 + [200] * 4 + [1000] * 2
    assert (moments != 0).tolist() == [[True] * 6 + [False] * 6]


def test_weights_saturate_at_what_their_type_and_a_shard_hold():
    shelf = Shelf([Tensor("wide", (2,)), Tensor("half", (2,), "float16")])
    weights, _ = played(shelf, replace(MOMENTUM, server_learning_rate=HUGE), [[1 << 40, -1 << 40] * 2] * 3)
    assert weights == [1 << 44, -1 << 44, 65504 << 20, -65504 << 20]


@pytest.mark.torch
@pytest.mark.slow
def test_two_hundred_rounds_follow_flowers_strategies_in_both_of_its_apis():
    steps, legacy_tau = generated_steps(200, 22), "0.000000001"
    momentum = {"server_momentum": 0.9, "server_learning_rate": 0.7}
    others = {"eta": 0.03, "beta_1": 0.5, "beta_2": 0.999, "tau": 0.01}
    as_ours = {"server_learning_rate": "0.03", "beta_1": "0.5", "beta_2": "0.999", "tau": "0.01"}
    names = ["FedAvgM", "FedAdam", "FedYogi", "FedAdagrad"]
    assert [name.lower() for name in names] == [*USUAL_NUMBERS]
    cases = [
        *((optimizer(name.lower()), "by_messages", name, {}) for name in names),
        *((optimizer(name.lower()), "by_legacy", name, {}) for name in names[::2]),
        *((optimizer(name.lower(), tau=legacy_tau), "by_legacy", name, {}) for name in names[1::2]),
    ]
    for api in "by_messages", "by_legacy":
        cases.append((MOMENTUM, api, "FedAvgM", momentum))
        cases += [(optimizer(name.lower(), **as_ours), api, name, others) for name in names[1:3]]
    done = subprocess.run(
        [os.environ["LEDGERFED_FLOWER_PYTHON"], "-I", "-c", FLOWER],
        input=json.dumps([[case[1:] for case in cases], (steps / 2**20).tolist()]),
        env=os.environ | {"FLWR_TELEMETRY_ENABLED": "0"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    runs, keys = json.loads(done.stdout)
    assert keys == proximal_keys(Training(proximal_mu="0.25"))
    for case, flowers in zip(cases, runs, strict=True):
        theirs = np.diff(np.array(flowers) * 2**20, axis=0, prepend=0)
        errors = abs(np.array([*moves_of(case[0], steps)]) - theirs)
        assert (errors <= 0.5 + 1e-5 * abs(theirs).max(axis=0)).all(), case
