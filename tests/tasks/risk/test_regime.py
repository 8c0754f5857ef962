"""An effect can depend on the operating point: how the regime is found or named, and what reads it."""

from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.risk.operating_plants import plants, rig

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.founding import ranges_in_words
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import basis_of, propose_basis, survey
from ledgerfed.tasks.risk.model.features.options import RiskOptions, regime_setting
from ledgerfed.tasks.risk.model.privacy.masking import masked
from ledgerfed.tasks.risk.successor import basis_in_words

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def founded(outcomes, tables, coarse=False, **options):
    """Return the basis of a founder who has all these cases."""
    return propose_basis(RiskData(outcomes, tables), RiskOptions(**options), coarse=coarse)[0]


def simulated_basis(outcomes, tables):
    found = survey(RiskData(outcomes, tables), RiskOptions(), Work(), "member")
    return basis_of(found, [(outcomes.member == one).to_numpy() for one in outcomes.member.unique()])


def area(fed, outcomes, tables):
    return auroc(outcomes.y.to_numpy(float), fed.predict(outcomes[["unique_id"]], tables).risk.to_numpy())


def true_area(outcomes, tables):
    return auroc(outcomes.y.to_numpy(float), ((tables["sensors"].torque - 40) * outcomes.slope).to_numpy())


@cache
def two_speeds():
    return lf.simulate_risk(*plants("clusters", cases=600), privacy="open")


@pytest.mark.parametrize(
    ("kind", "values"),
    [("clusters", ["900", "1500"]), ("steps", ["1", "2", "3"]), ("category", ["eco", "full", "idle"])],
)
def test_the_founders_cases_show_the_regime_among_idle_sensors(kind, values):
    points = founded(*plants(kind, cases=250, idle=20)).points
    assert {point.variable for point in points} == {"speed"}
    assert sorted(point.value for point in points) == sorted(values)


def test_effects_that_do_not_depend_on_the_point_leave_the_basis_as_it_is():
    for seed in range(3):
        data = plants("clusters", cases=250, idle=10, slopes=(1, 1), seed=seed)
        assert founded(*data) == founded(*data, regime="none")


@pytest.mark.parametrize("options", [{"regime": "none"}, {"nonlinear": False}, {"ridge": 0}])
def test_the_search_can_be_switched_off(options):
    assert not founded(*plants("clusters", cases=250), **options).points


def test_no_regime_is_sought_under_differential_privacy():
    assert RiskOptions().with_noise().regime == "none"
    assert RiskOptions(regime="speed").with_noise().regime == "speed"


def test_sensors_that_follow_clusters_need_no_outcomes_and_get_units_at_each_point():
    outcomes, tables = rig(cases=300)
    basis = founded(outcomes.assign(y=np.arange(300) % 2), tables)
    scales = [float(column.scale) for column in basis.columns if column.feature == "t0"]
    assert len(basis.points) == 3
    assert max(scales[2:5]) < scales[0] / 3


def test_a_simulation_says_how_real_nodes_get_points_at_which_the_founder_does_not_run():
    outcomes, tables = rig(cases=600, apart=True)
    basis, notes = simulated_basis(outcomes, tables)
    setting = regime_setting(basis.points)
    assert len(basis.points) == 3
    assert f'on real nodes, set regime = "{setting}"' in notes[-1]
    own = outcomes[outcomes.member == 0], tables
    assert not founded(*own).points
    assert founded(*own, regime=setting).points == basis.points
    assert np.abs(read_cohort(RiskData(outcomes, tables), basis).design.X[:, 0]).max() < basis.limit


def test_a_member_with_other_units_is_no_operating_point():
    outcomes, tables = plants("clusters", cases=600, idle=6, slopes=(1, 1))
    tables["sensors"].loc[outcomes.member == 1, "idle0":] *= 18
    assert not simulated_basis(outcomes, tables)[0].points


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"regime": "sped"}, "'sped' is no number or category of the model; name one of 'speed', 'torque'"),
        ({"regime": "speed: 1, 2"}, "'speed' is a category of 3 levels"),
        ({"regime": "torque: 5"}, "2 to 8 different numbers"),
        ({"regime": "torque: 5, 5"}, "2 to 8 different numbers"),
        ({"regime": "torque: 5, high"}, "2 to 8 different numbers"),
        ({"regime": ""}, "the name of a variable"),
        ({"regime": "speed", "ridge": 0}, "needs a ridge"),
    ],
)
def test_a_regime_that_cannot_be_used_is_refused(options, message):
    with pytest.raises(InvalidValueError, match=message):
        founded(*plants("category", cases=100), **options)


def test_a_founder_at_one_point_is_asked_for_the_others():
    outcomes, tables = plants("steps", cases=100)
    tables["settings"]["speed"] = 2.5
    with pytest.raises(InvalidValueError, match='name them, as in "speed: 20, 60, 100"'):
        founded(outcomes, tables, regime="speed")
    assert len(founded(outcomes, tables, regime="speed: 2.5, 7").points) == 2


def test_only_a_basis_with_points_has_their_key_and_needs_rules_8():
    basis = founded(*plants("clusters", cases=250))
    assert RiskBasis.from_bytes(basis.to_bytes()) == basis
    assert [("point" in c.document()) for c in basis.columns] == [c.point is not None for c in basis.columns]
    with pytest.raises(InvalidValueError, match="operating points names rules 8"):
        replace(risk_configuration("plants", basis, 4), rules=7)
    with pytest.raises(InvalidValueError, match="has no column of its own"):
        replace(basis, columns=tuple(c for c in basis.columns if c.shape is not Shape.POINT))
    with pytest.raises(InvalidValueError, match="only as a product or a point"):
        Column("sensors", "torque", "0", "1", shape=Shape.PRODUCT)


