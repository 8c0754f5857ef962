"""The adapter around a PyTorch module, and real Flower clients under Flower's own interpreter."""

from __future__ import annotations

import os
import runpy
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import numpy as np
import pytest
from support.network.networks import CLASSES, FEATURES, generated, tiny_run

from ledgerfed.errors import ConfigurationError, FitError, InvalidValueError
from ledgerfed.tasks.network.clients.clients import ClientLearner, found
from ledgerfed.tasks.network.clients.export import write_safetensors
from ledgerfed.tasks.network.clients.worker import WorkerClient

FLOWER = """
import torch
from flwr.client import ClientApp, NumPyClient
from flwr.common import Context

class Client(NumPyClient):
    def __init__(self, step):
        self.net = torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.BatchNorm1d(2))
        self.loss, self.step = torch.nn.MSELoss(), step
    def fit(self, parameters, config):
        self.net.load_state_dict({k: torch.tensor(v) for k, v in zip(self.net.state_dict(), parameters)})
        self.net[0].bias.data += self.step * config["current_round"]
        return [value.cpu().numpy() for value in self.net.state_dict().values()], 3, {}

def client_fn(context: Context):
    assert not context.state.config_records
    return Client(context.node_config["partition-id"]).to_client()

app = ClientApp(client_fn)

def adapted():
    from ledgerfed import TorchClient
    return TorchClient(torch.nn.Linear(2, 1), (torch.ones(4, 2), torch.ones(4)))
"""


def needs_torch(test):
    return pytest.mark.slow(pytest.mark.torch(test))


@pytest.fixture
def torch():
    module = import_module("torch")
    module.set_num_threads(1)
    module.manual_seed(0)
    return module


def adapter(*arguments, **options):
    return import_module("ledgerfed.tasks.network.clients.torch_client").TorchClient(*arguments, **options)


def network(torch):
    nn = torch.nn
    return nn.Sequential(nn.Linear(FEATURES, 8), nn.BatchNorm1d(8), nn.Dropout(0.1), nn.Linear(8, CLASSES))


def fitted(client, round_number=1):
    return client.fit(client.get_parameters({}), {"server_round": round_number})[0]


def test_without_pytorch_the_adapter_names_the_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "torch", None)
    adapter = runpy.run_path(find_spec("ledgerfed.tasks.network.clients.torch_client").origin)["TorchClient"]
    with pytest.raises(ConfigurationError, match="pip install torch"):
        adapter(None, None)


@needs_torch
def test_modules_with_batch_norm_learn_together_and_the_export_loads(torch, tmp_path):
    from safetensors.torch import load_file

    run = tiny_run([adapter(network(torch), generated(s, 65), learning_rate=0.03, seed=s) for s in range(4)])
    for _ in range(8):
        run.play()
    write_safetensors(tmp_path / "w", run.config.network, run.models[-1], run.store.get)
    module, (x, y) = network(torch).eval(), generated(99, 300)
    module.load_state_dict(load_file(tmp_path / "w"))
    assert (run.sat_out, len(run.models)) == ([], 9)
    assert (module(torch.from_numpy(x)).argmax(1).numpy() == y).mean() > 0.85


@needs_torch
def test_a_seed_and_a_round_fix_the_training_and_leave_the_callers_random_state(torch):
    def result(seed, round_number):
        torch.manual_seed(0)
        client = adapter(network(torch), generated(0), seed=seed)
        state = torch.manual_seed(int.from_bytes(os.urandom(4))).get_state()
        weights = fitted(client, round_number)[0].tolist()
        assert torch.equal(state, torch.get_rng_state())
        return weights

    assert result(1, 1) == result(1, 1) != result(2, 1) != result(2, 2)


@needs_torch
def test_tensors_datasets_loaders_and_dicts_give_the_same_evaluation(torch):
    x, y = map(torch.from_numpy, generated(0))
    data, module = torch.utils.data, network(torch).eval()
    rows = data.TensorDataset(x, y)
    dicts = data.DataLoader([{"img": one, "label": label} for one, label in rows], 7)
    expected = float(torch.nn.functional.cross_entropy(module(x), y).detach())
    for form in (x.double().numpy(), y.int()[:, None]), rows, data.DataLoader(rows, 7), dicts:
        client = adapter(module, form)
        loss, examples, metrics = client.evaluate(client.get_parameters({}), {})
        assert (loss, examples) == (pytest.approx(expected, 1e-5), 60)
        assert metrics["accuracy"] == pytest.approx(float((module(x).argmax(1) == y).float().mean()))


