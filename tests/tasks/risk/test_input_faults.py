"""Input that would make a risk wrong is read rightly, refused, or gets no risk. All data are generated."""

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.cases.later_columns import find_later_columns
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.cases.own_settings import OwnSettings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.predictions.export import export_model
from ledgerfed.tasks.risk.scoring.exported import read_exported
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.risk.task import RiskPrediction

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RNG, N = np.random.default_rng(0), 300
LIFE, END = RNG.exponential(900, N), RNG.uniform(300, 1500, N)
Y, FOLLOWED = 1 * (LIFE < END), np.minimum(LIFE, END).round() + 1
TRIAL = pd.DataFrame({"age": RNG.integers(40, 90, N), "male": RNG.integers(0, 2, N), "y": Y})
TRIAL["hb"] = RNG.normal(13, 1.2, N).round(1)
DAY = pd.Timestamp("2025-01-01") + pd.to_timedelta(RNG.integers(2, 300, N), "D")
CASES = pd.DataFrame({"unique_id": [f"p{k}" for k in range(N)], "ds": DAY + pd.Timedelta("8h"), "y": Y})
BEFORE = CASES[["unique_id"]].assign(ds=DAY - pd.Timedelta("1D"), lactate=RNG.normal(5, 1, N).round(2))
SAME_DAY = CASES[["unique_id"]].assign(ds=DAY, lactate=(RNG.normal(5, 1, N) + 2 * Y).round(2))
LABS = pd.concat([BEFORE, SAME_DAY])
MEMBER = np.arange(N) % 3


def founded(table, modalities=None, columns=None, encoders=None, time_col="ds", **named):
    data = RiskData(table, modalities or {}, time_col=time_col)
    options = RiskOptions(encoders=encoders or attributes_settings(modalities, **named))
    return propose_basis(OwnSettings.of(data, columns).applied(data), options)[0]


def last_lactate(basis, cases=CASES, labs=LABS):
    position = [column.feature for column in basis.columns].index("lactate.last")
    return read_cohort(RiskData(cases, {"labs": labs}), basis).design.recorded[:, position]


def approve(basis, table, folder, rules=13):
    table.to_csv(folder / "own.csv", index=False)
    site = Site(home=folder, source=Source(str(folder / "own.csv")), tell=CallbackReporter(lambda _: None))
    RiskPrediction().check(site, RiskDecisions(name="s", target="y", members=3, basis=basis, rules=rules))


@pytest.fixture(scope="module")
def fed():
    patients = TRIAL[["age", "hb"]].assign(unique_id=CASES.unique_id)
    tables = {"labs": LABS, "patients": patients}
    return lf.simulate_risk(CASES.assign(member=MEMBER), tables, privacy="open"), tables


def test_a_reading_with_only_a_date_is_known_from_the_next_day(fed):
    assert last_lactate(founded(CASES, {"labs": LABS})) == pytest.approx(BEFORE.lactate)
    assert auroc(Y.astype(float), fed[0].predict(CASES).risk.to_numpy()) < 0.65


def test_readings_with_hours_and_cases_without_keep_their_day():
    basis = founded(CASES, {"labs": LABS})
    assert last_lactate(basis, CASES.assign(ds=DAY)) == pytest.approx(SAME_DAY.lactate)
    # Only the first hundred have a clock, which also strikes midnight.
    timed = BEFORE.assign(ds=BEFORE.ds.mask(BEFORE.index < 100, BEFORE.ds + pd.Timedelta("20h")))
    expected = [*SAME_DAY.lactate[:100], *BEFORE.lactate[100:]]
    assert last_lactate(basis, labs=pd.concat([timed, SAME_DAY])) == pytest.approx(expected)


def test_a_stored_basis_keeps_midnight():
    document = founded(CASES, {"labs": LABS}).document()
    del document["encodings"][0]["dates_next_day"]
    stored = RiskBasis.from_document(document)
    assert stored.document() == document
    assert last_lactate(stored) == pytest.approx(SAME_DAY.lactate)


def test_an_export_scores_as_its_model_was_trained(fed, tmp_path):
    basis, rounds = fed[0].basis, fed[0].trained.rounds
    earlier = replace(basis, encodings=tuple(replace(one, dates_next_day=False) for one in basis.encodings))
    for trained, version, known in ((basis, 5, BEFORE), (earlier, 2, SAME_DAY)):
        document = export_model(trained, rounds.model, rounds.fit, 1)
        (tmp_path / "model.json").write_text(json.dumps(document))
        assert document["version"] == version
        assert last_lactate(read_exported(tmp_path / "model.json").basis) == pytest.approx(known.lactate)


