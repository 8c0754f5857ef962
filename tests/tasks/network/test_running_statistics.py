"""Batch norm's running statistics: found among the tensors, sent whole, and never a negative variance."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.consensus.shards import Shelf
from support.network.networks import TinyClient

from ledgerfed.consensus.aggregation.stack import FACTOR_ONE
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.protocol.network.basis import MEAN, VARIANCE, NetworkBasis, Tensor, Training
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.clients import ClientLearner, basis_of, found
from ledgerfed.tasks.network.clients.export import safetensors_pieces
from ledgerfed.tasks.network.clients.gossip import gossip
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.clients.vectors import Compressor, moved, read_difference, read_model
from ledgerfed.tasks.network.defaults import network_config

WIDTH = 8
ONES, ZEROS, COUNTER = np.ones(WIDTH), np.zeros(WIDTH), np.array(0)


class Normed(TinyClient):
    """Measures a small variance as batch norm does, and gives a NaN for a negative one."""

    parameter_names = ("weight", "bias", "bn.running_var")

    def __init__(self, seed):
        super().__init__(seed)
        self.rng = np.random.default_rng(seed)

    def get_parameters(self, config):
        return [*super().get_parameters(config), ONES]

    def fit(self, parameters, config):
        trained, examples, _ = super().fit(parameters[:2], config)
        return [*trained, 0.4 * parameters[2] + 0.006 * self.rng.uniform(1, 2, WIDTH)], examples, {}

    def evaluate(self, parameters, config):
        loss, examples, _ = super().evaluate(parameters[:2], config)
        return loss if parameters[2].min() >= 0 else np.nan, examples, {}


def unmarked(basis):
    return replace(basis, tensors=tuple(replace(tensor, statistic=None) for tensor in basis.tensors))


def kinds(arrays):
    return [tensor.statistic for tensor in basis_of(arrays)[0].tensors]


def numbered(*arrays):
    return {str(at): array for at, array in enumerate(arrays)}


def sent(shelf, compressor, difference, base):
    shards = compressor.shards(np.float32(difference), np.float32(base))
    return read_difference(shelf.basis, shelf.update_of(shards), shelf.read)


def variances(size, *before):
    return Shelf([*before, Tensor("v", (size,), statistic=VARIANCE)])


@pytest.mark.parametrize(
    ("mean", "variance"),
    [
        ("layer1.bn.running_mean", "layer1.bn.running_var"),
        ("batch_normalization/moving_mean:0", "batch_normalization/moving_variance:0"),
        ("batch_stats/BatchNorm_0/mean", "batch_stats/BatchNorm_0/var"),
        ("bn._mean", "bn._variance"),
    ],
)
def test_statistics_are_found_by_their_names(mean, variance):
    arrays = {"fc_var": ONES, "log_variance": ONES, mean: ZEROS, variance: ONES}
    assert kinds(arrays) == [None, None, MEAN, VARIANCE]


def test_numbered_statistics_are_found_by_their_order():
    trained = np.linspace(0.5, 2, WIDTH)
    assert kinds(numbered(trained, -trained, -trained, trained, COUNTER)) == [
        None,
        None,
        MEAN,
        VARIANCE,
        None,
    ]
    assert kinds(numbered(ZEROS, ONES, ZEROS, ZEROS, ONES)) == [None, None, None, MEAN, VARIANCE]


@pytest.mark.parametrize(
    "arrays",
    [
        (ZEROS, ONES, COUNTER),
        (ONES, ZEROS, ONES, ZEROS),
        (ZEROS,) * 4 + (COUNTER,),
        (-ONES,) * 4 + (COUNTER,),
    ],
)
def test_other_numbered_vectors_are_weights(arrays):
    assert not any(kinds(numbered(*arrays)))


def test_a_basis_names_a_statistic_only_if_it_has_one_and_then_needs_rules_7():
    basis, _ = found(Normed(0))
    assert NetworkBasis.from_bytes(basis.to_bytes()) == basis
    assert (basis.to_bytes().count(b"statistic"), unmarked(basis).to_bytes().count(b"statistic")) == (1, 0)
    config = network_config("n", basis, 4)
    with pytest.raises(InvalidValueError, match="needs rules 7"):
        replace(config, rules=None, gates=replace(config.gates, step_memory=0))


@pytest.mark.parametrize(("dtype", "kind"), [("int64", VARIANCE), ("float32", "median")])
def test_a_statistic_is_a_mean_or_a_variance_of_floats(dtype, kind):
    with pytest.raises(InvalidValueError, match="is a mean or a variance in floating point"):
        Tensor("v", (2,), dtype, kind)


def test_statistics_are_sent_beside_the_top_k_and_nothing_of_them_is_owed():
    shelf = variances(2, Tensor("w", (4,)))
    compressor = Compressor(shelf.basis, Training(ONE // 4))
    assert sent(shelf, compressor, [1, 2, 3, 4, 8, 0.3], np.ones(6)).tolist() == [0, 0, 0, 4, 8, 0.25]
    assert compressor.residual.tolist() == [1, 2, 3, 0, 0, 0]


@pytest.mark.parametrize("bits", [8, 16])
def test_rounding_takes_no_variance_below_zero(bits):
    shelf, rng = variances(600), np.random.default_rng(0)
    base = np.float32(np.rint(10 ** rng.uniform(-5, 3, 600) * 2**20) / 2**20)
    after = base + sent(shelf, Compressor(shelf.basis, Training(bits=bits)), -base, base)
    assert after.min() >= 0


def test_a_small_variance_beside_a_large_one_gets_16_bits_and_is_named_if_those_miss():
    shelf = variances(2)
    compressor = Compressor(shelf.basis, Training())
    assert 1 + sent(shelf, compressor, [20, -0.99], [1, 1])[1] == pytest.approx(0.01, rel=0.125)
    assert compressor.coarse == ()
    sent(shelf, compressor, [1e5, -0.99], [1, 1])
    assert compressor.coarse == ("v",)


def test_a_late_difference_that_overshoots_is_scored_with_the_variance_as_it_is():
    basis = variances(2, Tensor("w", (1,))).basis
    assert moved(basis, np.float32([1, 1, 1]), np.float32([-2, -2, -1])).tolist() == [-1, 1, 0]


def test_a_neighbour_in_gossip_takes_no_variance_below_zero():
    basis, _ = found(Normed(0))
    base, hostile = np.zeros((2, basis.size), np.float32)
    base[-WIDTH:], hostile[-WIDTH:] = 0.01, -100
    steps = gossip(ClientLearner(Normed(0), basis), basis, Training(gossip_steps=1), base, 1)
    next(steps)
    with pytest.raises(StopIteration) as done:
        steps.send({1: tuple(Compressor(basis, Training()).shards(hostile))})
    assert done.value.value.vector[-WIDTH:].min() > 0.009


def test_a_client_that_returns_a_negative_variance_is_told():
    basis, _ = found(Normed(0))
    with pytest.raises(
        FitError, match=r"fit returned -0\.39.* in 'bn.running_var', which counts as a running"
    ):
        ClientLearner(Normed(0), basis).train(np.full(basis.size, -1, np.float32), 1)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("is_released", [False, True])
def test_under_top_k_every_round_is_certified_with_the_measured_variance(is_released):
    clients = [Normed(seed) for seed in range(4)]
    basis, shards = found(clients[0])
    basis = unmarked(basis) if is_released else basis
    config = network_config("n", basis, 4, training=Training(ONE // 10))
    if is_released:
        config = replace(config, rules=None, gates=replace(config.gates, step_memory=0))
    store = MemoryShards(shards)
    run = TaskRun(config, [NetworkTask(config, ClientLearner(c, basis), store) for c in clients], store)
    assert not any(run.next_round().is_aborted for _ in range(8))
    seen = np.array([read_model(basis, model, store.get)[-WIDTH:] for model in run.models])
    assert seen.min() > 0.009
    assert seen[-1].max() < 0.03


@pytest.mark.parametrize("trim", [None, 1])
def test_a_round_leaves_a_variance_as_it_is_rather_than_make_it_negative(trim):
    tensors = [Tensor("w", (7,)), Tensor("v", (3,), statistic=VARIANCE), Tensor("bn.running_var", (1,))]
    shelf, factor = Shelf(tensors, 8, base=[4] * 11), FACTOR_ONE if trim else FACTOR_ONE // 3
    rows = [[-6] * 7 + [-6, -4, -6, -6]] * 3
    assert shelf.combined(rows, [factor] * 3, trim) == [-2] * 7 + [4, 0, 4, -2]


def test_an_export_with_a_negative_variance_of_an_earlier_federation_says_so():
    shelf = Shelf([Tensor("w", (2,)), Tensor("bn.running_var", (2,))], base=[-1, 1, 1, -1])
    with pytest.warns(
        UserWarning, match=r"negative running variance in 'bn\.running_var', so it may predict"
    ):
        assert [*safetensors_pieces(shelf.basis, shelf.base, shelf.read)]
