"""An unchanged Flower app in a simulation: what it gets, what its strategy becomes, and what is refused."""

from __future__ import annotations

import json

import numpy as np
import pytest
from support.harness.node_processes import called
from support.network.flower_apps import (
    CLIENT,
    LEGACY_CLIENT,
    LEGACY_SERVER,
    SERVER,
    calls,
    edited,
    flower_python,
    needs_flower,
    write_app,
)

import ledgerfed as lf
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.network.clients.flower.hosting import AppMember, HostedApp
from ledgerfed.tasks.network.clients.flower.state import AppState
from ledgerfed.tasks.network.clients.worker import WorkerClient

NOISE = "LocalDpMod(clipping_norm=10, sensitivity=0.01, epsilon=1, delta=1e-5)"
STRATEGY = "strategy = Halving()"
WORKFLOW = (
    "app = ServerApp()\n@app.main()\ndef main(grid, context):\n    parts = server_fn(context)\n"
    "    DefaultWorkflow({})(grid, LegacyContext(context, parts.config, parts.strategy))\n"
)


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
    assert history["val_losses.1"].tolist() == [2] * 4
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


def with_strategy(tmp_path, strategy, definition=""):
    server = edited(SERVER, (STRATEGY, f"strategy = {strategy}"), ("app = S", f"{definition}\napp = S"))
    return write_app(tmp_path, server=server)


@needs_flower
def test_the_mods_of_an_app_change_the_model(tmp_path):
    plain = simulated(write_app(tmp_path / "plain"), 1)
    again = simulated(write_app(tmp_path / "again"), 1)
    noisy = simulated(write_app(tmp_path, edited(CLIENT, ("@app.train()", f"@app.train(mods=[{NOISE}])"))), 1)
    assert plain.model_hash == again.model_hash
    assert 0.005 < np.abs(noisy.parameters()[0] - plain.parameters()[0]).max() < 0.5


@needs_flower
def test_a_client_fn_keeps_the_mods_of_its_app(tmp_path):
    client = edited(LEGACY_CLIENT, ("ClientApp(client_fn)", f"ClientApp(client_fn, mods=[{NOISE}])"))
    app = write_app(
        tmp_path, client + "\nplain = ClientApp(client_fn)\ndef other(context): return Line(context)"
    )
    file, given = (
        app / "lines" / "client.py",
        {"config": {"lr": 0.1}, "options": {"out": app, "local.steps": 2}},
    )
    plain, noisy = (simulated(f"{file}:{name}", 1, **given) for name in ("plain", "client_fn"))
    assert 0.005 < np.abs(noisy.parameters()[0] - plain.parameters()[0]).max() < 0.5
    assert "the app's mods apply: LocalDpMod" in noisy.notes
    with WorkerClient(f"{file}:other", flower_python()) as worker:
        worker.start()
    assert worker.notes == (f"{file}:other runs without the mods LocalDpMod; name {file}:app to have them",)


@needs_flower
def test_a_schedule_is_the_same_after_a_late_start_an_abort_and_a_crash(tmp_path):
    app, model = write_app(tmp_path), [np.zeros(8)]
    member = AppMember(node_config={"partition-id": 0})
    with WorkerClient(str(app), flower_python(), options={"rounds": 50}) as worker:
        hosted = HostedApp(worker, worker, [member], 4)
        hosted.survey()
        for step in (40, 40, 41, 40):
            hosted.train(member, step, model)
        worker.rest()
        hosted.train(member, 42, model)
    trainings = calls(app, "train")
    assert [one["config"]["lr"] for one in trainings] == [0.4 / 2**n for n in (40, 40, 41, 40, 42)]
    assert [one["trainings"] for one in trainings] == [1, 2, 3, 4, 5]
    assert [one["round"] for one in calls(app, "central")] == [39, 40, 41]


