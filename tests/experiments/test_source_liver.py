from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from experiments.sources.liver import LAB_COLUMNS, LIVER, SIGN_COLUMNS, derive, read_source
from experiments.sources.liver_tutorial import FOLDER, files
from experiments.sources.shipped import digest, read_arrays
from ledgerfed.errors import InvalidValueError


def source() -> pd.DataFrame:
    """A table of the source's shape: two visits of patient 4, and one of patient 9."""
    table = {"id": [4, 4, 9], "futime": [400, 400, 90], "status": [2, 2, 0], "trt": [1, 1, 0]}
    table |= {"age": [58.765, 58.765, 40.0], "sex": ["f", "f", "m"], "day": [0, 192, 0]}
    readings = enumerate((*LAB_COLUMNS, *SIGN_COLUMNS))
    return pd.DataFrame(table | {name: [c + 0.25, np.nan, 0] for c, name in readings})


def test_patients_are_stored_once_and_missing_readings_differ_from_zero() -> None:
    arrays = derive(source())
    assert tuple(arrays) == LIVER.names
    once = [arrays[name].tolist() for name in ("end", "status", "female", "treated")]
    assert once == [[400, 90], [2, 0], [1, 0], [1, 0]]
    assert arrays["patient"].tolist() == [0, 0, 1]
    assert arrays["labs"][:, 1].tolist() == [125, -1, 0]
    assert arrays["signs"][:, 0].tolist() == [725, -1, 0]


@pytest.mark.parametrize(("column", "said"), [("futime", "differ by visit"), ("day", "not before the end")])
def test_a_source_whose_visits_contradict_the_outcome_is_refused(column: str, said: str) -> None:
    table = source()
    table.loc[1, column] = 401
    with pytest.raises(InvalidValueError, match=said):
        derive(table)


def test_another_wheel_is_refused_before_anything_is_unpickled() -> None:
    with pytest.raises(InvalidValueError, match="the wheel has SHA-256"):
        read_source(b"PK\x03\x04")


def test_the_shipped_arrays_are_those_that_the_script_derived() -> None:
    arrays = read_arrays(LIVER)
    assert digest(arrays) == LIVER.sha256
    assert np.bincount(arrays["status"]).tolist() == [143, 29, 140]


def test_the_files_of_the_tutorial_are_those_that_the_shipped_data_give() -> None:
    found = {path.relative_to(FOLDER).as_posix(): path.read_text("utf-8") for path in FOLDER.glob("*/*.csv")}
    assert found == files()
