"""A client in this process: what Flower projects have works, and each fault is one line."""

from __future__ import annotations

import sys
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from types import SimpleNamespace

import numpy as np
import pytest
from support.harness.waiting import PATIENCE, until

from ledgerfed.errors import FitError
from ledgerfed.protocol.network.basis import MAX_VALUES, Tensor
from ledgerfed.tasks.network.clients import time_limit
from ledgerfed.tasks.network.clients.clients import ClientLearner, found

VECTOR = np.array([0, 1, 2, 3, 4, 5, 7, 0.5], np.float32)


def arrays():
    return [np.arange(6, dtype=np.float32).reshape(2, 3), np.array(7), np.array([0.5], np.float16)]


def client(**methods):
    usual = {
        "get_parameters": lambda config: arrays(),
        "fit": lambda parameters, config: ([array + 1 for array in parameters], 10, {}),
        "evaluate": lambda parameters, config: (0.25, 5, {}),
    }
    return SimpleNamespace(**usual | methods)


BASIS = found(client())[0]


def learner(config=None, timeout=None, **methods):
    return ClientLearner(client(**methods), BASIS, config, timeout=timeout)


def line_of(call):
    with pytest.raises(FitError) as caught:
        call()
    assert "\n" not in str(caught.value)
    assert "; " in str(caught.value)
    return str(caught.value)


def test_the_basis_has_the_shapes_and_types_of_the_arrays_and_their_positions_as_names():
    assert BASIS.tensors == (Tensor("0", (2, 3)), Tensor("1", (), "int64"), Tensor("2", (1,), "float16"))


def test_a_client_may_name_its_arrays():
    basis, _ = found(client(parameter_names=["weight", "count", "bias"]))
    assert [tensor.name for tensor in basis.tensors] == ["weight", "count", "bias"]


def test_training_changes_the_floats_and_keeps_the_counter():
    trained = learner().train(VECTOR, 1)
    assert (trained.vector.tolist(), trained.examples) == ([1, 2, 3, 4, 5, 6, 7, 1.5], 10)


def test_a_client_gets_its_own_types_the_round_and_the_members_keys():
    seen = []
    learner({"lr": 0.1}, evaluate=lambda *given: seen.extend(given) or (0, 1, {})).evaluate(VECTOR, 3)
    assert [(a.dtype, a.shape, a.tolist()) for a in seen[0]] == [
        (a.dtype, a.shape, a.tolist()) for a in arrays()
    ]
    assert isinstance(seen[0][1], np.ndarray)
    assert seen[1] == {"lr": 0.1, "server_round": 3, "current_round": 3, "scoring": True}
    learner(evaluate=lambda *given: seen.extend(given) or (0, 1, {})).evaluate_certified(VECTOR, 3)
    assert "scoring" not in seen[3]


def test_a_client_that_trains_in_place_and_keeps_its_arrays_changes_no_vector():
    kept, vector = [], VECTOR.copy()

    def fit(parameters, config):
        parameters[0] += 1
        kept.extend(parameters)
        return parameters, 1, {}

    trained = learner(fit=fit).train(vector, 1)
    kept[0][:] = 99
    assert (vector[0], trained.vector[0]) == (0, 1)


def test_read_only_and_transposed_arrays_are_read_by_rows():
    returned = [np.arange(6.0).reshape(3, 2).T, np.int64(0), np.broadcast_to(2, (1,))]
    trained = learner(fit=lambda *_: (returned, np.int32(3), {})).train(VECTOR, 1)
    assert trained.vector.tolist() == [0, 2, 4, 1, 3, 5, 7, 2]


def test_the_result_of_to_client_is_unwrapped():
    wrapped = SimpleNamespace(numpy_client=client(), fit=None)
    assert ClientLearner(wrapped, found(wrapped)[0]).train(VECTOR, 1).examples == 10


@pytest.mark.parametrize("loss", [np.nan, -np.inf])
def test_a_loss_that_is_not_finite_is_infinite_and_only_numbers_are_metrics(loss):
    result = learner(evaluate=lambda *_: (loss, 5, {"a": np.float32(1), "b": "text"})).evaluate(VECTOR, 1)
    assert (result.loss, result.metrics) == (np.inf, {"a": 1.0})