def test_hours_in_a_column_of_their_own_are_refused_beside_dated_readings():
    with pytest.raises(InvalidValueError, match="its hours apart, in 'hour'"):
        founded(CASES.assign(ds=DAY, hour="08:00"), {"labs": LABS})


def test_a_follow_up_time_is_refused_with_its_three_remedies():
    with pytest.raises(
        InvalidValueError, match=r"'time' seems to be the follow-up.*--time.*--ignore.*--pred"
    ):
        lf.simulate_risk(TRIAL.assign(time=FOLLOWED, member=MEMBER))
    with pytest.raises(InvalidValueError, match="'time' seems to be the time to the event"):
        founded(TRIAL.assign(time=FOLLOWED), time_col="time")
    assert (
        "time" not in founded(TRIAL.assign(time=FOLLOWED), ignore="time").encodings[0].settings["variables"]
    )


def test_the_longer_follow_up_of_survivors_is_refused_too():
    with pytest.raises(InvalidValueError, match="'time' seems to be the follow-up"):
        founded(TRIAL.assign(time=FOLLOWED, y=1 - Y))


def test_a_surveys_weights_may_differ_between_sites_as_pounds_do_from_kilograms(tmp_path):
    table = TRIAL.assign(weight=np.random.default_rng(2).normal(70, 12, N).round(1))
    with pytest.raises(InvalidValueError, match="in pounds for kg"):
        approve(founded(table), table.assign(weight=1.9 * table.weight), tmp_path)
    table = table.assign(weight=100 * table.weight)
    approve(founded(table), table.assign(weight=1.9 * table.weight), tmp_path)


def test_a_named_predictor_is_remembered_for_the_partners(tmp_path):
    table = TRIAL.assign(time=FOLLOWED)
    basis = founded(table, predictors="age,time")
    settings = basis.encodings[0].settings
    assert settings["known_before"] == ["time"]
    approve(basis, table, tmp_path)
    pinned = {key: value for key, value in settings.items() if key != "codes_outside"}
    assert founded(table, encoders={"attributes": {"encoder": "columns", **pinned}}) == basis


def test_an_osmolarity_a_loans_term_and_an_easy_outcome_are_ordinary():
    rng = np.random.default_rng(1)
    table = TRIAL.assign(osmo=rng.normal(600, 90, N) - 60 * Y, Time=6 * rng.integers(1, 11, N))
    sizes = {f"size{k}": rng.normal(size=N) + 3 * Y for k in range(4)}
    assert {"osmo", "Time", *sizes} <= {*founded(table.assign(**sizes)).encodings[0].settings["variables"]}
    assert "osmo" not in find_later_columns(table, "y").times


def test_a_reading_that_gives_the_outcome_away_is_refused_unless_it_is_known_before():
    labs = {"labs": BEFORE.assign(stay=30 - 20 * Y + np.arange(N) % 7)}
    with pytest.raises(InvalidValueError, match=r'alone gives the outcome away.* known_before = \["stay"\]'):
        founded(CASES, labs)
    basis = founded(CASES, labs, encoders={"labs": {"known_before": ["stay"]}})
    assert "stay.last" in [column.feature for column in basis.columns]


@pytest.mark.parametrize(
    ("own", "words"),
    [
        ({"time": FOLLOWED}, "follow-up time.* takes a new proposal"),
        ({"male": TRIAL.male + 1}, "'male' has other codes than the federation's 0 and 1"),
        ({"hb": TRIAL.hb / 1.611}, r"'hb' has a median of 8.* hb = \{factor = 1.611\}"),
        ({"hb": TRIAL.hb.mask(TRIAL.index < 9, 999)}, r"hb = \{missing = \[999\]\}"),
    ],
    ids=["follow-up", "flag", "unit", "code"],
)
def test_a_site_refuses_to_sign_for_a_fault_that_a_running_node_only_reports(own, words, tmp_path):
    table = TRIAL.assign(time=np.random.default_rng(1).permutation(FOLLOWED))
    basis = founded(table)
    (encoding,) = basis.encodings  # without bounds, as where a code lies within them
    settings = {key: value for key, value in encoding.settings.items() if key != "codes_outside"}
    basis = replace(basis, encodings=(replace(encoding, settings=settings),))
    with pytest.raises(InvalidValueError, match=words):
        approve(basis, table.assign(**own), tmp_path)
    approve(basis, table.assign(**own), tmp_path, rules=12)
    assert len(read_cohort(RiskData(table.assign(**own), {}), basis)) == N


