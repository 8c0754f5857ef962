"""What each modality adds, on generated hospitals."""

import json

import numpy as np
import pytest
from support.risk.risk_sites import sites, trained

from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.risk import simulate_risk
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.simulation.federation import RiskFederation

OUTCOMES, TABLES = sites(members=3, each=100)
TEST = sites(members=3, each=400, seed=1)
SLOW = pytest.mark.slow


def federated(table):
    return table[table.model == "federated"]


@SLOW
@pytest.mark.parametrize("mode", [{}, {"privacy": "secure-sum"}, {"privacy": "secure-sum", "batches": 2}])
def test_a_modality_alone_is_the_federation_that_has_only_it(mode):
    fed = trained(OUTCOMES, TABLES, **mode)
    found, usual = fed.compare(*TEST, by="modality"), fed.compare(*TEST)
    assert found.modalities.tolist() == ["patients", "labs", "patients + labs"] * 3
    assert [*found.rename(columns={"modalities": "model"})] == [*usual]
    np.testing.assert_array_equal(found.log_loss[2::3], federated(usual).log_loss)
    labs = trained(OUTCOMES, {"labs": TABLES["labs"]}, **mode).compare(TEST[0], {"labs": TEST[1]["labs"]})
    np.testing.assert_allclose(found.log_loss[1::3], federated(labs).log_loss, rtol=1e-3)
    assert "smaller with all modalities than with labs alone" in fed.summary(*TEST, by="modality")[1]


def test_nothing_more_is_trained_by_default_or_for_a_single_modality(monkeypatch):
    both, one = trained(OUTCOMES, TABLES), trained(OUTCOMES, {"labs": TABLES["labs"]})
    monkeypatch.delattr(RiskFederation, "train")
    both.compare(*TEST)
    assert {*one.compare(TEST[0], {"labs": TEST[1]["labs"]}, by="modality").modalities} == {"labs"}
    with pytest.raises(InvalidValueError, match='by is "model" or "modality"'):
        one.compare(by="member")


@SLOW
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_the_command_cross_validates_each_also_if_a_member_lacks_one(privacy, tmp_path, capsys):
    for name, table in {"outcomes": OUTCOMES, **TABLES, "labs": TABLES["labs"][100:]}.items():
        table.to_csv(tmp_path / f"{name}.csv", index=False)
    places = [f"{name}={tmp_path / name}.csv" for name in TABLES]
    line = Line([tmp_path / "outcomes.csv"], modality=places, member_col="site", privacy=privacy, json=True)
    simulate_risk(line.changed(by_modality=True))
    printed = json.loads(capsys.readouterr().out)
    losses = printed["by_modality"]["log_loss"]
    assert losses[2::3] == printed["compare"]["log_loss"][1::3]
    assert losses[1] > losses[2]
