"""The metrics of a simulated network: every member's by round, their weighted mean, and a workspace's."""

from __future__ import annotations

import math

import numpy as np
import pytest
from support.network.networks import TinyClient

import ledgerfed as lf
from ledgerfed.tasks.network.metrics import MOST_NAMES


class Reporting(TinyClient):
    """Reports its loss before training, and the `extra` metrics of a round."""

    def extra(self, number):
        return {}

    def fit(self, parameters, config):
        trained, examples, _ = super().fit(parameters, config)
        return trained, examples, {"loss": self.evaluate(parameters, config)[0]}

    def evaluate(self, parameters, config):
        loss, examples, metrics = super().evaluate(parameters, config)
        return loss, examples, metrics | self.extra(config["server_round"])


def simulated(kind=Reporting, rounds=3, **options):
    clients = {name: kind(seed, rows=40 + 20 * seed) for seed, name in enumerate("abcd")}
    return lf.simulate_network(clients, rounds, on_progress=lambda _: None, **options)


def test_history_has_each_certified_model_and_not_the_scores_of_updates():
    models = {}
    fed = simulated(on_round=models.__setitem__)
    history = fed.history()
    assert [*history] == ["round", "member", "stage", "examples", "loss", "accuracy"]
    assert len(history) == 3 * 4 * 2
    own = history[history.member == "b"].set_index(["stage", "round"])
    for number, parameters in models.items():
        loss, examples, metrics = TinyClient(1, rows=60).evaluate(parameters, {})
        assert own.loc["evaluate", number].tolist() == ["b", examples, loss, metrics["accuracy"]]
    assert own.loss["fit"].tolist() == pytest.approx([math.log(3), *own.loss["evaluate"][:2]])


def test_the_mean_is_weighted_by_examples():
    fed = simulated(rounds=2)
    last, mean = fed.evaluate(), fed.history(mean=True)
    assert [*zip(mean["round"], mean.stage, strict=True)] == [
        (number, stage) for number in (1, 2) for stage in ("fit", "evaluate")
    ]
    assert mean.examples.iloc[-1] == 280
    assert mean.accuracy.iloc[-1] == pytest.approx(np.average(last.accuracy, weights=[40, 60, 80, 100]))


def test_a_metric_replaces_no_column_and_not_the_loss():
    class Clashing(Reporting):
        def extra(self, number):
            return {"round": 7, "metric_round": 8, "loss": 9}

    row = simulated(Clashing, rounds=1).history().iloc[-1]
    assert (row["round"], row.metric_metric_round, row.metric_round, row.metric_loss) == (1, 7, 8, 9)
    assert row.loss < math.log(3)


def test_endless_names_are_left_out_with_a_warning():
    class Wordy(Reporting):
        def extra(self, number):
            return {"x" * 101: 0} | {f"{number} {place}": place for place in range(100)}

    with pytest.warns(UserWarning, match="kept") as warned:
        fed = simulated(Wordy, rounds=2)
    assert len(fed.history().columns) == 4 + MOST_NAMES
    assert [str(one.message) for one in warned] == [*fed.notes[:2]]


def test_a_member_that_cannot_evaluate_the_last_model_is_named():
    class Tiring(Reporting):
        calls = 0

        def extra(self, number):
            self.calls += 1
            return {"share": 1 / (len(self.y) != 40 or self.calls != 5)}

    with pytest.warns(UserWarning, match="'a' did not evaluate the model of round 1: .*ZeroDivisionError"):
        history = simulated(Tiring, rounds=1).history()
    assert history[history.stage == "evaluate"].member.tolist() == ["b", "c", "d"]


@pytest.mark.parametrize("uri", ["mlruns", "databricks", "sqlite:///", "https://me:secret@host", 3])
def test_a_tracker_that_is_no_server_and_no_file_is_refused(uri):
    with pytest.raises(lf.InvalidValueError, match="mlflow") as refused:
        simulated(mlflow=uri)
    assert "secret" not in str(refused.value)


@pytest.mark.slow
def test_a_workspace_keeps_the_same_history(tmp_path):
    fed = simulated(rounds=2, workspace=tmp_path / "w")
    assert fed.history().equals(simulated(rounds=2).history())
    assert lf.open(tmp_path / "w").history().equals(fed.history())