def test_unnamed_measurements_in_one_column_are_refused_until_confirmed():
    labs = {"labs": pd.concat([BEFORE.assign(eye="left"), BEFORE.assign(eye="right", lactate=6.5)])}
    with pytest.raises(InvalidValueError, match="rows of one unit and time differ in 'eye'"):
        founded(CASES, labs)
    assert founded(CASES, labs, columns={"labs": {"eye": {"unit_confirmed": True}}}).columns


def test_a_case_without_data_gets_no_risk_and_the_others_theirs(fed):
    asked = pd.concat([CASES[:2], CASES[:1].assign(unique_id="nobody")])
    found = fed[0].predict(asked)
    assert found.risk[:2].tolist() == pytest.approx(fed[0].predict(CASES[:2]).risk.tolist())
    assert found.filter(regex="^(risk|baseline|contribution)").iloc[2].isna().all()
    assert found.doubts[2].startswith("no risk: it has no data by its time")


def test_ids_that_are_spelled_otherwise_give_no_risk(fed):
    federation, tables = fed
    labs = LABS[LABS.unique_id == "p7"].assign(unique_id="P-007")
    found = federation.predict(CASES[6:8], tables | {"labs": labs})
    assert found.risk.isna().tolist() == [False, True]
    assert "'labs' spells its id otherwise" in found.doubts[1]


def test_values_in_another_unit_give_no_risk(fed):
    federation, tables = fed
    patients = tables["patients"].assign(age=(12 * TRIAL.age).mask(TRIAL.index == 0))
    found = federation.predict(CASES[:20], tables | {"patients": patients})
    assert found.risk.notna().tolist() == [True] + [False] * 19
    assert "'age' seems to have another unit; convert it if it is in months" in found.doubts[1]


@pytest.mark.parametrize("outcome", ["srvstat", "srv.s", "srv_status"])
def test_a_time_is_known_by_the_heading_of_its_status(outcome):
    table = TRIAL.assign(srv=FOLLOWED).rename(columns={"y": outcome})
    assert find_later_columns(table, outcome).times == ("srv",)
    assert find_later_columns(table.assign(srv=TRIAL.age), outcome).times == ()


def survival_model(table):
    return lf.simulate_risk(table, time_col="time", horizon=365, n_members=3, privacy="open")


def test_an_age_at_entry_is_not_taken_for_the_origin_of_durations():
    table = TRIAL.drop(columns="age").assign(time=FOLLOWED, entry=12 * TRIAL.age)
    with pytest.raises(InvalidValueError, match=r"'time' is before it; .* rename 'entry'"):
        survival_model(table)
    assert survival_model(table.rename(columns={"entry": "age"})).cases().cases.sum() == N


def test_delayed_entry_under_another_heading_is_refused_with_a_remedy_that_works():
    table = TRIAL.assign(time=FOLLOWED + 10 * TRIAL.age, entry_time=10 * TRIAL.age)
    with pytest.raises(InvalidValueError, match=r"by 'entry_time', .* call that column 'entry'"):
        survival_model(table)
    fed = survival_model(table.rename(columns={"entry_time": "entry"}))
    assert fed.cases().events.sum() == (Y * (FOLLOWED <= 365)).sum()


def test_members_at_another_operating_point_get_risks_though_a_power_of_ten_fits():
    rng, is_large = np.random.default_rng(0), np.arange(N) % 3 > 0
    level = np.where(is_large, 10, 1)
    table = pd.DataFrame({"shake": level * rng.normal(20 + Y, 3), "y": Y, "member": np.arange(N) % 3})
    table = table.assign(flow=rng.normal(50, 2, N) + 30 * is_large, heat=rng.normal(60, 2, N) + 25 * is_large)
    units = {"attributes": {"shake": (20, 4), "flow": (50, 2), "heat": (60, 2)}}
    fed = lf.simulate_risk(table, privacy="open", units=units)
    cases = table[is_large].drop(columns=["y", "member"])
    assert fed.predict(cases).risk.notna().all()
    assert fed.predict(cases.assign(flow=cases.flow - 30, heat=cases.heat - 25)).risk.isna().all()
