"""A founder's table says what its federation is about, and members with another unit are asked."""

from __future__ import annotations

import pytest
from support.forecast.written_tables import BASIS, HOLIDAYS, daily_rows, written

from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.profile import require_magnitude, survey
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError


def surveyed(tmp_path, rows, **options):
    return survey(Source(str(written(tmp_path / "north.csv", rows)), **options))


def test_a_survey_tells_what_is_known_ahead_from_what_is_not(tmp_path):
    header, *rows = daily_rows()
    rows = [f"{header},holiday,price,temp_c,mood", *(f"{row},0,2.5,{n},good" for n, row in enumerate(rows))]
    found = surveyed(
        tmp_path, [*rows, "2026-02-10,,1,2.4,,", "2026-02-11,,0,2.6,,", "2026-02-12,,0,,,"], target="riders"
    )
    assert (found.target, found.step, found.rows, found.series) == ("riders", 86_400, 40, ("north",))
    assert (found.known, found.flags) == (("holiday", "price"), ("holiday",))
    assert found.magnitude == 3
    assert "40 of 43 rows, 4 of 6 columns (ignored: temp_c, mood" in " ".join(found.notes)
    without = surveyed(tmp_path, rows, target="riders")
    assert without.known == ()
    assert (
        "to use holiday, price, temp_c, fill them in for most rows, also to come, with an empty 'riders'"
        in without.notes
    )


def test_a_column_that_begins_with_the_rows_to_come_is_not_known_ahead(tmp_path):
    header, *rows = daily_rows()
    rows = [f"{header},holiday", *(f"{row}," for row in rows), "2026-02-10,,1", "2026-02-11,,0"]
    assert surveyed(tmp_path, rows, target="riders").known == ()


def test_the_names_of_holidays_count_if_some_are_to_come(tmp_path):
    header, *rows = daily_rows()
    days = [
        f"{header},holiday,remark",
        *(f"{row},{'New Year' * (n == 0)},{'rain' * (n == 3)}" for n, row in enumerate(rows)),
    ]
    found = surveyed(tmp_path, [*days, "2026-02-10,,,", "2026-02-11,,Carnival,"], target="riders")
    assert (found.known, found.flags) == (("holiday",), ("holiday",))
    assert "'holiday' counts as 1 where something stands in it but `no`, and as 0 elsewhere" in found.notes
    (panel,) = read_member(Source(str(tmp_path / "north.csv")), HOLIDAYS).panels
    (known,) = panel.modalities
    assert known.values[:, 0].tolist() == [1.0, *[0.0] * 40, 1.0]


def test_a_column_with_a_wrong_cell_is_not_used_and_the_cell_is_named(tmp_path):
    rows = [f"{row},{n or 'price'}" for n, row in enumerate(daily_rows())]
    found = surveyed(tmp_path, [*rows, "2026-02-10,,unknown"], target="riders")
    assert "price" not in found.known
    assert any("'price' cannot be used: line 42: 'unknown' is no number" in note for note in found.notes)


def test_numbers_with_units_are_named(tmp_path):
    rows = [f"{row}{' kg' * (n > 0)}" for n, row in enumerate(daily_rows())]
    with pytest.raises(InvalidValueError, match=r"no column of numbers to forecast, but '1000.5 kg'; write"):
        surveyed(tmp_path, rows)


def test_a_wide_table_is_asked_about_and_then_holds_a_series_in_each_column(tmp_path):
    rows = ["day,a,b,holiday", *(f"{row},7,{n % 2}" for n, row in enumerate(daily_rows()[1:]))]
    rows.append("2026-02-10,,,1")
    with pytest.raises(
        InvalidValueError, match=r"a or b or holiday\? Say so with --target.*--series columns"
    ):
        surveyed(tmp_path, rows)
    found = surveyed(tmp_path, rows, target="riders", series="columns")
    assert (found.target, found.series, found.known) == ("riders", ("a", "b"), ("holiday",))


def test_a_member_with_another_unit_is_asked(tmp_path):
    rows = read_member(Source(str(written(tmp_path / "north.csv", daily_rows()))), BASIS)
    for fits in (2, 3, 4):
        require_magnitude(rows, fits)
    for other in (0, 6):
        with pytest.raises(
            InvalidValueError, match=r"'riders' are around 1,000 here, .* at the founder; bring them"
        ):
            require_magnitude(rows, other)


def test_an_empty_column_is_neither_to_be_forecast_nor_known_ahead(tmp_path):
    rows = [f"{row},{'' if place else 'holiday'}" for place, row in enumerate(daily_rows())]
    found = surveyed(tmp_path, [*rows, "2026-02-10,,"])
    assert (found.target, found.known) == ("riders", ())