@pytest.mark.parametrize(
    ("returned", "words"),
    [
        (None, "returned None; write it as fit(parameters, config) ->"),
        ((arrays(), 1), "returned a tuple of 2;"),
        ((arrays()[:2], 1, {}), "2 arrays, and the federation's model has 3"),
        (([np.zeros((3, 2)), *arrays()[1:]], 1, {}), "[3, 2] for '0', and the federation's is [2, 3]"),
        (([np.full((2, 3), np.nan), *arrays()[1:]], 1, {}), "returned nan in '0'; lower the learning rate"),
        (([np.full((2, 3), 1e300), *arrays()[1:]], 1, {}), "returned inf in '0'"),
        (({"w": 1}, 1, {}), "the parameters a dict of 1; return a list"),
        ((["w", 1, 2], 1, {}), "'w' as an array"),
        (([np.zeros((2, 3), complex), 1, 2], 1, {}), "complex128 [2, 3]"),
        ((arrays(), 0, {}), "0 as its number of examples"),
        ((arrays(), 2.5, {}), "2.5 as its number of examples"),
        ((arrays(), 10**400, {}), "as its number of examples"),
        ((arrays(), "3", {}), "'3' as its number of examples"),
        ((arrays(), 1, None), "the metrics None"),
    ],
)
def test_a_wrong_result_of_fit_is_named(returned, words):
    assert words in line_of(lambda: learner(fit=lambda *_: returned).train(VECTOR, 1))


def test_a_loss_for_each_example_is_refused():
    failing = learner(evaluate=lambda *_: (np.zeros(5), 5, {}))
    assert "the loss an array of float64 [5]" in line_of(lambda: failing.evaluate(VECTOR, 1))


def test_an_exception_is_one_line_with_its_place_and_keeps_its_traceback():
    def fit(parameters, config):
        raise RuntimeError("out of\nmemory \x1b[2J" + "!" * 5000)

    with pytest.raises(FitError, match=r"fit raised RuntimeError: out of memory \?.*test_clients") as caught:
        learner(fit=fit).train(VECTOR, 1)
    assert len(str(caught.value)) < 400
    assert isinstance(caught.value.__cause__, RuntimeError)


def test_a_key_that_a_flower_server_would_send_is_asked_for():
    failing = learner(fit=lambda parameters, config: config["local_epochs"])
    assert "give 'local_epochs' as an option" in line_of(lambda: failing.train(VECTOR, 1))


@pytest.mark.parametrize("timeout", [None, 60])
def test_sys_exit_ends_only_the_call(timeout):
    failing = learner(timeout=timeout, fit=lambda *_: sys.exit(3))
    assert "called sys.exit(3)" in line_of(lambda: failing.train(VECTOR, 1))


def test_a_client_that_hangs_is_left_alone_until_it_returns(monkeypatch):
    release, threads = threading.Event(), []

    def fit(parameters, config):
        threads.append(threading.current_thread())
        release.wait()

    hanging = learner(timeout=0.5, fit=fit)
    assert "fit took more than 0.5 s" in line_of(lambda: hanging.train(VECTOR, 1))
    assert "still in its fit" in line_of(lambda: hanging.evaluate(VECTOR, 1))
    release.set()
    until(lambda: threads)[0].join()
    monkeypatch.setattr(time_limit, "wait", lambda calls, _: wait(calls, PATIENCE))  # the machine may be busy
    assert hanging.evaluate(VECTOR, 2).loss == 0.25


def test_calls_from_two_threads_do_not_overlap():
    both = threading.Barrier(2)

    def evaluate(parameters, config):
        with pytest.raises(threading.BrokenBarrierError):
            both.wait(0.1)
        return 1, 1, {}

    shared = learner(evaluate=evaluate)
    with ThreadPoolExecutor(2) as pool:
        assert [result.loss for result in pool.map(shared.evaluate, [VECTOR] * 2, [1, 1])] == [1, 1]


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ([], "has no parameters"),
        ([np.broadcast_to(np.float32(0), MAX_VALUES + 1)], "50,000,001 values, and the limit is 50,000,000"),
        ([np.arange(3)], "has no floating-point value"),
        ([np.array([0, -np.inf])], "-inf in '0'"),
        ([np.zeros(2), np.array(2**24 + 1)], "'1' holds 16777217"),
        ([np.zeros(2), np.zeros(2, np.uint64)], "the type 'uint64'"),
        ([np.array([0, 1e12])], "1e+12"),
    ],
)
def test_a_model_that_no_federation_can_train_is_refused_at_the_founding(parameters, words):
    assert words in line_of(lambda: found(client(get_parameters=lambda config: parameters)))


def test_a_check_finds_other_shapes_and_another_order():
    learner().check()
    assert "has 3" in line_of(learner(get_parameters=lambda config: arrays()[:1]).check)
    basis, _ = found(client(parameter_names=["a", "b", "c"]))
    swapped = ClientLearner(client(parameter_names=["a", "c", "b"]), basis)
    assert "array 1 is 'c', and the federation's is 'b'" in line_of(swapped.check)


def test_a_client_that_leaves_the_first_model_to_a_server_may_join():
    learner(get_parameters=lambda config: []).check()
