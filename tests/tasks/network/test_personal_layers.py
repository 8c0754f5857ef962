"""A node's workers and personal layers: scoring sees them, and a file keeps them over restarts."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from types import SimpleNamespace

import numpy as np
import psutil
import pytest
from support.harness.waiting import PATIENCE

from ledgerfed.errors import ConfigurationError, FitError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.tasks.network import second_worker
from ledgerfed.tasks.network.clients.clients import basis_of
from ledgerfed.tasks.network.clients.learner import Evaluated, Trained
from ledgerfed.tasks.network.files import PERSONAL
from ledgerfed.tasks.network.own_learners import client_learners, client_worker
from ledgerfed.tasks.network.second_worker import FirstWorker, Scorer
from ledgerfed.tasks.network.shared_learner import LearnerSession, SharedLearner

SOURCE = """
import os, time
import numpy as np

class Counting:
    fits = 0
    def get_parameters(self, config):
        return [np.zeros(2)]
    def fit(self, parameters, config):
        if config["server_round"] == 13:
            os._exit(1)
        while os.path.exists("hold"):
            time.sleep(0.01)
        self.fits += 1
        return parameters, 1, {}
    def evaluate(self, parameters, config):
        return self.fits, 1, {"pid": os.getpid()}

class Kept(Counting):
    def get_personal(self):
        return {"fits": np.array(self.fits)}
    def set_personal(self, arrays):
        self.fits = int(arrays["fits"])
"""
BASIS, VECTOR = basis_of({"0": np.zeros(2)})[0], np.zeros(2, np.float32)


@contextmanager
def learners_of(home, name):
    (home / "client.py").write_text(SOURCE)
    client = OwnClient(client=f"client.py:{name}", workdir=str(home))
    site = SimpleNamespace(home=home, client=client, tell=CallbackReporter(lambda event: None))
    with client_learners(site, BASIS, lambda: client_worker(home, client)) as learners:
        yield learners


@pytest.mark.integration
def test_scoring_sees_what_training_left_in_the_one_worker(tmp_path):
    before = len(psutil.Process().children())
    with learners_of(tmp_path, "Counting") as learners:
        learners.trainer.train(VECTOR, 1)
        assert learners.scorer.evaluate(VECTOR, 1).loss == 1
        assert len(psutil.Process().children()) == before + 1
    assert not (tmp_path / PERSONAL).exists()


@pytest.mark.integration
@pytest.mark.slow
def test_personal_arrays_outlive_a_crash_and_a_restart_and_reach_a_second_worker(tmp_path, monkeypatch):
    monkeypatch.setattr(second_worker, "GRACE", 0)
    with learners_of(tmp_path, "Kept") as learners:
        learners.trainer.train(VECTOR, 1)
        with pytest.raises(FitError, match="exit code 1"):
            learners.trainer.train(VECTOR, 13)
        learners.trainer.train(VECTOR, 14)
    with learners_of(tmp_path, "Kept") as learners, ThreadPoolExecutor() as pool:
        for number, fits in (15, 2), (16, 3):
            first = learners.trainer.evaluate(VECTOR, number)
            (tmp_path / "hold").touch()
            training = pool.submit(learners.trainer.train, VECTOR, number)
            while learners.trainer.is_idle.is_set():
                pass
            second = learners.scorer.evaluate(VECTOR, number)
            (tmp_path / "hold").unlink()
            training.result()
            assert (first.loss, second.loss) == (fits, fits)
            assert first.metrics != second.metrics
    with pytest.raises(ConfigurationError, match=rf"no method set_personal; .*, or move .*{PERSONAL} away"):
        learners_of(tmp_path, "Counting").__enter__()
    (tmp_path / PERSONAL).write_bytes(b"half")
    with pytest.raises(ConfigurationError, match=r"personal layers in .* cannot be read; restore that file"):
        learners_of(tmp_path, "Kept").__enter__()


class Worker:
    """A learner and its worker, whose loss grows by `drift` with each training."""

    def __init__(self, name, drift=0):
        self.name, self.drift, self.loss, self.is_closed = name, drift, 1.0, False
        self.began, self.may_end = threading.Event(), threading.Event()

    def train(self, vector, round_number):
        self.began.set()
        assert self.may_end.wait(60)
        self.loss += self.drift
        return Trained(vector, 1)

    def evaluate(self, vector, round_number):
        return Evaluated(self.loss, 1, {self.name: 1})

    def load_personal(self):
        pass

    def close(self):
        self.is_closed = True


@pytest.mark.parametrize(
    ("drift", "earlier", "scorer", "is_told"),
    [
        (1, "", "second", False),
        (0, "train evaluate", "second", False),
        (0, "evaluate train", "first", False),
        (1, "train evaluate", "first", True),
    ],
)
def test_a_second_worker_scores_only_from_the_first_ones_state(drift, earlier, scorer, is_told, monkeypatch):
    monkeypatch.setattr(second_worker, "GRACE", 0)
    own, second, notes = Worker("first", drift), Worker("second"), []
    first = FirstWorker(own)
    scoring = Scorer(first, second=second, worker=second, note=notes.append)
    own.may_end.set()
    for call in earlier.split():
        getattr(first, call)(VECTOR, 1)
    own.began.clear()
    own.may_end.clear()
    with ThreadPoolExecutor() as pool:
        pool.submit(first.train, VECTOR, 2)
        assert own.began.wait(PATIENCE)
        during = scoring.evaluate(VECTOR, 2)
        own.may_end.set()
    assert [*during.metrics] == [*scoring.evaluate(VECTOR, 2).metrics] == [scorer]
    assert [*scoring.evaluate(VECTOR, 3).metrics] == ["first"]
    assert (len(notes), second.is_closed) == (is_told, is_told)


def test_an_evaluation_that_has_its_place_comes_before_the_next_training():
    own = Worker("first", drift=1)
    own.may_end.set()
    shared = SharedLearner(own)
    evaluation = LearnerSession(shared).next_evaluation(lambda: VECTOR, 1)
    with ThreadPoolExecutor() as pool:
        training = pool.submit(LearnerSession(shared).train, VECTOR, 2)
        while len(shared.queue) < 2:
            pass
        assert evaluation().loss == 1
        training.result()
