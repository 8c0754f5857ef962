"""One generated table with outcomes and attributes, in simulations and in a founder's settings."""

import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.risk.trial_tables import BASELINE, FOLLOW_UP, trial

import ledgerfed as lf
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.patients.patient_table import Roles, open_patients
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
TRIAL = trial()
PLAIN = TRIAL[["SITE", *BASELINE, "DIED"]]
ROLES = {"outcome": "DIED", "member_col": "SITE", "privacy": "open"}


@pytest.fixture(scope="module")
def fed():
    return lf.simulate_risk(PLAIN, **ROLES)


def founded(table, time_col="ds", horizon="", **columns):
    """Return the variables of the basis that one member's table gives, and all notes."""
    options = RiskOptions("DIED", horizon, encoders=attributes_settings(None, **columns))
    data = RiskData(table, {}, time_col=time_col)
    basis, notes = propose_basis(data, options)
    variables = {column.feature.partition("=")[0] for column in basis.columns}
    return variables, "\n".join([*notes, *read_cohort(data, basis, Work()).notes])


@pytest.mark.slow
def test_one_table_without_ids_gives_the_model_of_two_tables_with_ids(fed):
    table = PLAIN.assign(unique_id=[f"row {k + 1}" for k in range(len(PLAIN))])
    two = lf.simulate_risk(
        table[["unique_id", "SITE", "DIED"]], {"attributes": table[["unique_id", *BASELINE]]}, **ROLES
    )
    pd.testing.assert_frame_equal(fed.coefficients(), two.coefficients())
    np.testing.assert_array_equal(fed.predict()["risk"], two.predict()["risk"])


def test_new_patients_are_predicted_by_their_own_rows_and_not_by_those_of_the_training(fed):
    rows = [400, 3, 3, 77]
    found = fed.predict(PLAIN.loc[rows, BASELINE])
    assert list(found["unique_id"]) == ["row 1", "row 2", "row 3", "row 4"]
    np.testing.assert_allclose(found["risk"], fed.predict()["risk"][rows])
    assert list(fed.predict(PLAIN.loc[[0, 400]].assign(patient_id=["x", "y"]))["unique_id"]) == ["x", "y"]
    with pytest.raises(InvalidValueError, match="neither ids nor any of the predictors 'AGE'"):
        fed.predict(pd.DataFrame({"years": [70, 80]}))


def test_a_test_table_is_measured_by_its_own_rows(fed):
    with warnings.catch_warnings(record=True) as warned:
        warnings.simplefilter("always")
        found = fed.compare(trial(300, seed=1)[PLAIN.columns])
    assert not [one for one in warned if "trained on" in str(one.message)]
    assert found.query("model == 'federated'")["auroc"].min() > 0.63


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_survival_times_with_gaps_give_the_observed_risk_and_are_no_feature(tmp_path, privacy):
    table = TRIAL.assign(DIED=TRIAL["DIED"].map({0: "N", 1: "Y"}), NOTE="r\xe9cidive")
    table.loc[[5, 6], "TD"], table.loc[[7, 8, 9], "DIED"], table.loc[10, "SITE"] = np.nan, ["U", "", ""], ""
    table.to_csv(tmp_path / "trial.csv", index=False, encoding="cp1252")
    roles = {**ROLES, "time_col": "TD", "horizon": 180, "privacy": privacy}
    found = lf.simulate_risk(tmp_path / "trial.csv", **roles, ignore=FOLLOW_UP)
    assert {column.feature.partition("=")[0] for column in found.basis.columns} == {*BASELINE}
    notes = "\n".join(found.notes)
    for said in ("2 rows without 'TD'", "3 rows without 'DIED'", "1 row without 'SITE'"):
        assert f"left out {said}" in notes
    risks = found.predict(TRIAL)["risk"]
    assert risks.mean() == pytest.approx((TRIAL["DIED"] * (TRIAL["TD"] <= 180)).mean(), rel=0.1)
    np.testing.assert_array_equal(risks, found.predict(TRIAL[["SITE", *BASELINE]])["risk"])


@pytest.mark.slow
@pytest.mark.parametrize(("time_col", "horizon", "more"), [("ds", "", ["TD"]), ("TD", 180, [])])
def test_follow_up_columns_are_named_and_baseline_columns_are_not(time_col, horizon, more):
    named = [*BASELINE, *FOLLOW_UP, *more]  # or they are refused
    _, notes = founded(TRIAL.drop(columns="SITE"), time_col, horizon, predictors=named)
    line = " ".join(line for line in notes.splitlines() if "as known before the outcome" in line)
    assert {name for name in TRIAL if repr(name) in line} == {*FOLLOW_UP, *more}


