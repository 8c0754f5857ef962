"""One faulty cell or row in a table of several series does not stop the others."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError

DAYS = pd.date_range("2025-01-06", periods=30).strftime("%Y-%m-%d")


def written(tmp_path, header, lines, old, new):
    path = tmp_path / "sales.csv"
    path.write_text("\n".join([header, *lines, ""]).replace(old, new))
    return path


def long(tmp_path, old, new, shops="ab"):
    lines = [f"{day},{shop},{100 + n}" for shop in shops for n, day in enumerate(DAYS)]
    return written(tmp_path, "date,shop,sales", lines, old, new)


@pytest.mark.parametrize(
    ("new", "said"),
    [
        ("a,1O5", "line 7: '1O5' is no number; left out until you correct that"),
        (",105", "1 row has no name in 'shop', the first for 2025-01-11"),
    ],
)
def test_a_faulty_row_is_named_and_all_other_values_are_used(tmp_path, new, said):
    path = long(tmp_path, "a,105", new)
    files, rows = read_files([path]), read_member(Source(str(path)), shared_columns("sales", "", DAY, 30))
    assert files.frame["sales"].count() == 59
    assert [int((~np.isnan(panel.target)).sum()) for panel in rows.panels] == [29, 30]
    for notes in (files.notes, rows.notes, survey(Source(str(path))).notes):
        assert any(said in note for note in notes)


def test_text_in_one_column_of_a_wide_table_costs_that_cell(tmp_path):
    lines = [f"{day},{100 + n},{200 + n}" for n, day in enumerate(DAYS)]
    found = read_files([written(tmp_path, "date,a,b", lines, ",205", ",$205")])
    assert found.frame["value"].count() == 59
    assert any("'b': line 7: '$205' is no number" in note for note in found.notes)


def test_it_stays_an_error_if_every_series_has_such_a_cell(tmp_path):
    with pytest.raises(InvalidValueError, match="'105 kg' is no number"):
        read_files([long(tmp_path, ",105", ",105 kg")])