@needs_flower
def test_gossip_steps_share_their_round_and_an_early_stop_saves_the_last_model(tmp_path):
    app = write_app(tmp_path)
    fed = simulated(app, gossip_steps=1, on_round=lambda number, _: number == 2)
    assert [one["config"]["server-round"] for one in calls(app, "train", member=1)] == [1, 1, 2, 2]
    assert [one["w"] for one in calls(app, "save")] == [fed.parameters()[0].tolist()]


@needs_flower
@pytest.mark.parametrize(
    ("strategy", "words"),
    [
        ("FedProx(proximal_mu=0.5, fraction_train=0.75)", "fraction = 0.75, proximal_mu = 0.5"),
        (
            "FedAvgM(server_momentum=0.9)",
            "optimizer = fedavgm, server_learning_rate = 1.0, server_momentum = 0.9",
        ),
        ("FedAdam(eta=0.2)", "optimizer = fedadam, server_learning_rate = 0.2, beta_1 = 0.9, beta_2 = 0.99"),
        ("FedMedian()", "rule = median"),
        ("FedTrimmedAvg(beta=0.1)", "in place of beta = 0.1"),
        ("Krum()", "rule = krum"),
    ],
)
def test_a_strategy_becomes_a_plan_and_gets_the_certified_model(tmp_path, strategy, words):
    app = with_strategy(tmp_path, strategy)
    fed = simulated(app, 2)
    assert words in " ".join(fed.notes)
    assert "rounds = 2 as you chose, in place of the app's 3" in fed.notes
    assert [one["w"] for one in calls(app, "save")] == [fed.parameters()[0].tolist()]
    assert calls(app, "train")[0]["config"].get("proximal-mu") == (0.5 if "Prox" in strategy else None)


def aggregating(body):
    return f"class Own(FedAvg):\n    def aggregate_train(self, n, replies):\n        {body}\n"


@needs_flower
@pytest.mark.parametrize(
    ("strategy", "definition", "words"),
    [
        (
            "DifferentialPrivacyServerSideFixedClipping(FedAvg(), 1.0, 1.0, 4)",
            "",
            "FixedClipping needs a trusted",
        ),
        ("FedXgbBagging()", "", "FedXgbBagging joins trees"),
        ("Own()", aggregating("return replies[0].content['arrays'], None"), "combines the updates itself"),
        (
            "Own()",
            aggregating("return super().aggregate_train(n, replies[:4])"),
            "drops, changes or reweights",
        ),
        (
            "Own()",
            aggregating("super().aggregate_train(n, replies); return ArrayRecord([np.zeros(8)]), None"),
            "changes the aggregate",
        ),
        ("grid.send_and_receive([Message(RecordDict(), 2, 'query')])", "", "'query' messages of its own"),
    ],
)
def test_what_cannot_be_honoured_is_refused_before_any_training(tmp_path, strategy, definition, words):
    app = with_strategy(tmp_path, strategy, definition)
    with pytest.raises(FitError, match=words):
        simulated(app)
    assert not calls(app, "train")


@needs_flower
def test_an_aggregation_that_changes_the_model_later_is_refused_then(tmp_path):
    body = "own = super().aggregate_train(n, replies); return (ArrayRecord([TRUTH]), None) if n == 2 else own"
    with pytest.raises(FitError, match=r"Own\.aggregate_train changes the aggregate"):
        simulated(with_strategy(tmp_path, "Own()", aggregating(body)))


@needs_flower
def test_secure_aggregation_is_refused_on_either_side(tmp_path):
    client = edited(LEGACY_CLIENT, ("ClientApp(client_fn)", "ClientApp(client_fn, mods=[secaggplus_mod])"))
    with pytest.raises(FitError, match="mod secaggplus_mod hides the updates"):
        simulated(write_app(tmp_path, client, LEGACY_SERVER))
    server = LEGACY_SERVER + WORKFLOW.format("SecAggPlusWorkflow(3, 2)")
    with pytest.raises(FitError, match="SecAggPlusWorkflow hides the updates"):
        simulated(write_app(tmp_path / "a", LEGACY_CLIENT, server))


