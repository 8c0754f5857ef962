"""A forgotten comma is named to the owner of the table, and nobody trains on it."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import daily
from support.forecast.seasonal_sales import takings

import ledgerfed as lf
from ledgerfed.data.datasets.health import load_health_patients, load_health_wards
from ledgerfed.data.datasets.industry import TAGS, load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.outliers import unusual
from ledgerfed.tasks.forecast.model.training.reading import read_table

SLIP = "uni, 2026-12-19: "
CONFIRM = "is that right? It is left out until you correct it, or confirm it with --keep-unusual"


def slipped(*days, df=None):
    """Return takings in which the comma was forgotten at the university on these days."""
    df = takings() if df is None else df
    there = (df["unique_id"] == "uni") & df["ds"].isin(pd.to_datetime(days))
    return df.assign(y=df["y"].where(~there, df["y"] * 100))


def places(df):
    return [place for place, _ in unusual(df.loc[df["unique_id"] == "uni", "y"].to_numpy())]


@pytest.mark.slow
def test_a_forgotten_comma_is_found_in_summer_and_winter_new_or_old():
    for place in range(20, 420, 7):
        day = takings()["ds"].iloc[place]
        assert places(slipped(day)) == [place]
        assert places(slipped(day).query("ds <= @day")) == [place]


def test_two_slips_are_two_and_a_third_value_of_that_size_makes_them_right():
    assert len(places(slipped("2026-02-03", "2026-12-19"))) == 2
    assert places(slipped("2026-12-17", "2026-12-18", "2026-12-19")) == []


def test_nothing_that_ships_with_ledgerfed_looks_like_a_slip():
    shipped = [*load_transit(), *load_health_patients(), *load_health_wards()]
    shipped += [panel for tag in TAGS for panel in load_industry(tag)]
    assert [panel.name for panel in shipped if unusual(panel.target)] == []


@pytest.mark.slow
def test_a_simulation_names_it_and_forecasts_as_if_it_were_missing():
    df = slipped("2026-12-19")
    fed = lf.simulate(df, h=7, privacy="open")
    (said,) = [note for note in fed.notes if note.startswith(SLIP)]
    assert said.endswith(CONFIRM)
    assert fed.forecast()["ledgerfed"].max() < 3000
    missing = lf.simulate(df.assign(y=df["y"].where(df["y"] < 10_000)), h=7, privacy="open")
    assert missing.model == fed.model
    kept = lf.simulate(df, h=7, keep_unusual=True, privacy="open")
    assert kept.model != fed.model
    assert not any(note.startswith(SLIP) for note in kept.notes)


@pytest.mark.slow
def test_a_value_in_doubt_among_newer_rows_is_warned_of():
    df = slipped("2026-12-19")
    old, new = df[df["ds"] < "2026-12-15"], df[df["ds"] >= "2026-12-15"]
    with pytest.warns(UserWarning, match=SLIP):
        assert lf.simulate(old, h=7, privacy="open").forecast(df=new)["ledgerfed"].max() < 3000


def test_founders_partners_and_running_nodes_hear_of_it_and_can_confirm_it(tmp_path):
    table = tmp_path / "uni.csv"
    slipped("2026-12-19").query("unique_id == 'uni'").drop(columns="unique_id").to_csv(table, index=False)
    source, basis = Source(str(table), "y"), shared_columns("y", "", DAY, 400)
    for sure in (False, True):
        asked = replace(source, keep_unusual=sure)
        rows = read_member(asked, basis)
        running = read_table(asked, basis)
        for notes in (survey(asked).notes, rows.notes, running.left_out):
            assert [note for note in notes if note.startswith(SLIP)] == ([] if sure else [*rows.doubts])
        assert (np.nanmax(rows.panels[0].target) > 10_000) == sure


def test_a_slip_on_the_newest_day_moves_no_forecast(tmp_path):
    df = slipped("2026-12-20").query("unique_id == 'uni'")
    assert (lf.simulate(df, h=7, privacy="open").forecast()["ds"].min(), places(df)) == (
        pd.Timestamp("2026-12-21"),
        [419],
    )
    df.drop(columns="unique_id").to_csv(tmp_path / "uni.csv", index=False)
    rows = read_member(Source(str(tmp_path / "uni.csv"), "y"), shared_columns("y", "", DAY, 400))
    assert (str(rows.newest), str(rows.panels[0].times[-1])) == ("2026-12-20T00:00:00", "2026-12-19T00:00:00")


def test_a_comma_that_slipped_by_one_place_is_found_where_nothing_else_comes_near():
    rng = np.random.default_rng(0)
    calm = 300 * np.tile([0.95, 0.9, 0.9, 1.0, 1.1, 1.4, 1.15], 40) * np.exp(0.08 * rng.standard_normal(280))
    for place in range(0, 280, 11):
        assert [found for found, _ in unusual(np.where(np.arange(280) == place, calm * 10, calm))] == [place]
    fairs = np.where(np.arange(280) % 60 == 0, calm * 3, calm)
    assert unusual(np.where(np.arange(280) == 120, calm * 10, fairs)) == []


def test_a_row_in_the_wrong_year_is_left_out_and_named_instead_of_stretching_the_series():
    rows = daily(200, ("north",))
    wrong = rows["ds"].mask(rows.index == 100, rows["ds"][100] - pd.DateOffset(years=1))
    found = read_series(rows.assign(ds=wrong), 7)
    assert len(found.panels[0]) == 200 + 7
    assert "is the date right? It is left out until you correct it" in found.doubts[0]
    assert len(read_series(rows.assign(ds=wrong), 7, keep_unusual=True).panels[0]) > 400
    reopened = rows.drop(range(60, 170))  # months without a value, and then more than two rows, are a pause
    assert read_series(reopened, 7).doubts == ()
