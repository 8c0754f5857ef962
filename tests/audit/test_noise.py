"""A risk federation with differential privacy on a chain, and its audit."""

from __future__ import annotations

import pytest
from support.harness.node_processes import called
from support.risk.risk_sites import sites, trained

from ledgerfed.data.metrics import auroc


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_bundle_of_a_federation_with_noise_verifies_and_states_the_budget(tmp_path):
    (outcomes, modalities), workspace = sites(members=7, each=200), str(tmp_path / "workspace")
    fitted = trained(outcomes, modalities, epsilon=4, delta=1e-7, workspace=workspace)
    risks = fitted.predict(outcomes[["unique_id"]])["risk"].to_numpy()
    assert auroc(outcomes.y.to_numpy(float), risks) > 0.78
    bundle, page = tmp_path / "bundle.zip", tmp_path / "report.html"
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    verified = called("audit", "verify", str(bundle), "--report", str(page), "--json")
    assert verified.code == 0
    assert fitted.model_hash in verified.out
    budget = verified.document["privacy"]["differential_privacy"]
    assert budget == {
        **{"epsilon": "4", "delta": "1e-07", "spent_epsilon": "4", "spent_delta": "1e-07"},
        **{"honest": 3, "faults": 2},
    }
    assert "Nobody can check that a member added its noise" in page.read_text("utf-8")
