"""A descent among members with different modalities on a chain, before both verifiers."""

import pytest
from support.harness.node_processes import called
from support.histories.second_verifier import refusal
from support.risk.risk_sites import sites

import ledgerfed as lf


@pytest.mark.ci
@pytest.mark.integration
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_both_verifiers_replay_the_means_of_modalities(tmp_path):
    outcomes, tables = sites()
    workspace, bundle = str(tmp_path / "workspace"), tmp_path / "bundle.zip"
    own = tables | {"labs": tables["labs"][tables["labs"].unique_id.isin(outcomes.unique_id[:360])]}
    fed = lf.simulate_risk(outcomes, own, member_col="site", workspace=workspace)
    assert all(fed.trained.rounds.fit.means)
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    assert (called("audit", "verify", str(bundle)).code, refusal(bundle)) == (0, None)
