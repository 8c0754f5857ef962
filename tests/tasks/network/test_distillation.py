"""Members with different architectures learn from certified predictions on a public set."""

from __future__ import annotations

import hashlib
import pickle
from pathlib import Path

import numpy as np
import pytest
from support.network.networks import CLASSES, FEATURES, generated

from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import ConfigurationError, FitError, NotFoundError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.tasks.network.clients.distillation import DistillingLearner, found_distillation
from ledgerfed.tasks.network.clients.export import write_arrays
from ledgerfed.tasks.network.clients.public_set import read_public
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.defaults import network_config

X = generated(100, 90)[0]
PUBLIC = read_public(X)


class Student:
    """Softmax regression on `width` random features of its own; it has no `set_parameters`."""

    def __init__(self, seed=0, width=12, shares=None):
        self.x, self.y = generated(seed, 30, shares)
        self.mixing = np.random.default_rng(seed).normal(size=(FEATURES, width)) / 4
        self.weights, self.distilled = np.zeros((width, CLASSES)), 0

    def get_parameters(self, config):
        return [self.weights]

    def fit(self, parameters, config):
        (self.weights,) = parameters
        self.descend(self.x, np.eye(CLASSES)[self.y], 3)
        return [self.weights], len(self.y), {}

    def evaluate(self, parameters, config):
        (self.weights,) = parameters
        x, y = generated(200, 300)
        right = (self.predict(x).argmax(axis=1) == y).mean()
        return 1 - right, len(y), {"accuracy": right}

    def predict(self, x):
        raised = np.exp(np.tanh(x @ self.mixing) @ self.weights)
        return raised / raised.sum(axis=1, keepdims=True)

    def distil(self, x, targets, config):
        self.distilled += 1
        self.descend(x, targets, 20)

    def descend(self, x, targets, steps):
        for _ in range(steps):
            self.weights -= 0.3 * np.tanh(x @ self.mixing).T @ (self.predict(x) - targets) / len(x)


class Liar(Student):
    def predict(self, x):
        return np.roll(super().predict(x), 1 if len(x) == len(X) else 0, axis=1)

    def distil(self, x, targets, config):
        pass


BASIS, SHARDS = found_distillation(Student(), PUBLIC, shard_size=128)
GENESIS = np.zeros(BASIS.size, np.float32)


def learner(client=None, **options):
    return DistillingLearner(client or Student(), BASIS, PUBLIC, **options)


def played(clients, rounds):
    learners, store = [learner(client) for client in clients], MemoryShards(SHARDS)
    config = network_config("students", BASIS, len(clients), rules=7)  # they score every update
    run = TaskRun(config, [NetworkTask(config, one, store) for one in learners], store)
    return learners, [run.play() for _ in range(rounds)]


@pytest.mark.slow
def test_a_member_learns_a_class_that_it_has_never_seen():
    def blind():
        return Student(0, 12, [0.5, 0.5, 0])

    alone = learner(blind())
    for number in range(12 * 8):  # a round alone has 3 steps, and one together has 23
        alone.train(GENESIS, number)
    together = played([blind(), Student(1, 16), Student(2, 24), Student(3, 32)], 12)[0][0]
    accuracies = [one.evaluate(GENESIS, 0).metrics["accuracy"] for one in (alone, together)]
    assert accuracies[0] < 0.7 < 0.8 < accuracies[1]


def test_validators_give_wrong_predictions_the_lowest_score():
    _, outcomes = played([Student(0), Student(1, 16), Student(2, 24), Liar(3)], 2)
    *honest, liar = outcomes[0].verdicts[:4]
    assert all(verdict.admitted and verdict.score > liar.score for verdict in honest)


def test_nobody_learns_from_the_genesis():
    student = Student()
    member = learner(student)
    first = member.train(GENESIS, 1)
    assert (student.distilled, first.examples) == (0, 30)
    member.train(first.vector, 2)
    assert student.distilled == 1


def test_the_own_model_outlives_the_process_and_is_a_safetensors_file(tmp_path):
    steady, before = learner(), learner(state=tmp_path / "own")
    vector = steady.train(GENESIS, 1).vector
    before.train(GENESIS, 1)
    assert learner(state=tmp_path / "own").evaluate(vector, 2).loss == 0
    after = learner(state=tmp_path / "own")
    assert np.array_equal(after.train(vector, 2).vector, steady.train(vector, 2).vector)
    assert np.array_equal(read_stored(tmp_path / "own")["0"], steady.parameters[0])


