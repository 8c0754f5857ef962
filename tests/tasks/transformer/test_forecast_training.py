"""The Transformer in PyTorch: the same network as in numpy, trained on a node and in a simulation."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.forecast.forecast_transformers import PLAN, cyclic, repeating, transformer_member
from support.network.builtin_scoring import require_scoring_metrics

import ledgerfed as lf
from ledgerfed.errors import FitError
from ledgerfed.node.runtime.storage.member_record import remembered
from ledgerfed.tasks.network.clients.clients import ClientLearner
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.transformer.forecast import worker
from ledgerfed.tasks.transformer.model.architecture import Architecture, Branch
from ledgerfed.tasks.transformer.model.forecast_model import load_transformer
from ledgerfed.tasks.transformer.model.inference import outputs

pytestmark = [pytest.mark.slow, pytest.mark.torch]


@pytest.mark.parametrize("flatten", [False, True])
def test_numpy_gives_the_outputs_of_pytorch_with_missing_values_and_modalities(flatten: bool) -> None:
    from ledgerfed.tasks.transformer.model.transformer import PatchTransformer, torch

    branches = Branch("a", 50, 2, 8), Branch("b", 9, 3, 4, ahead=True), Branch("static", 1, 5)
    architecture, rng = Architecture(branches, 7, flatten=flatten), np.random.default_rng(0)
    network, vector = (
        PatchTransformer.of(architecture),
        rng.standard_normal(architecture.weights, np.float32) / 4,
    )
    torch.nn.utils.vector_to_parameters(torch.from_numpy(vector), network.parameters())
    inputs = {b.name: rng.standard_normal((4, b.length, b.channels), np.float32) for b in branches[:2]}
    inputs["a"][0, :21] = inputs["a"][1] = inputs["b"][1] = np.nan
    expected = network({name: torch.from_numpy(values) for name, values in inputs.items()}).detach().numpy()
    assert [(name, one.shape) for name, one in network.state_dict().items()] == [*architecture.shapes.items()]
    np.testing.assert_allclose(outputs(architecture, vector, inputs), expected, atol=1e-4, equal_nan=False)


@pytest.mark.integration
def test_a_nodes_worker_learns_and_picks_up_new_rows_in_the_next_round(tmp_path: Path) -> None:
    basis, start = transformer_member(tmp_path, repeating()), repeating(0.0).vector
    spec, options = worker(tmp_path, PLAN.text(), remembered(tmp_path))
    with WorkerClient(spec, options=options) as client:
        learner = ClientLearner(client, basis)
        learner.check()
        first = learner.train(start, 1)
        cyclic(240).to_csv(tmp_path / "rows.csv", index=False)
        assert learner.evaluate(first.vector, 1).loss < 0.9 * learner.evaluate(start, 1).loss
        assert learner.train(first.vector, 2).examples == first.examples + 30
        cyclic(30).to_csv(tmp_path / "rows.csv", index=False)
        with pytest.raises(FitError, match="needs a series of 43 values"):
            learner.train(first.vector, 3)


@pytest.mark.integration
def test_a_nodes_worker_gives_its_size_and_the_scoring_metrics(tmp_path: Path) -> None:
    transformer_member(tmp_path, repeating())
    spec, options = worker(tmp_path, PLAN.text(), remembered(tmp_path))
    with WorkerClient(spec, options=options) as client:
        require_scoring_metrics(client)


def test_a_simulation_gains_from_the_transformer_and_refuses_a_sign_flip(tmp_path: Path) -> None:
    rows = pd.concat([*(cyclic(260, f"m{seed}", seed) for seed in range(5)), cyclic(260, "young").tail(30)])
    federation = lf.simulate(rows, 10, {"m1": "sign flip"}, client="transformer", rounds=6)
    assert {*federation.refused["unique_id"]} == {"m1"}
    assert any("'young' is left out of training" in note for note in federation.notes)
    assert len(federation.forecast(level=[80]).dropna()) == 60
    compared = federation.compare().set_index("unique_id").drop(index="young", errors="ignore")
    assert (compared["together"] < 0.8 * compared["alone"]).all()
    federation.save(tmp_path / "model.safetensors")
    np.testing.assert_array_equal(
        load_transformer(tmp_path / "model.safetensors").vector, federation.played.shared.vector
    )
