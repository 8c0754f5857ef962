"""An unchanged Flower app in a simulation: what it gets, what its strategy becomes, and what is refused."""

from __future__ import annotations

import numpy as np
from support.flower_apps import (
    LEGACY_CLIENT,
    LEGACY_SERVER,
    calls,
    flower_python,
    needs_flower,
    write_app,
)

import ledgerfed as lf


def simulated(app, *arguments, **keywords):
    return lf.simulate_network(app, *arguments, members=4, python=flower_python(), **keywords)


@needs_flower
def test_an_app_gets_its_configs_its_state_and_the_certified_models(tmp_path):
    app, models = write_app(tmp_path), []
    fed = simulated(
        app,
        run_config={"rounds": 4, "local": {"steps": 5}},
        node_config={"site": tmp_path},
        on_round=lambda _, arrays: models.append(arrays[0].tolist()),
    )
    trainings = calls(app, "train", member=2)
    assert [one["config"] for one in trainings] == [
        {"lr": 0.4 / 2**n, "server-round": n} for n in (1, 2, 3, 4)
    ]
    assert trainings[0]["node"] == {"partition-id": 2, "num-partitions": 4, "site": str(tmp_path)}
    assert trainings[0]["run"] == {"rounds": 4, "local.steps": 5, "out": str(app)}
    assert [one["w"] for one in calls(app, "central")] == [[0.25] * 8, *models]
    assert [one["w"] for one in calls(app, "save")] == [fed.parameters()[0].tolist()]
    history = fed.history().query("stage == 'evaluate' and member == '2'")
    # Scoring evaluates four more times a round, and changes no state.
    assert history["evaluations"].tolist() == history["trainings"].tolist() == [1, 2, 3, 4]
    assert history["server_error"].is_monotonic_decreasing
    assert fed.evaluate()["loss"].max() < 1  # from about 19
    assert fed.basis.tensors[0].name == "w"
    assert any("Halving (a FedAvg) becomes rule = mean, rounds = 4" in note for note in fed.notes)


@needs_flower
def test_a_legacy_app_gets_its_first_weights_from_a_client_and_saves_certified_models(tmp_path):
    app = write_app(tmp_path, LEGACY_CLIENT, LEGACY_SERVER)
    fed = simulated(app)
    assert [one["config"] for one in calls(app, "train", member=0)] == [{"lr": 0.2 / n} for n in (1, 2, 3)]
    central, saved = calls(app, "central"), calls(app, "save")
    assert central[0]["w"] == [0.5] * 8
    assert [one["round"] for one in saved] == [0, 1, 2, 3]  # 0 is the trial of its aggregation
    assert saved[-1]["w"] == central[-1]["w"] == fed.parameters()[0].tolist()
    assert {"loss", "rows", "server_error", "server_loss"} <= {*fed.evaluate()}
    assert np.isfinite(fed.evaluate()["loss"]).all()
