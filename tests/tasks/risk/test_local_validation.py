"""`ledgerfed validate` measures the risks that the exported model gives."""

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.risk.operating_plants import plants
from support.risk.risk_sites import sites, trained
from support.risk.trial_tables import BASELINE, trial

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.tasks.risk.model.cases.cohort import encode_cases, read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.predictions.export import export_model
from ledgerfed.tasks.risk.model.predictions.predict import Predictor
from ledgerfed.tasks.risk.scoring.exported import read_exported
from ledgerfed.tasks.risk.scoring.further_columns import further_columns
from ledgerfed.tasks.statistics.model_rows import rows_of_cases
from ledgerfed.tasks.statistics.pulls import with_own_checks
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
NEW = trial(400, "E", seed=1)


def export(fed, folder):
    rounds = fed.trained.rounds
    (path := folder / "model.json").write_text(
        json.dumps(export_model(fed.basis, rounds.model, rounds.fit, 3))
    )
    return path


@pytest.fixture(scope="module")
def fed():
    return lf.simulate_risk(trial(), member_col="SITE", outcome="DIED", predictors=BASELINE, privacy="open")


def test_the_figures_are_those_of_the_global_risks(fed, tmp_path):
    NEW.to_csv(table := tmp_path / "new.csv", index=False)
    model, risk = export(fed, tmp_path), fed.predict(NEW[BASELINE])["risk"]
    result = lf.validate_model(model, table, by="SEX", against="AGE", subset="AGE >= 60")
    everybody, women, _ = result.table.to_dict("records")
    old = NEW.assign(risk=risk).query("AGE >= 60")
    assert everybody["brier"] == pytest.approx(((old.DIED - old.risk) ** 2).mean(), abs=1e-6)
    assert everybody["auroc"] == pytest.approx(auroc(old.DIED.to_numpy(), old.risk.to_numpy()), abs=0.005)
    assert women["expected"] == pytest.approx(old.risk[old.SEX == "F"].mean(), abs=1e-6)
    ended = called("validate", str(model), str(table), "--json", "--csv", str(tmp_path / "tables"))
    assert pd.read_csv(json.loads(ended.out)["files"][0])["expected"][0] == pytest.approx(risk.mean())


def test_predictors_that_are_not_read_are_named(fed, tmp_path):
    table = NEW.drop(columns="SEX").assign(DROWSY=["sleepy"] * 7 + [*NEW.DROWSY[7:]])
    result = lf.validate_model(export(fed, tmp_path), table)
    assert "no case has a usable value of SEX" in " ".join(result.notes)
    assert "DROWSY in 7" in " ".join(result.notes)
    assert "lack a predictor" in " ".join(result.release().notes)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"format": "other"}, "does not have the format"),
        ({"version": 99}, "upgrade ledgerfed"),
        ({"intercepts": [None]}, "is damaged"),
        ({"precision": [[1]]}, "is damaged"),
        ({"columns": [{}]}, "lacks the key"),
    ],
)
def test_a_damaged_model_is_refused(fed, tmp_path, change, message):
    path = export(fed, tmp_path)
    path.write_text(json.dumps(json.loads(path.read_text()) | change))
    with pytest.raises(lf.LedgerFedError, match=message):
        lf.validate_model(path, NEW)


