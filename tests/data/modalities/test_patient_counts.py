"""The patients behind rows."""

import numpy as np
import pandas as pd

from ledgerfed.data.modalities.patients.patient_counts import count_patients, number_patients


def test_all_spellings_of_an_id_are_one_patient():
    assert count_patients(["P007", "p7", " P7 ", "P8"]) == 2
    assert count_patients(pd.Series([7, "007", 7.0, "7.0", 8])) == 2


def test_rows_without_ids_count_singly():
    assert count_patients(["a", "a", None, np.nan, "", " ", pd.NA]) == 6
    assert count_patients(np.array([1.0, 1.0, np.nan, np.nan])) == 3
    assert count_patients([]) == 0


def test_only_the_chosen_rows_count():
    ids = np.array(["a", "A", "b", "c"])
    for given in (ids, number_patients(ids)):
        assert count_patients(given, np.array([True, True, True, False])) == 2
        assert count_patients(given, np.array([0, 1])) == 1