def test_a_hidden_founder_discloses_only_ranges_at_each_point_and_is_told_so():
    basis = founded(*rig(cases=300), coarse=True)
    products = [column for column in basis.columns if column.shape is Shape.PRODUCT]
    assert {np.log2(float(column.scale)) % 2 for column in products} == {0}
    assert {float(column.centre) / float(column.scale) % 1 for column in products} == {0}
    assert any("they learn the regime" in line for line in ranges_in_words(basis))
    assert basis.points[0].variable in basis_in_words(basis)["regime"]


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_a_founder_names_the_regime_and_sees_it_in_its_settings(privacy, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    outcomes, tables = plants("clusters", cases=250)
    for name, table in {"outcomes": outcomes[["unique_id", "y"]], **tables}.items():
        table.to_csv(f"{name}.csv", index=False)
    files = {name: f"{name}.csv" for name in tables}
    lf.init("outcomes.csv", task="risk", modalities=files, privacy=privacy, regime="speed: 900, 1500, 3000")
    assert 'regime = "speed: 900, 1500, 3000"' in (tmp_path / "federation.toml").read_text()
    shown = called("config", "show").out
    assert "effects may depend on 'speed' at 900, 1500, 3000" in shown
    assert "sensors: torque at speed 3000" in shown


def test_no_combination_of_sent_columns_isolates_the_few_cases_at_a_point():
    outcomes, tables = plants("clusters", cases=250)
    basis, is_fast = founded(outcomes, tables), tables["settings"].speed > 1200
    own = outcomes[~is_fast | (is_fast.cumsum() <= 2)]
    design = read_cohort(RiskData(own, tables), basis).design

    def leverage(X):
        X = np.c_[X, np.ones(len(X))]
        return np.diag(X @ np.linalg.pinv(X, 1e-9))[design.recorded[:, 0] > 1200]

    assert leverage(design.X).min() > 0.999
    assert leverage(masked(design, basis).X).max() < 0.05


def test_each_operating_point_has_its_odds_ratio():
    fed = two_speeds()
    terms = fed.coefficients().set_index("feature")
    slow, fast = terms.loc["torque at speed 900"], terms.loc["torque at speed 1500"]
    assert slow.lower > 1 > fast.upper
    # the log odds ratio for one unit is the classes' distance over their variance
    assert [slow.coefficient, fast.coefficient] == pytest.approx([1.7 / 3, -1.7 / 3], rel=0.25)
    assert {*terms.withheld[["torque", "speed", "at speed 900"]]} == {"regime"}
    assert any("'speed' at 900, 1500 are admitted" in note for note in fed.notes)
    assert not any("collinear" in note for note in fed.notes)


def test_a_case_gets_the_slope_of_its_point_and_without_one_the_common_slope():
    ids = pd.DataFrame({"unique_id": range(5)})
    tables = {
        "settings": ids.assign(speed=[900, 1500, 1200, np.nan, 0])[:4],
        "sensors": ids.assign(torque=46.0),
    }
    found = two_speeds().predict(ids, tables)
    assert found.risk[0] > 0.9
    assert found.risk[1] < 0.1
    assert found.risk[2:].between(0.25, 0.75).all()
    assert found.reasons[0].startswith("torque 46 (+")
    total = found.filter(regex="^baseline|^contribution").sum(axis=1)
    np.testing.assert_allclose(1 / (1 + np.exp(-total)), found.risk)


def test_products_that_held_out_members_do_not_support_are_switched_off():
    fed = lf.simulate_risk(
        *plants("clusters", cases=600, idle=3, slopes=(1, 1)), regime="speed", privacy="open"
    )
    assert any("'speed' at 900, 1500 are switched off" in note for note in fed.notes)
    assert fed.coefficients().set_index("feature").lower["torque"] > 1


@pytest.mark.slow
def test_a_modality_alone_has_no_products_with_another():
    outcomes, tables = plants("clusters", cases=600, seed=5)
    areas = two_speeds().compare(outcomes, tables, by="modality").groupby("modalities").auroc.mean()
    assert areas["settings + sensors"] > true_area(outcomes, tables) - 0.02
    assert max(areas["sensors"], areas["settings"]) < 0.6


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
@pytest.mark.parametrize("kind", ["clusters", "steps", "category", "continuous"])
def test_the_model_is_nearly_as_good_as_the_true_one(kind, privacy):
    fed = lf.simulate_risk(*plants(kind, cases=1000, idle=4), privacy=privacy)
    outcomes, tables = plants(kind, cases=1500, idle=4, seed=9)
    assert area(fed, outcomes, tables) > true_area(outcomes, tables) - 0.03


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
@pytest.mark.parametrize("members", [3, 6])
def test_plants_that_each_run_at_one_point_get_a_model_for_all(members, privacy):
    outcomes, tables = rig(cases=1800, apart=True, members=members)
    train, test = outcomes[:900], outcomes[900:]
    areas = [
        area(lf.simulate_risk(train, tables, privacy=privacy, regime=regime), test, tables)
        for regime in ("auto", "none")
    ]
    assert areas[0] > 0.9 > areas[1] + 0.05


def test_a_variable_that_few_cases_have_is_not_taken_for_the_regime():
    outcomes, tables = rig(600)
    rare = tables["heat"].where(outcomes.unique_id < 200).assign(unique_id=outcomes.unique_id)
    assert lf.simulate_risk(outcomes, {"heat": rare}, privacy="open").basis.points == ()
