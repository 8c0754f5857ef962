"""Exports of REDCap and Stata, with ids and missing codes under any name, for a founder and for members."""

import numpy as np
import pandas as pd
import pyreadstat
import pytest
from support.statistics.visit_tables import AGE, GROUP, WEIGHT, N, export, with_labels

import ledgerfed as lf
from ledgerfed.data.modalities.cases.outcomes import read_cases, read_outcomes
from ledgerfed.data.modalities.encode import encode
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

FLAT = pd.DataFrame({"age": AGE, "smoker": np.arange(N) % 2, "died": np.arange(N) % 3 // 2})


def founded(table, **columns):
    """Return the basis that a table gives, and the cohort that a node then reads from it."""
    data = RiskData(table, {})
    basis, _ = propose_basis(data, RiskOptions("died", encoders=attributes_settings(None, **columns)))
    return basis, read_cohort(data, basis)


def variables(basis):
    return basis.encodings[0].settings["variables"]


def features(rows, **settings):
    table = read_modality("t", rows)
    cases = read_cases(pd.DataFrame({"unique_id": pd.unique(table.units)}))[0]
    return encode(Encoding("t", "static", settings), table, cases).values


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "table",
    [
        export(),
        with_labels(export()),
        export().assign(mrn=lambda rows: (rows["study_number"] + 5).where(rows["age"].notna())),
    ],
)
def test_the_first_field_of_an_export_is_the_id(table):
    basis, cohort = founded(table)
    usual = founded(export("record_id"))[1]
    assert [*variables(basis)] == ["age", "weight"]
    assert [*cohort.cases.units] == [*usual.cases.units]
    np.testing.assert_array_equal(cohort.design.X, usual.design.X)


def test_an_export_is_a_modality_and_a_table_of_outcomes_under_any_id():
    np.testing.assert_array_equal(features(export(), variables=["age", "weight"]).T, [AGE, WEIGHT])
    assert read_outcomes(export(), outcome="died").cases.units[1] == "1008"


def test_a_federation_that_pinned_the_first_field_as_a_predictor_keeps_it():
    basis, cohort = founded(export(), predictors=["study_number", "weight"])
    assert [*variables(basis)] == ["study_number", "weight"]
    assert cohort.cases.units[0].startswith("row-")


def test_a_flat_export_keeps_its_rows_as_patients_and_its_ids_are_no_predictor():
    basis, cohort = founded(pd.concat([pd.DataFrame({"nr": np.arange(N) ** 2, "a___1": 1}), FLAT], axis=1))
    assert "nr" not in variables(basis)
    assert cohort.cases.units[0].startswith("row-")
    assert "age" in variables(founded(FLAT.assign(a___1=1))[0])


def test_a_long_table_is_joined_where_its_rows_agree():
    rows = pd.DataFrame({"unique_id": [1, 1, 2, 2], "age": [50, None, "UNK", 60]})
    assert features(rows, variables=["age"]).ravel().tolist() == [50, 60]
    with pytest.raises(InvalidValueError, match="'1' has rows with the 'age' '50' and '51'"):
        features(rows.fillna(51), variables=["age"])


def test_rare_words_are_missing_and_drop_no_column():
    table = FLAT.astype(object)
    table.loc[0, "age"], table.loc[1, "smoker"], table.loc[2, "smoker"] = "not asked", "NASK", "UNK"
    table.loc[39, "died"] = "lost"
    basis, cohort = founded(table)
    assert ([*variables(basis)], [*basis.encodings[0].settings["flags"]]) == (["age", "smoker"], ["smoker"])
    notes = "\n".join(cohort.notes)
    assert "'NASK', 'UNK' stands for a missing value in 2 rows" in notes
    assert "'lost' as unknown" in notes


def test_a_single_case_may_have_a_code_and_a_pinned_level_stays_one():
    case = pd.DataFrame({"unique_id": [1], "x": "UNK"})
    assert np.isnan(features(case, variables=["x"])).all()
    assert features(case, variables=["x"], levels={"x": ["0", "UNK"]}).tolist() == [[1]]
    for cell in ("male", "Y", "1O5"):
        with pytest.raises(InvalidValueError, match=f"is '{cell}'"):
            features(case.assign(x=cell), variables=["x"])


def test_a_number_at_a_later_event_goes_before_a_code():
    table = export().astype({"weight": object})
    table.loc[0, "weight"] = "UNK"
    np.testing.assert_array_equal(features(table, variables=["weight"])[:2, 0], [WEIGHT[0] + 1, WEIGHT[1]])


def test_a_labelled_code_is_missing_unless_the_column_is_a_category(tmp_path):
    table = FLAT.assign(weight=np.where(np.arange(N) < 4, 888, WEIGHT), ward=np.resize([1, 2, 3, 99], N))
    labels = {"weight": {888: "Not asked"}, "ward": {99: "Other"}}
    pyreadstat.write_dta(table, str(tmp_path / "t.dta"), variable_value_labels=labels)
    basis, cohort = founded(tmp_path / "t.dta", categories=["ward"])
    assert "99" in basis.encodings[0].settings["levels"]["ward"]
    missing = [note for note in cohort.notes if "missing by its label" in note]
    assert len(missing) == 1
    assert missing[0].endswith("'weight': missing by its label in 4 rows: 888 = 'Not asked'")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_simulation_takes_the_site_from_a_records_other_rows():
    table = export().assign(site=lambda rows: rows[GROUP].where(rows["age"].notna()))
    found = lf.simulate_risk(table, outcome="died", member_col="site", privacy="open")
    assert ({*found.members}, len(found.predict())) == ({"a", "b"}, N)
