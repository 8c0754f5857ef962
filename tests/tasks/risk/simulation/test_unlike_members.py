"""Members with other modalities, sizes and event rates than the rest; on generated data."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.harness.node_processes import called
from support.histories.risk_walk import risk_basis
from support.histories.second_verifier import second_verifier, verify_bundle

import ledgerfed as lf
from ledgerfed.consensus.newton.calibration import bridging, offset_of
from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.newton import OFFSETS, Calibration, Summary
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cases.units import modality_of_columns
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.settings import RiskDecisions

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def patients(kinds, sizes=150, shifts=0.0, columns=3, seed=0):
    """Return outcomes and tables; a member's kind spells its modalities, which all measure one severity."""
    rng, member = np.random.default_rng(seed), np.repeat(range(len(kinds)), sizes)
    severity = rng.normal(size=len(member))
    y = rng.random(len(member)) < expit(2 * severity - 1 + np.resize(shifts, len(kinds))[member])
    tables = {}
    for name in sorted({*"".join(kinds)}):
        values = rng.normal(20 + severity[:, None], np.sqrt(columns / 2), (len(member), columns))
        table = pd.DataFrame(values).add_prefix(name).reset_index(names="unique_id")
        tables[name] = table[[name in kinds[k] for k in member]]
    return pd.DataFrame(
        {"unique_id": range(len(y)), "y": 1 * y, "member": [f"m{k:02}" for k in member]}
    ), tables


def trained(data, **options):
    return lf.simulate_risk(*data, nonlinear=False, regime="none", **{"privacy": "open", **options})


def asked(fed, kind):
    outcomes, tables = patients([kind], 1500, seed=1)
    return outcomes.y.to_numpy(), fed.predict(outcomes[["unique_id"]], tables)


def area(fed, kind):
    y, found = asked(fed, kind)
    return auroc(y, found.risk.to_numpy())


@pytest.fixture(scope="module")
def disjoint():
    return trained(patients("aabb"))


def test_no_correlation_is_invented_between_modalities_that_nobody_has_together(disjoint):
    owner, precision = modality_of_columns(disjoint.basis), in_floats(disjoint.trained.rounds.model).precision
    assert np.abs(precision[:-1, :-1][np.ix_(owner == 0, owner == 1)]).max() < 1e-3


def test_a_case_with_both_is_discounted_and_gets_a_doubt(disjoint):
    y, found = asked(disjoint, "ab")
    whole = expit(found.baseline + found.filter(like="contribution").sum(axis=1) / 0.75)
    assert log_loss(y, found.risk.to_numpy()) < log_loss(y, whole.to_numpy())
    assert found.doubts.str.contains("no member trained on a with b").all()
    assert not asked(disjoint, "a")[1].doubts.str.contains("trained").any()
    assert any("no member has 'a' with 'b'" in note for note in disjoint.notes)


@pytest.mark.slow
@pytest.mark.parametrize("fit", ["descent", "one-pass"])
def test_a_case_with_both_gets_a_doubt_where_updates_are_hidden(fit):
    fed = trained(patients("aabb"), privacy="secure-sum", fit=fit)
    assert asked(fed, "ab")[1].doubts.str.contains("a with b.*twice").all()


@pytest.mark.slow
def test_the_only_complete_member_counts_and_no_kind_loses_by_the_others():
    fed = trained(patients(["abc", *"aaabbbccc"], 300))
    assert fed.cases().counted.iloc[0] > 200
    assert not asked(fed, "abc")[1].doubts.str.contains("trained").any()
    for kind in "abc":
        assert area(fed, kind) > area(trained(patients(kind * 3, 300)), kind) - 0.01


@pytest.mark.slow
@pytest.mark.parametrize(("privacy", "each"), [("secure-sum", 1), ("open", 24)])
def test_tiny_members_do_not_shrink_the_hospitals(privacy, each):
    fed = trained(patients("a" * 16, [300] * 4 + [each] * 12, columns=20), privacy=privacy)
    assert fed.cases().counted[:4].sum() > 1050


@pytest.mark.slow
def test_the_second_verifier_takes_the_same_usual_size():
    fed = trained(patients("a" * 16, [300] * 4 + [1] * 12), privacy="secure-sum")
    config, descent = fed.trained.secure.document(), fed.trained.rounds.decided[-1].sums.descent
    assert second_verifier().usual_size(config, descent.cases) == descent.usual == 300
    assert second_verifier().usual_size(config, [10**9] * 2 + [1] * 14) < 400