@pytest.mark.ci
@pytest.mark.torch
def test_a_default_workflow_is_scored_before_its_first_round(tmp_path):
    """Flower registers the nodes only once the workflow runs, and a strategy waits for them."""
    fed = simulated(write_app(tmp_path, LEGACY_CLIENT, LEGACY_SERVER + WORKFLOW.format("")), timeout=60)
    assert len(fed.manifests()) == 3
    assert [note for note in fed.notes if "could not score" in note] == []


@needs_flower
def test_an_app_without_evaluate_trains_unscored_and_says_so(tmp_path):
    app = write_app(tmp_path, edited(CLIENT, ("@app.evaluate()", "")))
    with pytest.warns(UserWarning, match="gives no loss"):
        fed = simulated(app)
    assert sum("gives no loss" in note for note in fed.notes) == 1
    assert len(fed.manifests()) == 3
    assert fed.history()["server_error"].dropna().is_monotonic_decreasing


@needs_flower
def test_the_loss_and_the_weight_may_have_other_names_and_evaluate_fn_may_fail(tmp_path):
    client = edited(CLIENT, ("num-examples", "rows"), ("eval_loss", "mse"))
    server = edited(
        SERVER, (STRATEGY, "strategy = Halving(weighted_by_key='rows')"), ("error = f", "error = 1 / 0 + f")
    )
    with pytest.warns(UserWarning, match="evaluate_fn raised ZeroDivisionError.*evaluate_fn=false"):
        fed = simulated(write_app(tmp_path, client, server), options={"loss_metric": "mse"})
    assert fed.evaluate()["examples"].tolist() == [60] * 4
    assert fed.evaluate()["loss"].max() < 3


@needs_flower
def test_the_command_simulates_an_app(tmp_path):
    flags = f"--client {write_app(tmp_path)} --members 4 --python {flower_python()} --option rounds=2"
    ended = called("simulate", *flags.split(), "--json", "-o", str(tmp_path / "w.safetensors"))
    assert ended.code == 0, ended.err
    assert [row["round"] for row in json.loads(ended.out)["history"]] == [1, 1, 2, 2]
    assert (tmp_path / "w.safetensors").exists()
    assert "train_loss" in called("simulate", *flags.split()).out


@pytest.mark.slow
def test_a_folder_that_is_no_app_and_a_misspelt_key_get_one_line(tmp_path):
    with pytest.raises(FitError, match=r"there is no .*pyproject.toml; name the folder of a Flower app"):
        lf.simulate_network(tmp_path, members=4)
    with pytest.raises(FitError, match=r"has no 'ronuds'; use one of its keys: rounds, out, local\.steps"):
        lf.simulate_network(write_app(tmp_path), members=4, run_config={"ronuds": 2})
    with pytest.raises(InvalidValueError, match="members is the number of the app's nodes"):
        lf.simulate_network(tmp_path)
    with pytest.raises(InvalidValueError, match="run_config belongs to a Flower app"):
        lf.simulate_network([], run_config={})


def test_calls_that_overlap_keep_each_others_records_and_a_damaged_file_is_named(tmp_path):
    file, one, two = tmp_path / "state", np.ones(3, np.uint8), np.full(2, 2, np.uint8)
    state = AppState(file)
    state.apply({}, {"head": one, "gone": one})
    before = state.records
    state.apply(before, {"head": two})
    state.apply(before, {**before, "__metadata__": one})
    kept = {name: data.tolist() for name, data in AppState(file).records.items()}
    assert kept == {"head": [2, 2], "__metadata__": [1, 1, 1]}
    file.write_bytes(file.read_bytes()[:-1])
    with pytest.raises(FitError, match="holds the app's state, and cannot be read"):
        AppState(file)
