"""Federations with a baseline hazard on a chain, before both verifiers."""

import pytest
from support.harness.node_processes import called
from support.histories.second_verifier import refusal
from support.risk.event_logs import FALLING, HORIZON, study

import ledgerfed as lf


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("options", [{"epsilon": 8}, {"privacy": "secure-sum"}], ids=str)
def test_both_verifiers_replay_the_sums_of_a_baseline_hazard(tmp_path, options):
    found, workspace, bundle = study(FALLING, 3000), str(tmp_path / "workspace"), tmp_path / "bundle.zip"
    fed = lf.simulate_risk(found.log, found.modalities, horizon=HORIZON, workspace=workspace, **options)
    assert fed.predict(found.at(0)).risk.mean() > 1.5 * fed.predict(found.at(200)).risk.mean()
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    assert (called("audit", "verify", str(bundle)).code, refusal(bundle)) == (0, None)
