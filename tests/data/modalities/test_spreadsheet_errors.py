"""A spreadsheet's error, such as #DIV/0!, is a missing value that a note names."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.data.tables.read import read_dated
from ledgerfed.data.tables.values.numbers import SPREADSHEET_ERRORS
from ledgerfed.display.notes import kind_of, subject_of


@pytest.mark.parametrize("form", ["frame", "csv", "xlsx"])
@pytest.mark.parametrize("error", ["#DIV/0!", "#N/A", "#NAME?", "#WERT!", "#VALEUR!"])
def test_an_error_is_missing_among_numbers_and_levels(tmp_path, error, form):
    data = pd.DataFrame({"unique_id": [1, 2, 3], "ratio": [1.5, error, 2.125], "sex": ["f", "m", error]})
    path = tmp_path / f"table.{form}"
    if form == "csv":
        path.write_text(data.to_csv(sep=";", index=False).replace(".", ","))
    elif form == "xlsx":
        data.to_excel(path, index=False)
    table = read_modality("labs", data if form == "frame" else path)
    ratio, sex = variables_of(table).named.values()

    assert not ratio.is_category()
    np.testing.assert_array_equal(ratio.numbers(), [1.5, np.nan, 2.125])
    codes, levels = sex.levels()
    assert levels[codes].tolist() == ["f", "m", ""]
    notes = [*table.notes, *ratio.stand_ins(), *sex.stand_ins(["f", "m"])]
    assert [(kind_of(note), subject_of(note)) for note in notes] == [
        (SPREADSHEET_ERRORS, name) for name in ("ratio", "sex")
    ]
    assert f"{error!r} is read as a missing value in 1 cell" in notes[0]


def test_an_error_is_missing_in_a_series(tmp_path):
    path = tmp_path / "table.csv"
    path.write_text("day,sales\n2026-01-01,5\n2026-01-02,#DIV/0!\n2026-01-03,7\n")
    table = read_dated(str(path))
    np.testing.assert_array_equal(table.columns["sales"].values, [5, np.nan, 7])
    assert table.columns["sales"].doubt is None
    assert [*map(kind_of, table.notes_on(["sales"]))] == [SPREADSHEET_ERRORS]
