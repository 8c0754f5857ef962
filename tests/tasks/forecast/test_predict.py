"""A member's forecasts: every series, whatever its newest rows lack, kept and held against what came."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import daily

from ledgerfed.data.regression.basis import ANY, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.member import MemberRows, read_member
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.accuracy import (
    LEVELS,
    accuracy,
    accuracy_in_words,
    is_kept,
    keep,
    kept,
    newest_forecasts,
    over_all_series,
)
from ledgerfed.tasks.forecast.model.level_shifts import describe_record_change
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.model.predict import forecast_all

DAYS = 200
BASIS = shared_columns("y", "", DAY, DAYS)
MODEL = configuration("test", BASIS, 4).genesis_model()


def panels(days=DAYS, names=("north", "south")):
    return read_series(daily(days, names), 0).panels


def without(panel, rows):
    target = panel.target.copy()
    target[rows] = np.nan
    return replace(panel, target=target)


def test_a_series_that_cannot_be_forecast_is_named_and_the_others_are_forecast():
    north, south = panels()
    found = forecast_all((north, south.newest(12)), BASIS, MODEL, 3, (80,))
    assert [f.series for f in found.found] == ["north"]
    assert found.notes[0] == "no forecast: 'south' has 12 values, a forecast needs 14"
    with pytest.raises(InvalidValueError, match="'south' has 12 values"):
        forecast_all((south.newest(12),), BASIS, MODEL, 3)


def test_a_series_that_has_just_moved_to_another_level_gets_a_note():
    north, south = panels()
    risen = north.target.copy()
    risen[-14:] *= 1.5
    said = forecast_all((replace(north, target=risen), south), BASIS, MODEL, 3).notes
    assert len(said) == 1
    assert said[0].startswith("north: the level began to rise at about 2025-07-05, by 46% so far")


def test_a_series_that_never_changes_has_not_moved():
    (north, _) = panels()
    assert not any(
        describe_record_change(replace(north, target=np.full(DAYS, tenths / 10))) for tenths in range(1, 50)
    )


def test_missing_newest_values_are_bridged_for_the_forecast_and_said():
    (north, _) = panels()
    gap = without(north, slice(DAYS - 8, DAYS - 1))
    whole, bridged = (forecast(panel, BASIS, MODEL, 7) for panel in (north, gap))
    assert np.abs(whole.mean - bridged.mean).max() < 15
    said = forecast_all((gap,), BASIS, MODEL, 7).notes
    assert "6 of the newest values are missing, from 2025-07-13 on" in said[0]


def test_forecasts_stay_near_a_level_that_a_series_has_lately_moved_to():
    """An autoregression returns to the mean of all rows; smoothing, a third of a forecast, does not."""
    (north, _) = panels()
    moved = replace(north, target=north.target + np.where(np.arange(DAYS) < DAYS - 21, 0, 100))
    before, after = (forecast(panel, BASIS, MODEL, 21) for panel in (north, moved))
    assert (after.mean - before.mean)[-7:].mean() > 40


def test_where_a_column_lacks_a_value_its_usual_one_stands_in_and_the_column_is_named():
    df = daily(DAYS, ("north",))
    closed = df["ds"].dt.day.isin([10, 20]) | (df["ds"] == df["ds"].max())
    df = df.assign(closed=closed.astype(float), y=df["y"] - 60 * closed)
    tomorrow = df["ds"].max() + pd.Timedelta(days=1)
    ahead = pd.DataFrame(
        {"unique_id": "north", "ds": pd.date_range(tomorrow, periods=3), "closed": [1.0, np.nan, 0.0]}
    )
    basis = shared_columns("y", "", DAY, DAYS, [ChannelTerm(KNOWN, ("closed",), 0, ANY)])
    first = (tomorrow + pd.Timedelta(days=1)).date()
    for known, lacking in ((1, 2), (3, 1)):  # it ends too early, or has a gap
        (panel,) = read_series(pd.concat([df, ahead[:known]]), 3, known=["closed"]).panels
        found = forecast_all((panel,), basis, MODEL, 3)
        assert found.found[0].mean[0] < 60
        assert (found.found[0].mean[1:] > 60).all()
        said = f"'closed' is not known for {lacking} of 3 future rows, the first is {first}"
        assert said in found.notes[0]


def test_one_note_says_what_a_column_lacks_for_all_series_whatever_their_usual_values():
    df = daily(DAYS, ("north", "south"))
    df["price"] = np.where(df["unique_id"] == "north", 1.0, 2.0) + df["ds"].dt.day / 100
    basis = shared_columns("y", "", DAY, DAYS, [ChannelTerm(KNOWN, ("price",), 0, ANY)])
    found = forecast_all(read_series(df, 3, known=["price"]).panels, basis, MODEL, 3)
    (note,) = [note for note in found.notes if "'price'" in note]
    assert note.startswith("'price' is not known for 3 of 3 future rows")


@pytest.mark.slow
def test_bands_far_ahead_widen_beyond_the_horizon_that_could_be_measured_and_say_so():
    (north, _) = panels()
    found = forecast_all((north,), BASIS, MODEL, 400, (80,))
    measured = found.found[0].measured
    widths = np.subtract(*found.found[0].bands[80][::-1])
    assert 7 < measured < DAYS
    assert (np.diff(widths[measured - 1 :]) > 0).all()
    assert f"beyond horizon {measured}" in found.notes[0]


def certified(number, model=b"\x05" * 32):
    """Return the manifest of a round that certified some model."""
    return Manifest(Federation(1, b"\x01" * 20), number, *[b"\x02" * 32] * 2, (), model, (), b"\x03" * 32)


def in_table(*panels):
    """Return panels as rows that were read from a table."""
    return MemberRows(panels, (), table={p.name: SeriesRows(p.name, p.times, p.target, {}) for p in panels})


def kept_after(days, directory, number, manifest=None):
    """Keep the forecasts that members make when they know so many days; return them."""
    known = [panel.head(days) for panel in panels()]
    found = forecast_all(known, BASIS, MODEL, 7, LEVELS).found
    keep(directory, manifest or certified(number), found)
    return found


@pytest.mark.slow
def test_kept_forecasts_are_held_against_the_truth_beside_the_own_model_and_the_naive_one(tmp_path):
    north, south = panels()
    found, _ = kept_after(150, tmp_path, 1)
    kept_after(150, tmp_path, 2)  # from the same last value: counts once
    met = accuracy(tmp_path, in_table(north, south)).set_index(["unique_id", "ahead"])
    assert len(met) == 14
    for ahead in (1, 7):
        row, truth = met.loc["north", ahead], north.target[149 + ahead]
        lower, upper = found.bands[80]
        assert row["forecasts"] == 1
        assert row["ledgerfed"] == pytest.approx(abs(found.mean[ahead - 1] - truth), rel=1e-3)
        assert row["alone"] == pytest.approx(abs(found.alone[ahead - 1] - truth), rel=1e-3)
        assert row["naive"] == pytest.approx(abs(north.target[142 + ahead] - truth), rel=1e-3)
        assert row["inside-80"] == (lower[ahead - 1] <= truth <= upper[ahead - 1])


def read(directory, df):
    """Return the rows that a member reads from a table."""
    df.to_csv(directory / "table.csv", index=False)
    return read_member(Source(str(directory / "table.csv")), BASIS)


def test_a_forecast_for_a_day_that_turned_out_closed_is_held_against_the_zero_in_the_table(tmp_path):
    df = daily(DAYS, ("north",))
    df.loc[(df.index >= 130) & (df["ds"].dt.day_name() == "Sunday"), "y"] = 0
    before, now = read(tmp_path, df[:130]), read(tmp_path, df)
    assert "'north' is closed on Sundays: a 0 there is no value" in now.notes
    found = forecast_all(before.panels, BASIS, MODEL, 7, LEVELS).found
    keep(tmp_path, certified(1), found)
    met = accuracy(tmp_path, now)
    (sunday,) = np.flatnonzero(df["y"][130:137] == 0)
    assert met["ahead"].tolist() == [1, 2, 3, 4, 5, 6, 7]
    assert met["ledgerfed"][sunday] == pytest.approx(found[0].mean[sunday], rel=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize("number", [1, 2])
def test_a_day_that_a_later_forecast_from_the_same_last_value_leaves_out_does_not_count(tmp_path, number):
    """Its owner has marked it as closed in the meantime."""
    found = kept_after(150, tmp_path, 1)
    parts = ("times", "mean", "alone", "naive")
    fewer = [
        replace(f, bands={}, **{part: getattr(f, part)[1:] for part in parts}, closed=f.times[:1])
        for f in found
    ]
    keep(tmp_path, certified(number), fewer)
    assert accuracy(tmp_path, in_table(*panels()))["ahead"].min() == 2
    assert (newest_forecasts(tmp_path)["ds"] > found[0].times[0]).all()


@pytest.mark.slow
def test_errors_of_all_series_together_weigh_each_forecast_alike(tmp_path):
    for number, days in enumerate((150, 151, 160), start=1):
        kept_after(days, tmp_path, number)
    north, south = panels()
    found = accuracy(tmp_path, in_table(north, south.head(155)))
    total = over_all_series(found).set_index("ahead").loc[1]
    mine = found[found["ahead"] == 1]
    assert total["forecasts"] == mine["forecasts"].sum() == 5
    assert total["naive"] ** 2 == pytest.approx(np.average(mine["naive"] ** 2, weights=mine["forecasts"]))


def test_accuracy_in_words_has_no_figure_of_the_members_own(tmp_path):
    found = pd.DataFrame(
        {
            "unique_id": ["north", "north", "south", "south"],
            "ahead": [1, 7, 1, 7],
            "forecasts": [30, 10, 30, 10],
            "ledgerfed": [3.0, 3.0, 3.0, 3.0],
            "alone": [5.0] * 4,
            "naive": [4.0] * 4,
            "inside-80": [0.8, 0.6, 0.9, 0.7],
            "inside-95": [1.0] * 4,
        }
    )
    said = accuracy_in_words(found)
    assert said.startswith("80 forecast values, at horizons 1 to 7,")
    assert all(fact in said for fact in ("25% smaller", "seasonal naive", "80% of"))
    assert accuracy_in_words(found.assign(forecasts=2)) == ""


def test_a_round_is_kept_once_and_anew_when_the_chain_certified_another_model(tmp_path):
    first, other = certified(1), certified(1, b"\x06" * 32)
    assert not is_kept(tmp_path, first)
    kept_after(150, tmp_path, 1, first)
    assert is_kept(tmp_path, first)
    assert not is_kept(tmp_path, other)


@pytest.mark.slow
def test_a_forecast_that_is_made_again_replaces_the_one_from_the_same_last_value_alone(tmp_path):
    manifest = certified(1)
    for days in (150, 151, 151):
        kept_after(days, tmp_path, 1, manifest)
    found = kept(tmp_path)
    assert found.groupby("unique_id").size().tolist() == [14, 14]
    newest = newest_forecasts(tmp_path)
    assert newest.groupby("unique_id").size().tolist() == [7, 7]
    assert (newest["cutoff"] == found["cutoff"].max()).all()


def test_a_series_whose_name_elsewhere_means_a_missing_value_keeps_its_forecasts(tmp_path):
    found = [replace(forecast, series="NA") for forecast in kept_after(150, tmp_path, 1)[:1]]
    for _ in range(2):
        keep(tmp_path, certified(2), found)
    assert newest_forecasts(tmp_path)["unique_id"].tolist() == ["NA"] * 7


def test_a_table_that_has_lost_its_newest_rows_gives_no_forecast_of_what_was_known(tmp_path):
    """Such a forecast would be measured as if its truth had come later."""
    manifest = certified(1)
    kept_after(151, tmp_path, 1, manifest)
    before = kept(tmp_path)
    kept_after(140, tmp_path, 1, manifest)
    pd.testing.assert_frame_equal(kept(tmp_path), before)


def test_a_series_that_never_changes_is_forecast_to_stay_and_says_so():
    flat = replace(panels()[0], target=np.full(DAYS, 40.0))
    found = forecast_all([flat, panels()[1]], BASIS, MODEL, 7, (80,))
    assert found.found[0].mean.tolist() == [40.0] * 7
    assert found.found[0].bands[80][1].tolist() == [40.0] * 7
    assert "north: it has always had the same value, so that is its forecast" in found.notes
