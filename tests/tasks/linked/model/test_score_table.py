"""A hospital's scores are a modality of a risk study as they stand."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_outcomes
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.tasks.linked.model.patients import read_patients
from ledgerfed.tasks.linked.model.scores import score_table
from ledgerfed.tasks.linked.model.time_kinds import DATES, NO_TIMES, NUMBERS, ZONED_DATES

IDS = ["007", "943 076 5919", "Smith, J", "+44 20", "12", "13"]
SCORES = [-1.125, 2.5, -9.0, 0.0625, None, 1.0]


@pytest.mark.parametrize(
    ("kind", "columns"),
    [
        (NO_TIMES, {}),
        (NUMBERS, {"ds": [48, 0.1, 1 / 3, 1.125, 7, 8]}),
        (DATES, {"ds": pd.date_range("2026-01-31", periods=6, freq="1234567ms")}),
        (ZONED_DATES, {"ds": pd.date_range("2026-03-28", periods=6, freq="13h", tz="Europe/Berlin")}),
    ],
)
def test_a_risk_study_knows_each_score_at_its_cases_time(tmp_path, kind, columns):
    outcomes = pd.DataFrame({"unique_id": IDS, "y": [0, 1] * 3, **columns})
    (tmp_path / "scores.csv").write_bytes(score_table(read_patients(outcomes, kind), SCORES, 0.0))
    table = read_modality("scores", tmp_path / "scores.csv")
    encoded = encode(settle("scores", table), table, read_outcomes(outcomes).cases)
    np.testing.assert_array_equal(encoded.values[:, 0], np.array(SCORES, float))


def test_the_effect_of_an_own_event_is_taken_out_and_the_mean_stays():
    patients = read_patients(pd.DataFrame({"unique_id": [1, 2, 3, 4, 5], "y": [1, 0, 0, 0, 1]}), NO_TIMES)
    lines = score_table(patients, [2.0, 2.0, -2.0, -2.0, None], 0.4).decode().split()
    assert lines == ["unique_id,score", "1,1.700000", "2,2.100000", "3,-1.900000", "4,-1.900000"]
    assert score_table(patients, [None] * 5, 0.4) == b"unique_id,score\n"