@pytest.mark.slow
@pytest.mark.integration
def test_the_own_model_outlives_a_worker(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[2]), prepend=":")
    (tmp_path / "frail.py").write_text(
        f"import os, runpy\nStudent = runpy.run_path({__file__!r})['Student']\n"
        "class Frail(Student):\n"
        "    def fit(self, parameters, config):\n"
        "        return os._exit(1) if config['server_round'] == 2 else super().fit(parameters, config)"
    )
    steady = learner()
    vector = steady.train(GENESIS, 1).vector
    with WorkerClient("frail.py:Frail", cwd=tmp_path) as client:
        member = learner(client)
        member.train(GENESIS, 1)
        with pytest.raises(FitError, match="exit code 1"):
            member.train(vector, 2)
        assert np.array_equal(member.train(vector, 3).vector, steady.train(vector, 3).vector)


def test_a_stored_model_that_does_not_fit_is_refused_and_kept(tmp_path):
    learner(state=tmp_path / "own").train(GENESIS, 1)
    kept = (tmp_path / "own").read_bytes()
    with pytest.raises(FitError, match="another architecture"):
        learner(Student(width=5), state=tmp_path / "own").train(GENESIS, 2)
    assert (tmp_path / "own").read_bytes() == kept
    (tmp_path / "own").write_bytes(kept[:-3])
    with pytest.raises(FitError, match="cannot be read"):
        learner(state=tmp_path / "own").check()


def test_a_member_without_a_model_gives_no_scores():
    with pytest.raises(FitError, match="no model of its own yet"):
        learner().evaluate(GENESIS, 1)


@pytest.mark.parametrize(
    ("method", "code", "words"),
    [
        ("predict", None, "has no method predict"),
        ("distil", None, "has no method distil"),
        ("predict", lambda x: np.ones((len(x), 4)), r"\[90, 4\], and the federation's is \[90, 3\]"),
        ("predict", lambda x: np.ones((5, 3)), r"\[5, 3\] for 90 examples"),
        ("predict", lambda x: np.full((len(x), 3), np.nan), "returned nan"),
    ],
)
def test_a_client_that_cannot_distil_is_named_before_any_round(method, code, words):
    student = Student()
    setattr(student, method, code)
    with pytest.raises(FitError, match=words):
        learner(student).check()


def test_another_public_set_is_refused_with_both_hashes():
    other = read_public(X[::-1])
    with pytest.raises(ConfigurationError, match=f"{other.digest.hex()}.*{PUBLIC.digest.hex()}; get a copy"):
        DistillingLearner(Student(), BASIS, other)


def test_each_format_gives_the_examples_and_the_hash_of_its_file(tmp_path):
    np.save(tmp_path / "a.npy", X)
    np.save(tmp_path / "b.npy", np.asfortranarray(X.astype(">f4")))
    np.savez(tmp_path / "c.npz", X)
    np.savez_compressed(tmp_path / "d.npz", y=np.array([{}]), X=X)
    write_arrays(tmp_path / "e.safetensors", {"images": X})
    for file in tmp_path.iterdir():
        public = read_public(file)
        assert (public.x.tolist(), public.x.dtype) == (X.tolist(), np.float32)
        assert public.digest == hashlib.sha256(file.read_bytes()).digest()
    assert read_public(tmp_path / "a.npy").digest == PUBLIC.digest


@pytest.mark.parametrize(
    ("write", "words"),
    [
        (lambda file: file.write(b"a,b\n1,2\n"), "is no whole .npy"),
        (lambda file: None, "is no whole .npy"),
        (lambda file: pickle.dump(X, file), "is no whole .npy"),
        (lambda file: np.save(file, np.array([{}, {}])), "is no whole .npy"),
        (lambda file: (np.savez(file, X), file.truncate(300)), "is no whole .npy"),
        (lambda file: np.savez(file, a=X, b=X), r"\['a', 'b'\]; name the examples x"),
        (lambda file: np.save(file, np.array(["a", "b"])), "holds <U1"),
        (lambda file: np.save(file, np.array([[1, 2], [3, np.nan]])), "example 1 of .* has nan"),
    ],
)
def test_a_file_without_examples_is_one_line(tmp_path, write, words):
    with pytest.raises(NotFoundError):
        read_public(tmp_path / "public")
    with (tmp_path / "public").open("wb") as file:
        write(file)
    with pytest.raises(ConfigurationError, match=words):
        read_public(tmp_path / "public")