@needs_torch
@pytest.mark.parametrize(("kind", "outputs"), [("classes", 3), ("binary", 1), ("regression", 1)])
def test_a_student_learns_what_a_teacher_predicts(torch, kind, outputs):
    x, y = generated(0, 200)
    y = {"classes": y, "binary": y == 0, "regression": 2 * x[:, 0]}[kind]
    teacher, student = (
        adapter(torch.nn.Linear(FEATURES, outputs), (x, y), epochs=30, distil_epochs=40, learning_rate=0.02)
        for _ in range(2)
    )
    fitted(teacher)
    taught = teacher.predict(x)
    errors = taught.argmax(1) != y if kind == "classes" else np.abs(taught[:, 0] - y)
    assert errors.mean() < 0.15
    student.distil(x, taught, {})
    assert np.abs(student.predict(x) - taught).mean() < 0.03


@needs_torch
def test_bfloat16_travels_as_float32_and_no_variance_is_negative(torch):
    client = adapter(network(torch).bfloat16(), generated(0))
    parameters = fitted(client)
    parameters[client.parameter_names.index("1.running_var")][:] = -0.01
    assert parameters[0].dtype == np.float32
    assert np.isfinite(client.evaluate(parameters, {})[0])


@needs_torch
def test_wrong_data_and_another_architecture_are_named(torch):
    x, y = generated(0)
    for data, words in ((x, y[1:]), r"\[60, 59\]"), (x, "a ndarray"), (iter([]), "list_iterator"):
        with pytest.raises(InvalidValueError, match=words):
            adapter(network(torch), data)
    with pytest.raises(FitError, match="make classes integers"):
        fitted(adapter(network(torch), (x, y.astype(float))))
    with pytest.raises(FitError, match="one output and the integer targets run from 0 to 2"):
        fitted(adapter(torch.nn.Linear(FEATURES, 1), (x, y)))
    with pytest.raises(FitError, match=r"'weight' has the shape \[3, 8\], and the federation's is \[3, 1\]"):
        adapter(torch.nn.Linear(FEATURES, 3), (x, y)).fit([np.ones((3, 1)), np.ones(3)], {})


@needs_torch
@pytest.mark.integration
def test_a_flower_app_and_the_adapter_run_under_flowers_interpreter(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    (tmp_path / "app.py").write_text(FLOWER)
    place = {"python": Path(os.environ["LEDGERFED_FLOWER_PYTHON"]), "cwd": tmp_path, "log": tmp_path / "log"}
    with WorkerClient("app.py:client_fn", options={"partition-id": 3}, **place) as client:
        basis, _ = found(client)
        trained = ClientLearner(client, basis).train(np.zeros(basis.size, np.float32), 2)
    assert [tensor.name for tensor in basis.tensors][::6] == ["0.weight", "1.num_batches_tracked"]
    assert trained.vector[3:7].tolist() == [0, 6, 6, 0]
    with WorkerClient("app.py:adapted", **place) as client:
        assert ClientLearner(client, found(client)[0]).train(np.zeros(3, np.float32), 1).examples == 4
    with WorkerClient("app.py:app", **place) as client:
        client.start()
        assert client.is_app


@needs_torch
def test_the_example_of_the_manual_learns(torch, tmp_path, monkeypatch):
    from safetensors.torch import load_file

    page = (Path(__file__).parents[3] / "docs" / "tasks" / "networks.md").read_text(encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    names = {"__name__": "__main__"}
    exec(page.split("```python\n")[1].split("```")[0], names)
    stranger = names["make"](99)
    stranger.module.load_state_dict(load_file("weights.safetensors"))
    assert stranger.evaluate(stranger.get_parameters(), {})[2]["accuracy"] > 0.9
