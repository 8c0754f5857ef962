"""Which column of a table has its codes."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.encoder import Clock, ModalityTable
from ledgerfed.data.modalities.table_encoders.code_lists import code_column
from ledgerfed.data.tables.values import labels


def table_of(**columns):
    frame = pd.DataFrame(columns)
    units = np.array([f"patient {row}" for row in range(len(frame))], object)
    return ModalityTable("generated", frame, units, np.full(len(frame), -np.inf), Clock.NONE)


@pytest.mark.parametrize("dtype", ["float64", "float32", "Int64", "Float64", "double[pyarrow]", object])
@pytest.mark.parametrize(("second", "expected"), [(1, "icd"), (2, None)], ids=["marks", "measurements"])
def test_a_column_of_ones_beside_the_codes_only_says_that_they_are_present(dtype, second, expected):
    value = pd.Series([1, second, None], dtype=dtype)
    assert code_column(table_of(icd=["I10", "E11", "I10"], value=value)) == expected


def test_measurements_are_not_turned_into_text_one_by_one(monkeypatch):
    labelled = []
    monkeypatch.setattr(labels, "label", lambda value: labelled.append(value) or str(value))
    values = np.random.default_rng(0).normal(size=1000)
    assert code_column(table_of(variable=["pulse", "pressure"] * 500, value=values)) is None
    assert sorted(labelled) == ["pressure", "pulse"]