def test_a_founder_states_its_size_which_needs_rules_9():
    decisions = RiskDecisions(name="clinics", target="y", members=4, basis=risk_basis()).settled(None)
    config = decisions.sized(300, 300, 40).configuration(4, 1.0)
    assert config.gates.stated_cases == 256
    with pytest.raises(InvalidValueError, match="stated_cases names rules 9"):
        replace(config, rules=8)


@pytest.mark.parametrize("site_intercepts", [True, False])
def test_the_mean_risk_fits_all_members_and_one_that_alone_has_its_own_intercept_is_named(site_intercepts):
    outcomes, tables = patients("aaaa", shifts=[5, 0, 0, 0])
    fed = trained((outcomes, tables), site_intercepts=site_intercepts)
    assert fed.predict(outcomes[["unique_id"]]).risk.mean() == pytest.approx(outcomes.y.mean(), abs=0.03)
    assert any("site intercept" in note and "'m00'" in note for note in fed.notes) != site_intercepts


@pytest.mark.parametrize("site_intercepts", [True, False])
def test_the_mean_risk_fits_all_members_under_secure_aggregation_too(site_intercepts):
    outcomes, tables = patients("aaaa", shifts=[3, 0, 0, 0])
    fed = trained((outcomes, tables), privacy="secure-sum", site_intercepts=site_intercepts)
    assert fed.predict(outcomes[["unique_id"]]).risk.mean() == pytest.approx(outcomes.y.mean(), abs=0.03)
    assert any("event rates differ" in note for note in fed.notes) != site_intercepts


def test_only_the_one_member_with_two_modalities_together_bridges_them():
    complete, labs, signals = (Summary(5, 5, absent=absent) for absent in ((), (2,), (1,)))
    assert bridging([complete, labs, labs, signals], 3) == (True, False, False, False)
    assert bridging([complete, complete, labs, signals], 3) == (False,) * 4


def test_only_a_named_member_causes_an_offset_and_only_at_its_usual_weight():
    curve = tuple(round(ONE * expit(offset / ONE)) for offset in OFFSETS)
    honest = Summary(50, 50, calibration=Calibration(curve, own_intercept=False)), ONE, ONE
    quiet, named = (Summary(5760, 640, calibration=Calibration(curve, own)) for own in (False, True))
    assert offset_of([honest, (quiet, ONE, ONE)]) is None
    assert expit(offset_of([honest, (named, ONE, ONE // 64)]) / ONE) == pytest.approx(0.7, abs=0.005)
    with pytest.raises(InvalidValueError, match="25 rising numbers"):
        Calibration(curve[::-1], own_intercept=True)


@pytest.mark.slow
def test_plants_with_nearly_collinear_sensors_at_two_speeds_converge():
    failures, logs = [], []
    for plant, speed in enumerate((1450, 1450, 2950, 2950)):
        rng = np.random.default_rng([0, plant])
        for pump, life in enumerate(rng.integers(100, 180, 12), 12 * plant):
            log = pd.DataFrame({"unique_id": pump, "ds": range(1, life + 1)})
            heat = rng.normal(rng.normal(20 + speed / 50, 2), 2, life)
            log = log.assign(**{f"t{j}": rng.normal(heat, 0.2) for j in range(4)})
            log["t0"] += 1.5 * np.exp((log.ds - life) / 20)
            logs.append(log.assign(speed=rng.normal(speed, 10, life)))
            failures.append({"unique_id": pump, "ds": life + 1, "y": 1, "member": plant})
    fed = lf.simulate_risk(
        pd.DataFrame(failures), {"sensors": pd.concat(logs)}, horizon=20, regime="none", privacy="open"
    )
    assert fed.trained.rounds.fit.converged
    assert len(fed.rounds()) <= 15


@pytest.mark.slow
def test_nodes_certify_the_model_of_the_simulation_and_both_verifiers_replay_it(tmp_path):
    data = patients(["ab", "a", "c", *"aaaaa"], [300] * 3 + [40] * 5, shifts=[0, 0, 5, *[0] * 5])
    rounds = trained(data, workspace=tmp_path / "nodes").trained.rounds
    assert rounds.model == trained(data).trained.rounds.model
    assert rounds.fit.offset > 0
    assert rounds.fit.apart == ((0, 2), (1, 2))
    bundle = tmp_path / "bundle.zip"
    assert called("audit", "export", "-o", str(bundle), "--dir", str(tmp_path / "nodes")).code == 0
    assert verify_bundle(bundle).failure is None
