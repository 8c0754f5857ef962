"""Small Flower apps of our own: linear regression on generated data, in either of Flower's APIs."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path

import pytest

PYPROJECT = """
[project]
name = "lines"
version = "1.0"

[tool.flwr.app.components]
serverapp = "lines.server:app"
clientapp = "lines.client:app"

[tool.flwr.app.config]
rounds = 3
out = {out}
local.steps = 4
"""
TASK = """
import json, os
import numpy as np

TRUTH = np.array([1.0, -2.0, 0.5, 3.0, -1.0, 2.0, 0.3, -0.7])

def data(context):
    x = np.random.default_rng(context.node_config["partition-id"]).normal(size=(60, len(TRUTH)))
    return x, x @ TRUTH

def trained(w, context, rate):
    x, y = data(context)
    for _ in range(context.run_config["local.steps"]):
        w = w - rate * x.T @ (x @ w - y) / len(y)
    return w

def loss(w, context):
    x, y = data(context)
    return float(np.mean((x @ w - y) ** 2))

def note(context, **entry):
    with open(os.path.join(context.run_config["out"], "calls.jsonl"), "a") as file:
        file.write(json.dumps({"member": context.node_config.get("partition-id"), **entry}) + "\\n")
"""
CLIENT = """
import numpy as np
from flwr.app import Array, ArrayRecord, ConfigRecord, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.clientapp.mod import *
from lines.task import *

app = ClientApp()

def counted(context, name):
    record = context.state.setdefault(name, MetricRecord({"calls": 0}))
    record["calls"] += 1
    return record["calls"]

@app.train()
def train(msg, context):
    config = dict(msg.content["config"])
    w = trained(msg.content["arrays"]["w"].numpy(), context, config["lr"])
    calls = counted(context, "trainings")
    context.state["own"] = ArrayRecord([w])
    context.state["texts"] = ConfigRecord({"raw": b"\\xff\\0", "many": [b"a", b"b"], "odd": float("inf")})
    configs = {"config": config, "node": context.node_config, "run": context.run_config}
    note(context, call="train", trainings=calls, **configs)
    metrics = MetricRecord({"num-examples": 60, "train_loss": loss(w, context)})
    return Message(RecordDict({"arrays": ArrayRecord({"w": Array(w)}), "metrics": metrics}), reply_to=msg)

@app.evaluate()
def evaluate(msg, context):
    if "texts" in context.state:
        assert dict(context.state["texts"]) == {"raw": b"\\xff\\0", "many": [b"a", b"b"], "odd": float("inf")}
        assert context.state["own"].to_numpy_ndarrays()[0].shape == TRUTH.shape
    metrics = {
        "num-examples": 60,
        "eval_loss": loss(msg.content["arrays"]["w"].numpy(), context),
        "val_losses": [1.0, 2.0],
        "evaluations": counted(context, "evaluations"),
        "trainings": context.state["trainings"]["calls"] if "trainings" in context.state else 0,
    }
    return Message(RecordDict({"metrics": MetricRecord(metrics)}), reply_to=msg)
"""
SERVER = """
import numpy as np
from flwr.app import Array, ArrayRecord, ConfigRecord, Message, MetricRecord, RecordDict
from flwr.serverapp import ServerApp
from flwr.serverapp.strategy import *
from lines.task import *

class Halving(FedAvg):
    def configure_train(self, server_round, arrays, config, grid):
        if server_round > 1:
            config["lr"] *= 0.5
        return super().configure_train(server_round, arrays, config, grid)

app = ServerApp()

@app.main()
def main(grid, context):
    def central(number, arrays):
        error = float(np.abs(arrays["w"].numpy() - TRUTH).max())
        note(context, call="central", round=number, w=arrays["w"].numpy().tolist())
        return MetricRecord({"error": error})

    strategy = Halving()
    first = ArrayRecord({"w": Array(np.full(len(TRUTH), 0.25))})
    result = strategy.start(
        grid, first, context.run_config["rounds"], train_config=ConfigRecord({"lr": 0.2}), evaluate_fn=central
    )
    note(context, call="save", w=result.arrays["w"].numpy().tolist())
"""
LEGACY_CLIENT = """
import numpy as np
from flwr.client import ClientApp, NumPyClient
from flwr.client.mod import *
from lines.task import *

class Line(NumPyClient):
    def __init__(self, context):
        self.own = context
    def get_parameters(self, config):
        return [np.full(len(TRUTH), 0.5)]
    def fit(self, parameters, config):
        note(self.own, call="train", config=dict(config))
        return [trained(parameters[0], self.own, config["lr"])], 60, {"kind": "line", "steps": 4}
    def evaluate(self, parameters, config):
        return loss(parameters[0], self.own), 60, {"rows": 60}

def client_fn(context):
    return Line(context).to_client()

app = ClientApp(client_fn)
"""
LEGACY_SERVER = """
import numpy as np
from flwr.common import ndarrays_to_parameters, parameters_to_ndarrays
from flwr.server import LegacyContext, ServerApp, ServerAppComponents, ServerConfig
from flwr.server.strategy import *
from flwr.server.workflow import *
from lines.task import *

def server_fn(context):
    class Saving(FedAvg):
        def aggregate_fit(self, server_round, results, failures):
            model, metrics = super().aggregate_fit(server_round, results, failures)
            note(context, call="save", round=server_round, w=parameters_to_ndarrays(model)[0].tolist())
            return model, metrics

    def central(number, arrays, config):
        note(context, call="central", round=number, w=arrays[0].tolist())
        return 1.0, {"error": float(np.abs(arrays[0] - TRUTH).max())}

    strategy = Saving(on_fit_config_fn=lambda number: {"lr": 0.2 / number}, evaluate_fn=central)
    config = ServerConfig(num_rounds=context.run_config["rounds"])
    return ServerAppComponents(strategy=strategy, config=config)

app = ServerApp(server_fn=server_fn)
"""


def needs_flower(test):
    return pytest.mark.slow(pytest.mark.torch(pytest.mark.integration(test)))


def flower_python():
    return Path(os.environ.get("LEDGERFED_FLOWER_PYTHON") or Path(sys.prefix, "flower", "bin", "python"))


def edited(text, *changes):
    for old, new in changes:
        assert old in text, old
        text = text.replace(old, new)
    return text


def write_app(parent, client=CLIENT, server=SERVER):
    """Return the folder of a new app, which notes its calls there."""
    folder = parent / "app"
    (folder / "lines").mkdir(parents=True, exist_ok=True)
    (folder / "pyproject.toml").write_text(PYPROJECT.format(out=json.dumps(str(folder))))
    for name, text in {"__init__": "", "task": TASK, "client": client, "server": server}.items():
        (folder / "lines" / f"{name}.py").write_text(text)
    return folder


def calls(folder, call, **having):
    """Return what the app noted of one kind of call."""
    file = folder / "calls.jsonl"
    noted = map(json.loads, file.read_text().splitlines() if file.exists() else ())
    return [one for one in noted if one["call"] == call and having.items() <= one.items()]