@pytest.mark.slow
def test_a_chosen_predictor_that_looks_like_a_leak_is_named():
    with pytest.warns(UserWarning, match="the study takes 'DIED_IN_HOSPITAL' as known before the outcome"):
        federation = lf.simulate_risk(TRIAL, **ROLES, predictors="age,died_in_hospital")
    assert not any("held out together" in note for note in federation.notes)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("rate", [-5.0, 0.0, 3.0])
def test_strong_predictors_are_not_taken_for_a_follow_up(rate):
    rng = np.random.default_rng(1)
    x, flag, grade = rng.normal(size=5000), rng.random(5000) < 0.1, rng.integers(0, 6, 5000)
    y = rng.random(5000) < 1 / (1 + np.exp(-rate - 2 * x - 2 * flag - 0.5 * (grade - 2.5)))
    assert "only after" not in founded(pd.DataFrame({"x": x, "flag": flag, "grade": grade, "DIED": y}))[1]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", ["id", "Patient ID", "USUBJID", "Nr", "centre_id"])
def test_ids_are_no_feature_under_any_heading(name):
    ids = 1001.0 + np.arange(len(PLAIN)) + 1000 * (np.arange(len(PLAIN)) // 150)
    variables, notes = founded(PLAIN.drop(columns="SITE").assign(**{name: ids}))
    assert variables == {*BASELINE}
    assert repr(name) in notes


@pytest.mark.slow
def test_sites_may_number_their_patients_alike():
    found = lf.simulate_risk(PLAIN.assign(id=np.arange(len(PLAIN)) % 150), **ROLES)
    assert sum(map(len, found.trained.cohorts.values())) == len(PLAIN)
    assert found.predict()["id"][150] == "B/0"


@pytest.mark.slow
def test_a_simulation_in_memory_takes_more_sites_than_a_ledger_is_founded_with(tmp_path):
    small = trial(1, [f"small {k}" for k in range(200)], seed=2)
    table = pd.concat([trial(60, "ABCDEF"), small])[PLAIN.columns]
    assert len(lf.simulate_risk(table, **ROLES).members) == 206
    with pytest.raises(
        InvalidValueError, match=r"names 206 members, .* at most 200; leave out the workspace"
    ):
        lf.simulate_risk(table, **ROLES, workspace=tmp_path)


@pytest.mark.slow
@pytest.mark.filterwarnings("error::pandas.errors.PerformanceWarning")
def test_a_wide_file_is_numbered_without_a_warning_of_pandas(tmp_path):
    wide = pd.concat([PLAIN, *(PLAIN[["AGE", "SEX"]].add_suffix(f" {k}") for k in range(60))], axis=1)
    wide.to_csv(tmp_path / "wide.csv", index=False)
    assert founded(tmp_path / "wide.csv", predictors=BASELINE)[0] == {*BASELINE}


def test_a_survival_time_may_be_missing_as_sas_writes_it(tmp_path):
    table = TRIAL.assign(TD=TRIAL["TD"].astype(str).mask(TRIAL.index < 2, "."))
    table.to_csv(tmp_path / "trial.csv", index=False)
    assert (
        "left out 2 rows without 'TD'" in founded(tmp_path / "trial.csv", "TD", 180, predictors=BASELINE)[1]
    )


def test_numbers_mixed_with_text_are_left_out_or_refused_with_a_remedy_that_works():
    table = PLAIN.drop(columns="SITE").assign(CODE=np.resize(["1", "2", "3", "11A"], len(PLAIN)))
    assert founded(table)[0] == {*BASELINE, "CODE"}  # so few codes are a category
    table = table.assign(CODE=np.resize(["1", "2", "3", "11A", *map(str, range(4, 15))], len(PLAIN)))
    variables, notes = founded(table)
    assert variables == {*BASELINE}
    assert "'CODE' of 'row 4' is '11A'" in notes
    with pytest.raises(InvalidValueError, match=r"'11A'.*--categories"):
        founded(table, predictors=["AGE", "CODE"])
    assert founded(table, predictors=["AGE"], categories=["CODE"])[0] == {"AGE", "CODE"}


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"predictors": ["AGE", "DIED"]}, "no column 'DIED' that could be a predictor"),
        ({"predictors": ["SITE"]}, "no column 'SITE' that could be a predictor"),
        ({"predictors": ["TD"], "time_col": "TD", "horizon": 9}, "no column 'TD' that could be a predictor"),
        ({"ignore": ["CAUSES"]}, "no column 'CAUSES'"),
        ({"predictors": ["AGE"], "ignore": ["AGE"]}, "both chosen and ignored"),
        ({"horizon": 180}, "name the column of times with --time"),
        ({"id_col": "patient"}, "name the column of ids with --series"),
        ({"outcome": "DEAD", "time_col": "TD", "horizon": 9}, "name the column of outcomes with --target"),
        ({"predictors": ["AGE"], "modalities": {"labs": PLAIN}}, "further modalities are joined by it"),
    ],
)
def test_a_wrong_role_gets_one_line(options, said):
    with pytest.raises(LedgerFedError, match=said):
        lf.simulate_risk(TRIAL, **{**ROLES, **options})


