"""A series is read even if each of its values has a flag."""

from __future__ import annotations

import pandas as pd
import pytest
from support.forecast.written_tables import written

from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.errors import InvalidValueError

MONTHS = pd.date_range("2021-01-01", periods=36, freq="MS")


@pytest.fixture
def read(tmp_path):
    return lambda rows, **options: read_files([written(tmp_path / "a.csv", rows)], **options)


def across(**forms):
    rows = ([name, *(form.format(100 + at) for at in range(36))] for name, form in forms.items())
    return ["\t".join(row) for row in (["region", *MONTHS.strftime("%YM%m")], *rows)]


def sums(found):
    return found.frame.groupby(found.names.series)[found.names.target].sum().to_dict()


WHOLE = sum(range(100, 136))


@pytest.mark.parametrize("form", ["{} p", "{}.0 ep", "{}(P)", "{} [e]"])
@pytest.mark.parametrize("flagged", ["a", "b", "c", "abc"])
def test_a_row_of_flagged_values_is_a_series_wherever_it_stands(read, form, flagged):
    found = read(across(**{name: form if name in flagged else "{}" for name in "abc"}))
    assert sums(found) == dict.fromkeys("abc", WHOLE)
    assert "were read as" in "\n".join(found.notes)


def test_rows_across_may_all_have_a_unit(read):
    assert sums(read(across(a="${}", b="${}"))) == {"a": WHOLE, "b": WHOLE}


def test_a_row_without_values_or_with_a_unit_of_its_own_is_named_and_left_out(read):
    found = read(across(a="{}", b=": c", c="{} p", d="{} %"))
    assert sums(found) == {"a": WHOLE, "c": WHOLE}
    assert sum("is not used" in note for note in found.notes) == 2


def test_an_unreadable_cell_costs_no_flagged_value(read):
    header, plain, flagged = across(a="{}", b="{} p")
    found = read([header, plain.replace("110", "11O"), flagged])
    assert sums(found) == {"a": WHOLE - 110, "b": WHOLE}
    assert "'11O' is no number" in "\n".join(found.notes)


def test_a_column_of_flagged_values_is_a_series(read):
    found = read(["date,a,b", *(f"{t:%F},{100 + at},{100 + at}(P)" for at, t in enumerate(MONTHS))])
    assert sums(found) == {"a": WHOLE, "b": WHOLE}


def test_many_flagged_values_without_a_time_are_refused(read):
    rows = [f"{'soon' if at % 5 == 1 else t.date()},{100 + at}(P)" for at, t in enumerate(MONTHS)]
    with pytest.raises(InvalidValueError, match="more rows have no time"):
        read(["date,y", *rows])
