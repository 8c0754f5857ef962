"""Generated sites that differ in units, names, codes and the lists that they keep, simulated and on nodes."""

import tomllib

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.modality_tables import modality_text
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.cohort_files import CohortFiles, own_cohort
from ledgerfed.tasks.risk.model.data import RiskData
from ledgerfed.tasks.risk.model.founding import propose_basis, survey
from ledgerfed.tasks.risk.model.options import RiskOptions
from ledgerfed.tasks.risk.model.predict import Predictor

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RNG = np.random.default_rng(5)
IDS, SITE = np.arange(320), np.repeat([*"ABCD"], [110, 70, 70, 70])
LABS = pd.DataFrame(
    {"unique_id": IDS, "age": RNG.normal(65, 11, 320).round(), "hb": RNG.normal(13, 1.5, 320)}
)
ILL = RNG.random(320) < 0.35
Y = RNG.random(320) < 1 / (1 + np.exp(1.2 + 0.5 * (LABS["hb"] - 13) - 2 * ILL))
OUTCOMES = pd.DataFrame({"unique_id": IDS, "y": Y.astype(int), "member": SITE})
CODES = pd.DataFrame({"unique_id": IDS[ILL & (SITE != "D")], "diagnosis": "I10"})


def at(site, column, values):
    return LABS.assign(**{column: LABS[column].mask(site == SITE, values)})


def simulated(labs, **options):
    return lf.simulate_risk(OUTCOMES, {"labs": labs}, ridge=0, **options)


@pytest.fixture(scope="module")
def usual():
    return simulated(LABS)


@pytest.fixture(scope="module")
def basis():
    found = propose_basis(RiskData(OUTCOMES, {"labs": LABS}), RiskOptions())[0]
    return RiskBasis.from_document(found.document())


def on_a_node(folder, basis, labs, settings=None):
    OUTCOMES.to_csv(folder / "outcomes.csv", index=False)
    labs.to_csv(folder / "labs.csv", index=False)
    if settings is not None:
        (folder / "outcomes.columns.toml").write_text(settings)
    return own_cohort(Source(str(folder / "outcomes.csv")), {"labs": str(folder / "labs.csv")}, basis, Work())


@pytest.mark.slow
def test_another_unit_and_another_name_are_named_and_the_remedy_gives_the_usual_model(usual):
    labs = at("C", "hb", LABS["hb"] / 1.611)
    labs = labs.assign(Alter=labs["age"].where(SITE == "D"), age=labs["age"].mask(SITE == "D"))
    notes = "\n".join(simulated(labs).notes)
    assert "of 'C': 'hb' has a median of" in notes
    assert "'Alter' is only at 'D'" in notes
    assert 'write Alter = {name = "age"}' in notes
    own = {"C": {"labs": {"hb": {"factor": 1.611}}}, "D": {"labs": {"Alter": "age"}}}
    mended = simulated(labs, columns={"members": own})
    assert mended.model_hash == usual.model_hash
    assert any("for 'C': multiplied by 1.611" in note for note in mended.notes)
    new = OUTCOMES.assign(unique_id=IDS + 1000), {"labs": labs.assign(unique_id=IDS + 1000)}
    np.testing.assert_allclose(mended.predict(*new)["risk"], usual.predict(OUTCOMES)["risk"])


@pytest.mark.parametrize(("column", "shift"), [("age", -20), ("age", 15), ("hb", -2.5), ("hb", 0)])
def test_a_site_with_other_patients_is_not_doubted(tmp_path, basis, column, shift):
    found = on_a_node(tmp_path, basis, LABS.assign(**{column: LABS[column] + shift}))
    assert found.notes == ()


@pytest.mark.parametrize("factor", [1 / 1.611, 1.611, 1.35])
def test_a_node_names_a_small_factor_and_keeps_the_values(tmp_path, basis, factor):
    found = on_a_node(tmp_path, basis, LABS.assign(hb=LABS["hb"] * factor))
    assert ["'hb' has a median" in note for note in found.notes] == [True]
    assert not found.left_out


@pytest.mark.parametrize("is_long", [False, True])
def test_a_nodes_own_settings_rename_convert_and_leave_out(tmp_path, basis, is_long):
    right = LABS.assign(hb=LABS["hb"].mask(IDS == 3))
    own = pd.DataFrame({"unique_id": IDS, "age": LABS["age"], "Hgb": ((right["hb"] - 2) / 4).fillna(88)})
    own = own.melt("unique_id") if is_long else own
    assert any('Hgb = {name = "hb"}' in note for note in on_a_node(tmp_path, basis, own).notes)
    expected = on_a_node(tmp_path, basis, right).design.X
    settings = '[labs]\nhgb = {name = "hb", factor = 4, offset = 2, missing = [88]}'
    found = on_a_node(tmp_path, basis, own, settings)
    np.testing.assert_allclose(found.design.X, expected, atol=1e-9)
    assert "88 left out as missing; multiplied by 4; 2 added; read as 'hb'" in found.notes[0]


def test_settings_choose_the_events_of_an_export_and_name_its_ids(tmp_path, basis):
    expected = on_a_node(tmp_path, basis, LABS).design.X
    export = pd.concat([LABS.assign(hb=5, redcap_event_name="late"), LABS.assign(redcap_event_name="entry")])
    settings = '[labs]\npatient = "unique_id"\nredcap_event_name = {keep = "entry"}'
    found = on_a_node(tmp_path, basis, export.rename(columns={"unique_id": "patient"}), settings)
    np.testing.assert_allclose(found.design.X, expected)