def test_the_columns_of_the_outcomes_go_together_with_other_modalities():
    table = TRIAL.assign(unique_id=np.arange(len(TRIAL)))
    found = lf.simulate_risk(table, {"exam": table[["unique_id", "DROWSY"]]}, **ROLES, predictors=["AGE"])
    assert {(one.modality, one.feature) for one in found.basis.columns} == {
        ("attributes", "AGE"),
        ("exam", "DROWSY=Y"),
    }


@pytest.mark.slow
def test_with_a_time_of_prediction_each_visit_has_its_own_attributes():
    visits = PLAIN.assign(id=np.arange(len(PLAIN)) // 2, day=np.arange(len(PLAIN)) % 2)
    found = lf.simulate_risk(visits, **ROLES, time_col="day")
    np.testing.assert_array_equal(found.features(visits)["attributes/AGE"], visits["AGE"])
    assert not [column for column in found.basis.columns if column.feature == "day"]


@pytest.mark.slow
def test_sites_with_too_few_events_are_refused_with_the_flag_that_lets_the_command_run(tmp_path):
    events = PLAIN.groupby("SITE")["DIED"].cumsum()
    table = PLAIN[(PLAIN["DIED"] == 0) | (events <= PLAIN["SITE"].map({"A": 99, "B": 99, "C": 2, "D": 0}))]
    table = table.assign(DIED=table["DIED"].map({0: "0_no", 1: "1_yes"}), id=1001.0 + table.index)
    table.to_csv(tmp_path / "trial.csv", index=False)
    line = (
        "simulate",
        str(tmp_path / "trial.csv"),
        "--task",
        "risk",
        "--target",
        "DIED",
        "--member-col",
        "SITE",
        "--privacy",
        "open",
    )
    (refusal,) = called(*line).err.splitlines()
    assert "too few are at 'C', 'D'. Use --privacy secure-sum" in refusal
    assert "--min-events 2 " in refusal
    risks = called(
        *line, "--min-events", "2", "--predictors", "AGE,DROWSY", "-o", str(tmp_path / "risks.csv")
    )
    assert risks.code == 0, risks.err
    assert sorted(pd.read_csv(tmp_path / "risks.csv")["id"]) == list(table["id"])


def test_init_pins_the_chosen_columns_and_names_the_file_once(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    TRIAL.query("SITE == 'A'").to_csv("north.csv", index=False)
    line = "init north.csv --task risk --target DIED --time TD --horizon 180 --publish-units --ignore"
    assert "lacks the modality" not in called(*line.split(), ",".join(FOLLOW_UP)).out
    founder = read_founder(Path("federation.toml"))
    assert (founder.places, founder.modalities["attributes"].chosen["variables"]) == ({}, BASELINE)
    assert "attributes: AGE" in called("config", "show").out
    assert "belongs to --task risk" in called("init", "north.csv", "--predictors", "AGE", "--file", "x").err


def test_patients_without_a_date_of_death_are_no_header(tmp_path):
    dates = ["NA"] * 3 + [f"2020-01-{day:02}" for day in range(1, 10)]
    rows = [f'"{number + 1}",{number % 2},{50 + number},{date}' for number, date in enumerate(dates)]
    (tmp_path / "r.csv").write_text("\n".join(['"","y","age","died_on"', *rows, ""]))
    frame = open_patients("outcomes", tmp_path / "r.csv", Roles("y")).source.frame
    assert [*frame["age"]] == [*range(50, 62)]
