"""A descent gives no coefficient and no risk where next to none of the generated patients has a flag."""

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.consensus.newton import rare_flags

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
ENCODERS = {"attributes": {"encoder": "static", "variables": ["age", "smoker"]}}
UNITS = {"attributes": {"smoker": (0, 0.5)}}
"""The units that a founder without smokers proposes."""
CASES = pd.DataFrame({"unique_id": ["a", "b"], "age": [50.0, 50.0], "smoker": [0, 1]})


def trained(smokers, seed=0, **options):
    """Return a federation of four sites, whose last site has all the smokers."""
    rng = np.random.default_rng(seed)
    age, smoker = rng.normal(50, 10, 400), (np.arange(400) >= 400 - smokers) * 1
    y = rng.random(400) < expit(-0.7 + 0.08 * (age - 50) + 2 * smoker)
    table = pd.DataFrame({"unique_id": [f"p{n}" for n in range(400)], "age": age, "smoker": smoker})
    outcomes = table[["unique_id"]].assign(y=y * 1, member=np.arange(400) // 100)
    return lf.simulate_risk(outcomes, {"attributes": table}, encoders=ENCODERS, units=UNITS, **options)


def risks(fed):
    return fed.predict(CASES[["unique_id"]], {"attributes": CASES})


@pytest.mark.parametrize("seed", range(3))
def test_a_flag_that_nobody_has_gets_no_coefficient_and_its_case_no_risk(seed):
    fed = trained(0, seed)
    position = [column.feature for column in fed.trained.basis.columns].index("smoker")
    assert fed.trained.rounds.model.theta.values[position] == 0
    found = risks(fed)
    assert found.risk.isna().tolist() == [False, True]
    assert "too rare at the sites" in found.doubts[1]
    assert any("under about 5 patients" in note and "smoker" in note for note in fed.notes)


def test_a_flag_that_only_a_partner_has_is_learned():
    without, with_flag = risks(trained(40)).risk
    assert with_flag > without + 0.2


@pytest.mark.parametrize("members", [4, 7, 100])
def test_liars_at_their_bound_cannot_drop_a_flag_that_the_honest_members_have(members):
    basis = trained(0).trained.basis
    liars = (members - 1) // 3
    honest = rare_flags.MOST_PATIENTS - rare_flags.MIDDLE << rare_flags.BITS
    total = (members - liars) * honest - liars * rare_flags.BLOCK.radius
    theta = (1,) * basis.width
    assert rare_flags.without_rare_flags(basis, [total], members, theta) == theta


def test_a_single_member_keeps_its_flag_against_four_liars_and_much_noise():
    basis, members, liars, noise = trained(0).trained.basis, 13, 4, -7
    honest = rare_flags.MOST_PATIENTS + noise - (members - liars) * rare_flags.MIDDLE << rare_flags.BITS
    total = honest - liars * rare_flags.BLOCK.radius
    theta = (1,) * basis.width
    assert rare_flags.without_rare_flags(basis, [total], members, theta) == theta
    assert rare_flags.without_rare_flags(basis, [total - 1], members, theta) != theta


@pytest.mark.ci
@pytest.mark.integration
def test_both_verifiers_replay_a_dropped_flag(tmp_path):
    workspace, bundle = str(tmp_path / "workspace"), tmp_path / "bundle.zip"
    assert risks(trained(0, workspace=workspace)).risk.isna().tolist() == [False, True]
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    assert (called("audit", "verify", str(bundle)).code, refusal(bundle)) == (0, None)