@pytest.mark.slow
def test_a_survival_table_counts_each_patient_at_entry(tmp_path):
    settings = {"outcome": "DIED", "predictors": BASELINE, "time_col": "TD", "horizon": 90}
    fed = lf.simulate_risk(trial(), member_col="SITE", privacy="open", **settings)
    result = lf.validate_model(export(fed, tmp_path), NEW, time="TD", by="SEX")
    assert result.nobs == len(NEW)
    assert result.table["observed"][0] == pytest.approx((NEW.TD <= 90).mean())
    assert result.table["expected"][0] == pytest.approx(fed.predict(NEW[BASELINE])["risk"].mean())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "version"), [("first", 1), ("log", 2), ("clusters", 3), ("category", 3), ("rules", 4)]
)
def test_every_version_gives_the_risks_of_the_certified_model(tmp_path, kind, version):
    if version == 3:
        outcomes, modalities = plants(kind, cases=600)
        fed = lf.simulate_risk(outcomes, modalities, privacy="open")
    else:
        outcomes, modalities = sites(members=4, each=300)
        if kind == "log":
            outcomes["ds"] = np.where(outcomes["y"] == 1, 1 + outcomes.index % 40, 45)
            modalities["labs"]["ds"] = 0
        options = {"first": {}, "log": {"horizon": 30, "every": 15}, "rules": {"interactions": True}}
        fed = trained(outcomes, modalities, **options[kind])
        modalities["patients"] = modalities["patients"][20:]
    path = export(fed, tmp_path)
    if kind == "first":
        kept = {
            key: value
            for key, value in json.loads(path.read_text()).items()
            if key not in ("knots", "baseline")
        }
        path.write_text(json.dumps(kept | {"version": 1}))
    assert json.loads(path.read_text())["version"] == version
    data, model = RiskData(outcomes, modalities), read_exported(path, fed.basis.every or None)
    cohort, rounds = read_cohort(data, fed.basis), fed.trained.rounds
    expected = Predictor.of(fed.basis, rounds.model, rounds.fit).risk(cohort.design, cohort.cases.since_entry)
    np.testing.assert_allclose(model.score(encode_cases(data, model.basis), ()).risk, expected, rtol=1e-9)


def test_a_further_column_is_that_of_the_case_and_of_no_other_visit(fed):
    visits = NEW.head(4).assign(unique_id=["a", "b", "a", "a"], ds=[5, 1, 1, 9], SCORE=[2, 7, 1, None])
    read = encode_cases(RiskData(visits, {}), fed.basis)
    np.testing.assert_equal(
        further_columns(read, ["score"], is_log=False)[0]["score"].tolist(), [2, 7, 1, np.nan]
    )


@pytest.fixture(scope="module")
def model_with_flag(tmp_path_factory):
    rows = trial().assign(DROWSY=lambda rows: (rows.DROWSY == "Y").astype(int))
    fed = lf.simulate_risk(rows, member_col="SITE", outcome="DIED", predictors=BASELINE, privacy="open")
    return export(fed, tmp_path_factory.mktemp("flag"))


@pytest.mark.parametrize(
    ("change", "first"),
    [
        ({"AGE": NEW.AGE * 0.4}, "unit or coding is suspected of AGE"),
        ({"DROWSY": 1 + (NEW.index < 20)}, "unit or coding is suspected of DROWSY"),
        ({"AGE": NEW.AGE[::3]}, "20 % of the rows have no usable value of AGE"),
        ({"SEX": NEW.SEX.replace("M", "boy")}, "20 % of the rows have no usable value of SEX"),
        ({"AGE": NEW.AGE[60:], "SEX": NEW.SEX[:-60]}, "Measured on"),
        ({"DROWSY": np.where(NEW.index < 9, 9, NEW.DROWSY == "Y")}, "Measured on"),
    ],
)
def test_a_predictor_in_doubt_stands_first_and_ordinary_gaps_do_not(model_with_flag, change, first):
    rows = NEW.assign(DROWSY=(NEW.DROWSY == "Y").astype(int)).assign(**change)
    result = lf.validate_model(model_with_flag, rows)
    for sentences in (result.headline, result.release().headline):
        assert first in sentences[0]
        assert ("not judged" in " ".join(sentences)) == (first != "Measured on")


def test_a_column_that_was_not_chosen_is_not_just_called_empty(fed, tmp_path):
    assert "was not chosen as a predictor" in " ".join(lf.validate_model(export(fed, tmp_path), NEW).notes)


def test_a_site_tells_the_kind_of_its_doubt_and_keeps_the_predictors_name(fed, tmp_path):
    model = read_exported(path := export(fed, tmp_path))
    table = NEW.assign(AGE=NEW.AGE * 0.4)
    shared = replace(lf.validate_model(path, table)._shown, doubts=())
    cases = model.score(encode_cases(RiskData(table, {}), model.basis), ())
    site = SiteAnswers(shared.plan, rows_of_cases(cases, shared.plan, model.basis), b"")
    own = with_own_checks(shared, {"east": site}, are_all=False)
    assert "suspected of AGE at east" in headline(own)[0]
    assert "another unit or coding" in headline(release_analysis(own))[0]
    assert headline(release_analysis(own)) == headline(release_analysis(shared))
