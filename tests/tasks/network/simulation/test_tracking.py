"""Metrics reach a real MLflow store; a tracker that fails or hangs costs no round, and is named."""

from __future__ import annotations

import math
import os
import socket
import subprocess

import pytest
from support.network.networks import TinyClient, tiny_clients

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.storage.directory import Startup, remember, remembered
from ledgerfed.tasks.network import tracking
from ledgerfed.tasks.network.tracking import TrackedRun, Tracker
from ledgerfed.transport import Links

with_mlflow = [pytest.mark.slow, pytest.mark.torch]


class Awkward(TinyClient):
    def evaluate(self, parameters, config):
        loss, examples, metrics = super().evaluate(parameters, config)
        return loss, examples, metrics | {"f1 (macro)": 0.5, "../up": math.nan, "": 1}


def simulated(uri, clients=None):
    return lf.simulate_network(clients or tiny_clients(), 2, mlflow=uri, on_progress=lambda _: None)


def runs_at(uri, experiment):
    from mlflow import MlflowClient

    client = MlflowClient(uri)
    runs = client.search_runs([client.get_experiment_by_name(experiment).experiment_id])
    return client, {run.info.run_name: run for run in runs}


def test_without_mlflow_the_extra_is_named_before_any_round(monkeypatch):
    monkeypatch.setattr(tracking, "find_spec", lambda _: None)
    with pytest.raises(lf.ConfigurationError, match="extra `mlflow`"):
        simulated("sqlite:///mlflow.db")


def test_a_directory_keeps_the_trackers_absolute_path(tmp_path):
    tracked = OwnClient("c.py:make", mlflow="sqlite:///runs.db").resolved(tmp_path)
    assert tracked.mlflow == f"sqlite:///{tmp_path / 'runs.db'}"
    assert tracked.changed(OwnClient(mlflow="off").resolved(tmp_path)).mlflow == "off"
    for client in (tracked, OwnClient("c.py:make")):
        remember(tmp_path, Startup("http://127.0.0.1:9100", None, Source(""), 1, 1, Links(), client=client))
        assert remembered(tmp_path).client == client


class TestWithMlflow:
    pytestmark = with_mlflow

    @pytest.fixture(autouse=True)
    def _here(self, tmp_path, monkeypatch):
        monkeypatch.chdir(tmp_path)
        monkeypatch.setenv("no_proxy", "127.0.0.1")

    def test_a_simulation_has_a_run_for_each_member_under_their_mean(self):
        fed = simulated("sqlite:///runs.db", {name: Awkward(seed) for seed, name in enumerate("abc'")})
        assert not [note for note in fed.notes if "MLflow" in note]
        client, runs = runs_at(f"sqlite:///{os.getcwd()}/runs.db", "simulation")
        assert {name: run.info.status for name, run in runs.items()} == dict.fromkeys(
            ["weighted mean", *"abc'"], "FINISHED"
        )
        mean = runs["weighted mean"].info.run_id
        assert runs["b"].data.tags["mlflow.parentRunId"] == mean
        losses = {one.step: one.value for one in client.get_metric_history(mean, "evaluate/loss")}
        assert losses == dict(fed.history(mean=True).dropna(subset="loss")[["round", "loss"]].values)
        assert runs["a"].data.metrics["evaluate/f1 _28_macro_29_"] == 0.5
        assert math.isnan(runs["a"].data.metrics["evaluate/_2e_._2f_up"])

    def test_mlflow_runs_without_telemetry_and_without_the_nodes_secrets(self, tmp_path, monkeypatch):
        monkeypatch.setenv("MLFLOW_DISABLE_TELEMETRY", "false")
        monkeypatch.setenv("LEDGERFED_PASSWORD", "generated")
        given = []
        start = subprocess.Popen
        monkeypatch.setattr(subprocess, "Popen", lambda *a, **k: given.append(k["env"]) or start(*a, **k))
        tracker = Tracker("sqlite:///runs.db", "digits", pytest.fail)
        tracker.send(TrackedRun("1", "east"), 1, "fit", {"loss": 1})
        tracker.close()
        assert [(env["MLFLOW_DISABLE_TELEMETRY"], "LEDGERFED_PASSWORD" in env) for env in given] == [
            ("true", False)
        ]
        assert [path.name for path in tmp_path.iterdir()] == ["runs.db"]

    def test_a_restarted_member_continues_its_run(self, tmp_path):
        uri = f"sqlite:///{tmp_path}/runs.db"
        for number in (1, 2):
            tracker = Tracker(uri, "digits", pytest.fail)
            tracker.send(TrackedRun("7/0xab/2", "east"), number, "fit", {"loss": 1 / number})
            tracker.close()
        client, runs = runs_at(uri, "digits")
        history = client.get_metric_history(runs["east"].info.run_id, "fit/loss")
        assert [(one.step, one.value) for one in history] == [(1, 1.0), (2, 0.5)]

    def test_a_file_that_is_no_database_is_named_and_kept(self, tmp_path):
        (tmp_path / "notes.txt").write_text("no database " * 100)
        with pytest.warns(UserWarning, match="MLflow"):
            fed = simulated("sqlite:///notes.txt")
        assert len(fed.manifests()) == 2
        assert "lacks metrics from round 1 on" in "".join(fed.notes)
        assert (tmp_path / "notes.txt").read_text() == "no database " * 100

    def test_a_port_without_a_server_is_named_with_the_cause(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            with pytest.warns(UserWarning, match="MLflow"):
                fed = simulated(f"http://127.0.0.1:{closed.getsockname()[1]}")
        assert len(fed.manifests()) == 2
        assert "fails, and the rounds go on; check that address: API request" in fed.notes[0]

    def test_a_server_that_never_answers_holds_up_no_round(self, monkeypatch):
        monkeypatch.setattr(tracking, "PATIENCE", 10)
        with socket.create_server(("127.0.0.1", 0)) as silent, pytest.warns(UserWarning, match="MLflow"):
            fed = simulated(f"http://127.0.0.1:{silent.getsockname()[1]}")
        assert len(fed.manifests()) == 2
        assert "lacks metrics from round 1 on" in "".join(fed.notes)


@pytest.mark.parametrize(
    ("uri", "is_proxied"), [("http://127.0.0.1:5000", False), ("http://far.example", True)]
)
def test_the_token_of_a_tracker_on_loopback_goes_to_no_proxy(monkeypatch, uri, is_proxied):
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    monkeypatch.setattr(tracking.subprocess, "Popen", lambda *_, env, **__: env)
    assert ("http_proxy" in tracking._started(uri)) == is_proxied