def test_a_running_node_takes_up_new_settings(tmp_path, basis):
    on_a_node(tmp_path, basis, LABS.assign(hb=LABS["hb"] * 10))
    clock, places = iter(range(0, 1000, 10)), {"labs": str(tmp_path / "labs.csv")}
    files = CohortFiles(Source(str(tmp_path / "outcomes.csv")), places, basis, Work(), lambda: next(clock))
    assert files().left_out
    (tmp_path / "outcomes.columns.toml").write_text("labs.hb.factor = 0.1")
    files()
    assert not files().left_out


@pytest.mark.parametrize(
    ("settings", "said"),
    [
        ("[labs", "cannot be read as TOML"),
        ("[lab]\nhb = 'x'", "has settings for 'lab'"),
        ("hb = 'x'", "has settings by column"),
        ("labs.hb.times = 2", "takes name, factor"),
        ("labs.hb.factor = '1,6'", "are numbers"),
        ("labs.hb = 'age'", "another name"),
        ("labs.age.factor = 2", r"add missing = \[999\]"),
        ("labs.age.keep = 5", "no row has a value"),
    ],
)
def test_wrong_settings_get_one_line(tmp_path, basis, settings, said):
    with pytest.raises(InvalidValueError, match=said):
        on_a_node(tmp_path, basis, LABS.assign(age=LABS["age"].mask(IDS < 9, 999)), settings)


@pytest.mark.parametrize(("column", "code"), [("age", 999), ("age", -9), ("hb", -9), ("hb", 99.9)])
def test_a_code_that_the_founder_lacked_is_left_out(tmp_path, basis, column, code):
    expected = on_a_node(tmp_path, basis, at("B", column, np.nan)).design.X
    found = on_a_node(tmp_path, basis, at("B", column, code))
    np.testing.assert_array_equal(found.design.X, expected)
    assert f"{code} is a usual code for a missing value" in found.notes[0]
    assert "left out in 70 rows" in found.notes[0]


def test_a_single_case_is_read_alike_and_the_founders_file_has_no_bounds(usual):
    case = LABS[:1].assign(age=999)
    assert usual.features(None, {"labs": case})["labs/age"].isna().all()
    assert (
        "codes_outside"
        not in tomllib.loads(modality_text(usual.basis.encodings[0], "x"))["modalities"]["labs"]
    )
    free = propose_basis(
        RiskData(OUTCOMES, {"labs": LABS}), RiskOptions(encoders={"labs": {"missing": {"age": []}}})
    )
    assert [*free[0].encodings[0].settings["codes_outside"]] == ["hb"]


@pytest.mark.slow
def test_a_list_is_absent_for_a_patient_without_rows_and_missing_for_a_member_without(tmp_path):
    fed = lf.simulate_risk(OUTCOMES, {"labs": LABS, "dx": CODES}, ridge=0)
    expected = np.where(SITE == "D", np.nan, ILL)
    np.testing.assert_array_equal(fed.features(OUTCOMES)["dx/I10"], expected)
    np.testing.assert_array_equal(fed.features()["dx/I10"], expected)
    assert any("lack 'dx'" in note and note.endswith("D") for note in fed.notes)
    healthy = OUTCOMES[~ILL][:1]
    risk = fed.predict(OUTCOMES)["risk"][healthy.index[0]]
    CODES[:0].to_csv(tmp_path / "none.csv", index=False)
    node: Predictor = fed.trained.predictor("A")
    for codes in (CODES, CODES[:0], tmp_path / "none.csv"):
        assert fed.predict(healthy, {"labs": LABS, "dx": codes})["risk"].item() == pytest.approx(risk)
        assert node.predict(healthy, {"labs": LABS, "dx": codes}).frame["risk"].item() == pytest.approx(risk)
    assert node.predict(healthy, {"labs": LABS}).frame["risk"].item() > risk


@pytest.mark.parametrize("alone", [False, True])
@pytest.mark.parametrize("timed", [False, True])
def test_a_machine_is_at_risk_before_its_first_alarm_and_without_any(alone, timed):
    alarms = pd.DataFrame({"unique_id": IDS[ILL], "alarm": "A17"} | ({"ds": 40} if timed else {}))
    data = RiskData(OUTCOMES.assign(ds=90), {"alarms": alarms} | ({} if alone else {"labs": LABS}))
    cases = survey(data, RiskOptions(horizon=30), Work()).outcomes.cases
    assert {*cases.units[cases.times == 0]} == {*map(str, IDS)}


def test_a_patient_is_not_at_risk_from_birth():
    entry = pd.Timestamp("2024-01-01")
    born = pd.DataFrame({"subject_id": IDS, "time": pd.Timestamp("1960-01-01"), "code": "MEDS_BIRTH"})
    meds = pd.concat([born, born.assign(time=entry, code="hb", numeric_value=LABS["hb"])])
    data = RiskData(OUTCOMES.assign(ds=entry + pd.Timedelta("50D")), {"meds": meds})
    assert (
        survey(data, RiskOptions(horizon="30 days"), Work()).outcomes.cases.times.min() == entry.timestamp()
    )
