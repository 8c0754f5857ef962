"""A Flower app builds its module inside its handlers, and its frozen weights are pinned all the same."""

from __future__ import annotations

import numpy as np
import pytest
from support.network.flower_apps import CLIENT, calls, flower_python, needs_flower, write_app

import ledgerfed as lf
from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.frozen import frozen_hash

ON_A_BODY = """
import torch

def data(context, plain=data):
    body = torch.nn.Linear(1, 1, bias=False).requires_grad_(False)
    body.weight.fill_(context.node_config.get("body", 1))
    try:
        body(torch.ones(1))
    except Exception:
        pass
    return plain(context)

import lines.task
lines.task.data = data
"""


def simulated(app, **keywords):
    return lf.simulate_network(app, 2, members=4, python=flower_python(), **keywords)


@needs_flower
@pytest.mark.parametrize(
    "client", [CLIENT, CLIENT.partition("@app.evaluate")[0]], ids=["evaluates", "trains"]
)
@pytest.mark.filterwarnings("ignore")
def test_an_apps_frozen_weights_are_pinned_and_the_trial_leaves_no_trace(tmp_path, client):
    app = write_app(tmp_path, client + ON_A_BODY)
    fed = simulated(app, options={"pin_frozen": True, "weight_resolution": 1e-7})
    assert (fed.basis.pinned.hex(), fed.basis.scale) == (frozen_hash([np.ones((1, 1))]), 24)
    assert [one["trainings"] for one in calls(app, "train", member=0)] == [1, 2]
    assert [one["round"] for one in calls(app, "central")] == [0, 1, 2]


@needs_flower
def test_a_member_whose_app_has_other_frozen_weights_is_refused(tmp_path):
    app = write_app(tmp_path, CLIENT + ON_A_BODY)
    with pytest.raises(FitError, match=r"^member '3': the client's frozen weights have the SHA-256"):
        simulated(app, node_config=[{}, {}, {}, {"body": 2}], options={"pin_frozen": True})


@needs_flower
def test_an_app_without_a_module_cannot_pin(tmp_path):
    with pytest.raises(FitError, match="handlers call no PyTorch module"):
        simulated(write_app(tmp_path), options={"pin_frozen": True})
