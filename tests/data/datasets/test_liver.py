from __future__ import annotations

import pandas as pd
import pytest

import ledgerfed as lf


def test_the_event_log_has_every_patient_once_at_one_of_eight_equal_clinics() -> None:
    log, modalities = lf.load_liver(event_log=True)
    assert (len(log), log["unique_id"].nunique(), log["y"].sum()) == (312, 312, 169)
    assert [*log["clinic"].value_counts(sort=False).items()] == [(f"clinic-{k}", 39) for k in range(1, 9)]
    assert modalities["patients"]["treatment"].value_counts()["penicillamine"] == 158


def test_the_first_patient_is_as_in_the_source() -> None:
    outcomes, modalities = lf.load_liver()
    labs, signs, patients = (table[table["unique_id"] == "P001"] for table in modalities.values())
    assert outcomes.loc[outcomes["unique_id"] == "P001", ["ds", "y"]].to_numpy().tolist() == [
        [0, 1],
        [192, 1],
    ]
    assert dict(labs.loc[labs["ds"] == 192, ["variable", "value"]].to_numpy()) == {
        "bilirubin": 21.3,
        "albumin": 2.94,
        "prothrombin_time": 11.2,
        "platelets": 183,
        "alkaline_phosphatase": 1612,
        "ast": 6.2,
    }
    assert signs.iloc[0].tolist() == ["P001", 0, 1, 1, 1, 1, 4]
    assert patients.iloc[0].tolist() == ["P001", 58.77, "female", "penicillamine"]


def test_a_visit_has_an_outcome_only_if_its_next_730_days_are_known() -> None:
    (outcomes, modalities), (log, _) = lf.load_liver(), lf.load_liver(event_log=True)
    assert (len(modalities["signs"]), len(outcomes), outcomes["y"].sum()) == (1945, 1802, 313)
    ends = log.set_index("unique_id").loc[outcomes["unique_id"]].reset_index()
    left = ends["ds"] - outcomes["ds"]
    assert ((outcomes["y"] == 1) == ((ends["y"] == 1) & (left <= 730))).all()
    assert left[outcomes["y"] == 0].min() >= 730
    assert (ends["clinic"] == outcomes["clinic"]).all()


@pytest.mark.parametrize("modality", ["labs", "signs"])
def test_nothing_is_measured_at_or_after_a_patients_event(modality: str) -> None:
    log, modalities = lf.load_liver(event_log=True)
    table = modalities[modality]
    assert (table["ds"] < table["unique_id"].map(log.set_index("unique_id")["ds"])).all()
    assert table.select_dtypes("number").min(axis=None) >= 0


def test_the_seed_decides_who_goes_where() -> None:
    first, again, other = (lf.load_liver(4, seed)[0] for seed in (1, 1, 2))
    pd.testing.assert_frame_equal(first, again)
    assert not first.equals(other)


@pytest.mark.parametrize(("name", "value"), [("clinics", 0), ("clinics", 313), ("seed", -1)])
def test_impossible_arguments_are_named(name: str, value: int) -> None:
    with pytest.raises(lf.InvalidValueError, match=f"{name}.*{value}"):
        lf.load_liver(**{name: value})
