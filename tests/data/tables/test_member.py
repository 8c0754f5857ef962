"""A member's table becomes panels for its federation, or is refused with the reason."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.forecast.written_tables import BASIS, DAYS, HOLIDAYS, VALUES, daily_rows, written

from ledgerfed.data.datasets.transit import TRANSIT_BASIS, load_transit
from ledgerfed.data.regression.basis import ANY, Basis, ChannelTerm
from ledgerfed.data.series import split
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.forecast.model.training.local import prepare


def read(tmp_path, rows, basis=BASIS, **options):
    return read_member(Source(str(written(tmp_path / "north.csv", rows)), **options), basis)


def with_columns(names, cells):
    header, *rows = daily_rows()
    return [f"{header},{names}", *(f"{row},{cells(place)}" for place, row in enumerate(rows))]


def test_a_single_series_is_named_after_its_file_and_the_note_says_what_is_used(tmp_path):
    rows = with_columns("temp_c", str)
    rows[3] = "2026-01-03,,2"
    found = read(tmp_path, rows)
    (panel,) = found.panels
    assert (panel.name, panel.target_name, panel.period, len(panel)) == ("north", "riders", 86_400, 40)
    np.testing.assert_array_equal(panel.target, [*VALUES[:2], np.nan, *VALUES[3:]])
    (used,) = found.notes
    assert used == "39 of 40 rows, 2 of 3 columns (ignored: temp_c, which the federation does not use)"


def test_a_long_table_and_a_wide_one_hold_the_same_series(tmp_path):
    header, *rows = daily_rows()
    long = [f"site,{header}", *(f"{site},{row}" for site in ("east", "west") for row in rows)]
    wide = ["day,west,east", *(f"{row},{row.partition(',')[2]}" for row in rows)]
    for found in (read(tmp_path, long), read(tmp_path, wide, series="columns")):
        assert [panel.name for panel in found.panels] == ["east", "west"]
        assert [panel.target_name for panel in found.panels] == ["riders", "riders"]
        for panel in found.panels:
            np.testing.assert_array_equal(panel.target, VALUES)
        assert "2 series: east, west" in found.notes[0]


def test_days_to_come_stay_in_what_is_known_ahead(tmp_path):
    rows = [*with_columns("Holiday", lambda place: place % 2), "2026-02-10,,1", "2026-02-11,,0"]
    found = read(tmp_path, rows, HOLIDAYS)
    (panel,) = found.panels
    (known,) = panel.modalities
    assert (len(panel), len(known.times), known.known_ahead) == (40, 42, True)
    assert known.values[-2:].ravel().tolist() == [1, 0]
    assert not any("rows to come" in note for note in found.notes)
    without = read(tmp_path, rows[:-2], HOLIDAYS)
    assert "holiday: no values for the rows to come" in without.notes[-1].lower()


def test_a_partner_may_call_holidays_by_another_name(tmp_path):
    names = with_columns("Feiertag", lambda place: "Neujahr" if place == 0 else "")
    found = read(tmp_path, names, HOLIDAYS)
    assert found.panels[0].modalities[0].values[:, 0].tolist() == [1.0, *[0.0] * 39]
    assert any("'Feiertag' is what the federation calls 'holiday'" in note for note in found.notes)


def test_a_column_of_holidays_is_not_taken_for_another_kind_of_them(tmp_path):
    two = replace(HOLIDAYS, channels=(ChannelTerm("known", ("holiday", "school_holiday"), 0, ANY),))
    with pytest.raises(NotFoundError, match="no column 'school_holiday'"):
        read(tmp_path, with_columns("holiday", lambda place: 0), two)


def test_a_station_written_as_a_table_gives_the_same_rows(tmp_path):
    station = load_transit()[0].head(400)
    rain = next(m for m in station.modalities if m.name == "weather")
    column = rain.values[: len(station), rain.channels.index("weather_rain")]
    triples = zip(station.times, station.target.tolist(), column.tolist(), strict=True)
    rows = [f"{t},{v!r},{r!r}" for t, v, r in triples]
    windows = split(station, 60, 60, 30)
    theirs = prepare(station, windows, TRANSIT_BASIS).train.sample()
    for name in ("weather/weather_rain", "weather_rain"):
        (panel,) = read(tmp_path, [f"time,riders,{name}", *rows], TRANSIT_BASIS).panels
        assert not panel.modalities[0].known_ahead
        for one, other in zip(prepare(panel, windows, TRANSIT_BASIS).train.sample(), theirs, strict=True):
            np.testing.assert_array_equal(one, other)


def test_a_column_that_the_federation_uses_must_be_there(tmp_path):
    price, wind = ChannelTerm("known", ("price",), 0), ChannelTerm("weather", ("wind",), 1)
    with pytest.raises(NotFoundError, match="no column 'price', 'wind', which the federation uses"):
        read(tmp_path, daily_rows(), Basis("riders", "", 86_400, (1,), (price, wind)))


def test_a_table_may_lack_more_rows_than_it_has(tmp_path):
    header, *rows = daily_rows()
    (panel,) = read(tmp_path, [header, *rows[:2], *rows[2::2]]).panels
    assert len(panel) == 39
    assert np.isnan(panel.target).sum() == 18


def test_a_short_series_is_read_and_one_without_a_value_is_left_out_with_a_note(tmp_path):
    header, *rows = daily_rows()
    empty = [f"none,{row.partition(',')[0]}," for row in rows]
    long = [f"site,{header}", *(f"old,{row}" for row in rows), *(f"new,{row}" for row in rows[-5:]), *empty]
    found = read(tmp_path, long, series="site")
    assert [(panel.name, len(panel)) for panel in found.panels] == [("new", 5), ("old", 40)]
    assert "'none' is left out: it has no value" in found.notes


def test_another_name_of_the_target_is_taken_if_it_is_clear_and_said(tmp_path):
    rows = ["day,passengers", *daily_rows()[1:]]
    assert "'passengers' is what the federation calls 'riders'" in read(tmp_path, rows).notes
    rows = [row.replace("riders", "passengers") for row in with_columns("staff", lambda day: day % 9)]
    with pytest.raises(InvalidValueError, match="no column 'riders'; which is it, passengers or staff"):
        read(tmp_path, rows)
    np.testing.assert_array_equal(read(tmp_path, rows, target="passengers").panels[0].target, VALUES)


@pytest.mark.parametrize(
    ("change", "options", "said"),
    [
        (lambda rows: [rows[0], *(f"{day}," for day in DAYS)], {"target": "riders"}, "no value in riders"),
        (lambda rows: [*rows, f"{rows[-1]}1"], {}, "'north' has two rows for 2026-02-09"),
        (lambda rows: [rows[0], *rows[1::7]], {}, "every 1 week, the federation one every 1 day"),
        (lambda rows: [*rows, *(f"{day}T12:00,3" for day in DAYS)], {}, "every 12 hours, the federation one"),
        (lambda rows: rows, {"target": "load"}, "no column 'load', only day, riders"),
        (lambda rows: rows, {"query": "riders"}, "is a file; a query needs the URL of a database"),
    ],
)  # fmt: skip
def test_what_does_not_fit_is_said_with_the_remedy(tmp_path, change, options, said):
    with pytest.raises((InvalidValueError, NotFoundError)) as caught:
        read(tmp_path, change(daily_rows()), **options)
    assert said in str(caught.value)


def test_mistyped_years_do_not_fill_the_memory(tmp_path):
    hours = [f"2026-01-01T{hour:02}:00,5" for hour in range(24)]
    old = [f"0202-01-01T{hour:02}:00,5" for hour in range(3)]
    lines, basis = ["time,riders", *old, *hours], Basis("riders", "", 3600, (1,))
    assert len(read(tmp_path, lines, basis).panels[0]) == 24
    with pytest.raises(InvalidValueError, match="more than 1048576; give the newest"):
        read(tmp_path, lines, basis, keep_unusual=True)


def test_a_place_holds_from_any_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert Source("a.csv").resolved().place == str(tmp_path / "a.csv")
    assert Source("sqlite:///a.db").resolved().place == f"sqlite:///{tmp_path / 'a.db'}"
    assert Source("postgresql://me:pw@host/a").resolved().place == "postgresql://me:pw@host/a"


def test_a_member_without_any_holiday_yet_can_use_the_empty_column(tmp_path):
    (panel,) = read(tmp_path, with_columns("holiday", lambda place: ""), HOLIDAYS).panels
    assert panel.modalities[0].values.tolist() == [[0.0]] * 40
