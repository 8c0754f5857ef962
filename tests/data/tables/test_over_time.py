"""A counter's increase and a level's time-weighted mean equal the truth from which the readings were made.

The invariant: a period has its true value or none, and has none only beside a fault that a note names.
"""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import Weight, kind_of, weight_of
from ledgerfed.errors import InvalidValueError

FAULTS = ("reset", "rollover", "replaced", "zero", "zeros", "spike", "too high", "too low", "gap", "resent")
LOSSLESS = ("reset", "rollover", "resent")


def frame(times, values, **columns):
    return pd.DataFrame({"unique_id": "a", "ds": times, "y": values, **columns})


def read(rows, h=0, keep_unusual=False, **timing):
    return read_series(rows, h, keep_unusual=keep_unusual, timing=Timing(**timing))


def values(found, place=0):
    return pd.Series(found.panels[place].target, pd.DatetimeIndex(found.panels[place].times))


def kinds(found):
    return {kind_of(note) for note in found.notes}


def use_after(times, rng):
    """Return what is used from each time to the next: much in working hours, and little otherwise."""
    is_working = (times.day_of_week < 5) & (times.hour >= 6) & (times.hour < 18)
    return np.where(is_working, 40, 8) * rng.gamma(20, 1 / 20, len(times))


def register(use, start=50_000.0):
    return start + np.append(0, np.cumsum(use[:-1]))


def with_faults(times, use, faults, rng):
    """Return a register's rows with these faults, and the times of each fault's readings."""
    faults = sorted(faults, key=lambda fault: fault != "rollover")  # while the register is still high
    places = np.linspace(0, len(times), len(faults) + 2)[1:-1].astype(int) + rng.integers(-9, 9, len(faults))
    readings, struck = register(use), []
    for fault, at in zip(faults, places, strict=True):
        if fault == "reset":
            readings[at:] -= readings[at - 1]
        elif fault == "replaced":
            readings[at:] += rng.uniform(20_000, 90_000)
        elif fault == "rollover":
            readings[:at] += 1e6 - readings[at - 1] - use[at - 1] / 2
            readings[at:] -= readings[at] - use[at - 1] / 2
    copies = np.ones(len(times), int)
    for fault, at in zip(faults, places, strict=True):
        rows = slice(at, at + {"zeros": 6, "gap": 40, "resent": 5}.get(fault, 1))
        wrong = {"zero": 0, "zeros": 0, "spike": 9e7, "too low": readings[at - 1] - 1}
        wrong["too high"] = (readings[at + 2] + readings[at + 3]) / 2
        readings[rows] = wrong.get(fault, readings[rows])
        copies[rows] = {"gap": 0, "resent": 2}.get(fault, 1)
        if fault not in LOSSLESS:
            struck.append(times[at - 1 : rows.stop + 1])
    rows = frame(times, readings).loc[np.repeat(np.arange(len(times)), copies)]
    return rows, struck


@pytest.mark.parametrize("seed", range(24))
def test_each_hour_of_a_faulty_register_has_its_true_use_or_none(seed):
    rng = np.random.default_rng(seed)
    times = pd.date_range("2026-01-05", periods=24 * 30, freq="h")
    use = use_after(times, rng)
    faults = rng.choice(FAULTS, 3, replace=False).tolist()
    rows, struck = with_faults(times, use, faults, rng)
    found = read(rows.sample(frac=1, random_state=seed), agg="increase")

    hours, truth = values(found), pd.Series(use, times)[:-1]
    assert list(hours.index) == list(truth.index)
    np.testing.assert_allclose(hours.dropna(), truth[hours.notna()], err_msg=str(faults), atol=1e-6)
    assert {*hours.index[hours.isna()]} <= {time for near in struck for time in near}, faults
    assert ("unknown periods" in kinds(found)) == hours.isna().any()


@pytest.mark.parametrize("seed", range(12))
def test_each_day_of_a_faulty_register_has_its_true_use_or_none(seed):
    rng = np.random.default_rng(seed)
    times = pd.date_range("2026-03-09 07:15", periods=96 * 30, freq="15min", tz="Europe/Berlin")
    use = use_after(times, rng)
    faults = rng.choice(FAULTS, 3, replace=False).tolist()
    rows, struck = with_faults(times, use, faults, rng)
    days = values(read(rows, freq="D", agg="increase"))

    truth = pd.Series(use, times).resample("D").sum().tz_localize(None)[1:-1]
    assert list(days.index) == list(truth.index)
    np.testing.assert_allclose(days.dropna(), truth[days.notna()], rtol=0.003, err_msg=str(faults))
    assert {*days.index[days.isna()].date} <= {day for near in struck for day in near.date}, faults


@pytest.mark.slow
def test_the_forecast_from_readings_with_resets_and_gaps_equals_that_from_the_true_differences():
    rng = np.random.default_rng(0)
    times = pd.date_range("2026-01-05", periods=24 * 70 + 1, freq="h")
    use = use_after(times, rng)
    rows, (gap,) = with_faults(times, use, ["rollover", "gap", "reset"], rng)
    truth = pd.Series(use, times)[:-1].resample("D").sum()
    truth[np.isin(truth.index.date, gap.date)] = np.nan

    from_readings = lf.simulate(rows, 7, freq="D", agg="increase", privacy="open").forecast()
    from_truth = lf.simulate(frame(truth.index, truth.to_numpy()), 7, privacy="open").forecast()
    pd.testing.assert_frame_equal(from_readings, from_truth, rtol=1e-6, check_dtype=False)


def test_a_register_that_is_read_at_any_time_is_interpolated_and_its_first_and_last_day_are_left_out():
    hours = np.cumsum(np.random.default_rng(1).uniform(3, 9, 160))
    times = (pd.Timestamp("2026-07-05") + pd.to_timedelta(hours, unit="h")).round("s")
    found = read(frame(times, 460 + hours / 10), agg="increase")
    np.testing.assert_allclose(values(found), 2.4, rtol=1e-4)
    assert values(found).index[0] == pd.Timestamp("2026-07-06")
    assert values(found).index[-1] == times[-1].floor("D") - pd.Timedelta(days=1)
    assert {"incomplete periods", "interpolated readings"} <= kinds(found)


def test_a_counter_that_is_reset_each_night_and_not_read_then_gives_each_days_total():
    rng = np.random.default_rng(2)
    times = pd.date_range("2026-05-01", periods=96 * 20, freq="15min")
    sun = np.sin(np.pi * (times.hour + times.minute / 60 - 5) / 15).to_numpy()
    made = pd.Series(np.maximum(sun, 0) ** 2 * rng.uniform(0.3, 1, 20).repeat(96), times)
    today = made.groupby(times.date).cumsum()[(times.hour >= 5) & (times.hour < 21)]
    found = read(frame(today.index, today.to_numpy()), freq="D", agg="increase")
    np.testing.assert_allclose(values(found), made.resample("D").sum()[1:-1], atol=1e-9)


def test_a_reset_that_hides_an_hours_use_leaves_that_hour_empty():
    times = pd.date_range("2026-01-05", periods=100, freq="h")
    readings = register(np.random.default_rng(0).uniform(9, 11, 100))
    readings[50:] -= readings[50]
    hours = values(read(frame(times, readings), agg="increase"))
    assert list(hours.index[hours.isna()]) == [times[49]]


@pytest.mark.parametrize("step", ["h", "15min"])
@pytest.mark.parametrize("written", ["with offsets", "with --timezone", "without a zone"])
def test_the_day_on_which_the_clocks_go_back_has_25_hours_and_its_repeated_hour_is_averaged(written, step):
    times = pd.date_range("2026-10-05", "2026-11-09", freq=step, tz="Europe/Berlin")
    readings = 1_000 + (times - times[0]).total_seconds().to_numpy() / 3_600
    rows = frame(times if written == "with offsets" else times.tz_localize(None), readings)[::-1]
    zone = {"timezone": "Europe/Berlin"} if written == "with --timezone" else {}

    days = values(read(rows, keep_unusual=True, freq="D", agg="increase", **zone))
    np.testing.assert_allclose(days, np.where(days.index == "2026-10-25", 25, 24))
    hours = read(rows, keep_unusual=True, freq="h", agg="increase", **zone)
    np.testing.assert_allclose(values(hours), np.ones(35 * 24))
    assert "an hour twice" in kinds(hours)


@pytest.mark.parametrize(("freq", "short"), [("D", 23), ("2h", 1)])
def test_the_period_in_which_the_clocks_go_forward_is_an_hour_shorter(freq, short):
    times = pd.date_range("2026-03-09", "2026-04-13", freq="3h", tz="Europe/Berlin")
    times = times.union(times + pd.Timedelta(minutes=70))
    rows = frame(times.tz_localize(None), 1_000 + (times - times[0]).total_seconds() / 3_600)
    found = values(read(rows, keep_unusual=True, freq=freq, agg="increase", timezone="Europe/Berlin"))
    assert found.round(9).value_counts().to_dict() == {short + 1: len(found) - 1, short: 1}


def test_readings_at_the_ends_of_months_give_the_use_of_those_months():
    ends = pd.date_range("2023-12-31", periods=25, freq="ME")
    use = np.random.default_rng(0).uniform(200, 400, 25)
    months = values(read(frame(ends, np.cumsum(use)), agg="increase"))
    assert list(months.index) == list(ends[1:])
    np.testing.assert_allclose(months, use[1:])


def test_covariates_stay_and_a_second_counter_gets_its_increase():
    rng = np.random.default_rng(0)
    times = pd.date_range("2026-01-05", periods=24 * 35, freq="h")
    use, exits, warmth = use_after(times, rng), rng.uniform(1, 9, len(times)), rng.normal(size=len(times))
    rows = frame(times, register(use), holiday=(times.day % 9 == 0) * 1, exits=register(exits), warmth=warmth)
    rows.loc[24 * 28 + 1 :, ["y", "exits", "warmth"]] = np.nan
    found = read(rows, 7, freq="D", agg="increase")
    assert (found.known, found.past) == (("holiday",), ("exits", "warmth"))

    panel, by_day = found.panels[0], pd.DataFrame({"exits": exits, "warmth": warmth}, times).resample("D")
    known, past = panel.modalities
    np.testing.assert_array_equal(known.values[:, 0], pd.DatetimeIndex(panel.times).day % 9 == 0)
    expected = by_day.agg({"exits": "sum", "warmth": "mean"})[:28]
    np.testing.assert_allclose(past.values[:28], expected)


def test_what_was_observed_with_the_last_reading_is_not_taken_for_known_ahead():
    times = pd.date_range("2026-01-05", periods=200, freq="h")
    rng = np.random.default_rng(0)
    found = read(
        frame(times, register(use_after(times, rng)), warmth=rng.normal(size=200)), 1, agg="increase"
    )
    assert (found.known, found.past) == ((), ("warmth",))


@pytest.mark.parametrize(
    ("readings", "said"),
    [
        (np.random.default_rng(0).normal(50, 3, 200), "falls too often for a counter"),
        (9_000 - np.cumsum(np.random.default_rng(0).uniform(1, 9, 200)), "If it counts backwards"),
    ],
)
def test_what_is_no_counter_has_no_increase(readings, said):
    with pytest.raises(InvalidValueError, match=said):
        read(frame(pd.date_range("2026-01-05", periods=200, freq="h"), readings), agg="increase")


def test_two_counters_under_one_name_are_not_mixed():
    times = pd.date_range("2026-01-05", periods=200, freq="h")
    rows = pd.concat([frame(times, np.arange(200.0) * k + 1_000 * k) for k in (1, 2)])
    with pytest.raises(InvalidValueError, match=r"different readings for .* --series"):
        read(rows, agg="increase")


def on_change(rng, days=40, standby=0.0):
    """Return the rows of a pump that runs for some hours on working days, and its power in each minute."""
    minutes = pd.date_range("2026-01-05", periods=1_440 * days, freq="min")
    power = pd.Series(standby, minutes)
    for day in pd.bdate_range(minutes[0], minutes[-1]):
        start = day + pd.Timedelta(minutes=int(rng.integers(300, 400)))
        for _ in range(rng.integers(10, 60)):
            end = start + pd.Timedelta(minutes=int(rng.integers(2, 20)))
            power[start:end], start = 30 + rng.normal(), end
    changes = power[power.diff() != 0]
    return frame(changes.index, changes.to_numpy()), power


@pytest.mark.parametrize("freq", ["h", "D"])
@pytest.mark.parametrize("seed", range(3))
def test_a_level_that_is_logged_on_change_has_the_mean_of_its_minutes(seed, freq):
    rows, power = on_change(np.random.default_rng(seed), days=19, standby=0.4 * seed)
    rows = rows.assign(speed=50 * rows["y"])
    found = read(rows.sample(frac=1, random_state=0), freq=freq, agg="time-mean")
    panel, means = found.panels[0], values(found)
    truth = power.resample(freq).mean()[means.index[0] : rows["ds"].max().floor(freq)][:-1]
    assert list(means.index) == list(truth.index)
    np.testing.assert_allclose(means, truth, atol=1e-9)
    np.testing.assert_allclose(panel.modalities[0].values[:, 0], 50 * truth, atol=1e-9)


def test_a_level_is_not_held_through_an_outage_unless_that_is_confirmed():
    rows, _ = on_change(np.random.default_rng(0), days=70, standby=0.4)
    rows = rows[~rows["ds"].between("2026-02-03 07:00", "2026-02-20")]
    found = read(rows, freq="D", agg="time-mean")
    days = values(found)
    assert list(days.index[days.isna()]) == list(pd.date_range("2026-02-03", "2026-02-20"))
    assert any(weight_of(note) is Weight.DECISIVE and "--keep-unusual" in note for note in found.doubts)
    assert values(read(rows, keep_unusual=True, freq="D", agg="time-mean"))["2026-02-10"] > 25


def test_regular_rows_have_their_plain_mean_also_on_the_last_day():
    times = pd.date_range("2026-01-05", periods=24 * 20, freq="h")
    level = pd.Series(np.random.default_rng(0).normal(50, 3, len(times)), times)
    days = values(read(frame(times, level.to_numpy()), freq="D", agg="time-mean"))
    np.testing.assert_allclose(days, level.resample("D").mean())


def test_a_level_that_has_not_changed_of_late_holds_until_the_tables_end():
    rows, _ = on_change(np.random.default_rng(0), standby=0.4)
    resting = rows[rows["ds"] < rows["ds"].max().floor("D") - pd.Timedelta(days=1)].assign(unique_id="b")
    found = read(pd.concat([rows, resting]), keep_unusual=True, freq="D", agg="time-mean")
    assert values(found, 1).index[-1] == values(found, 0).index[-1]
    assert values(found, 1).iloc[-1] == pytest.approx(0.4)


def hourly_register():
    times = pd.date_range("2026-01-05", periods=24 * 40, freq="h")
    return frame(times, register(use_after(times, np.random.default_rng(0))))


def test_readings_are_summed_only_once_that_is_confirmed():
    with pytest.raises(InvalidValueError, match=r"hardly ever falls.*--agg increase.*--keep-unusual"):
        read(hourly_register(), freq="D", agg="sum")
    assert len(values(read(hourly_register(), keep_unusual=True, freq="D", agg="sum"))) == 40


@pytest.mark.parametrize("timing", [{}, {"freq": "D", "agg": "mean"}, {"freq": "D", "agg": "last"}])
def test_readings_run_as_levels_without_a_doubt(timing):
    assert read(hourly_register(), **timing).doubts == ()


def test_a_days_receipts_that_are_sorted_by_amount_are_no_counter():
    amounts = np.sort(np.random.default_rng(0).uniform(5, 90, (40, 60)), axis=1)
    found = read(frame(pd.date_range("2026-01-05", periods=40).repeat(60), amounts.ravel()), agg="sum")
    np.testing.assert_allclose(values(found), amounts.sum(axis=1))


def test_a_node_takes_the_increase_in_its_federations_periods(tmp_path):
    rows = hourly_register()
    rows.drop(columns="unique_id").to_csv(tmp_path / "meter.csv", index=False)
    member = read_member(Source(str(tmp_path / "meter.csv"), agg="increase"), Basis("y", "", DAY, (1,)))
    np.testing.assert_allclose(member.panels[0].target, np.diff(rows["y"][::24]))


@pytest.mark.parametrize("seed", range(3))
def test_amounts_that_vary_much_are_not_taken_for_a_counter_that_is_often_reset(seed):
    amounts = np.random.default_rng(seed).gamma(1.5, 8_000, 366).round()
    with pytest.raises(InvalidValueError, match="falls too often"):
        read(frame(pd.date_range("2026-01-01", periods=366), amounts), agg="increase")


def test_flicker_in_the_last_digit_changes_neither_the_increase_nor_the_question():
    rng = np.random.default_rng(0)
    times = pd.date_range("2026-01-05", periods=1_440 * 15 + 1, freq="min")
    true = 158 + np.arange(len(times)) * 10 / 1_440
    rows = frame(times, (true + rng.uniform(-0.04, 0.04, len(times))).round(1))
    np.testing.assert_allclose(values(read(rows, freq="D", agg="increase")), np.full(15, 10), atol=0.11)
    with pytest.raises(InvalidValueError, match="hardly ever falls"):
        read(rows, freq="D", agg="sum")


def test_a_correction_is_subtracted_from_its_month():
    days = pd.date_range("2024-12-31", "2026-06-30")
    new = np.random.default_rng(0).uniform(50, 150, len(days))
    new[100:106] = [0, 0, -120, 0, 0, 0]
    found = read(frame(days, 9_000 + new.cumsum()), freq="ME", agg="increase")
    np.testing.assert_allclose(values(found), pd.Series(new, days).resample("ME").sum()[1:])


def test_a_daily_counter_that_is_read_only_in_working_hours_gives_each_days_last_reading():
    times = pd.date_range("2026-01-05", periods=24 * 30, freq="h")
    times = times[(times.hour >= 7) & (times.hour < 19)]
    today = (
        pd.Series(np.random.default_rng(0).uniform(20, 60, len(times)), times).groupby(times.date).cumsum()
    )
    found = read(frame(times, today.to_numpy()), freq="D", agg="increase")
    np.testing.assert_allclose(values(found), today.resample("D").last()[1:-1])


def test_zeros_at_the_ends_of_a_register_are_no_readings():
    rows = hourly_register()
    rows.loc[[*range(5), *range(len(rows) - 9, len(rows))], "y"] = 0
    hours = values(read(rows, agg="increase"))
    np.testing.assert_allclose(hours, np.diff(rows["y"][5:-9]))


def test_a_stale_reading_that_comes_back_does_not_displace_the_good_ones_after_a_reset():
    times = pd.date_range("2026-01-05", periods=24 * 30 + 1, freq="h")
    rain = np.zeros(len(times))
    rain[5:200:9], rain[345] = 0.3, 4
    readings = register(rain, 1_500)
    readings[300:] -= readings[299] - 9.6
    readings[[325, 400]] = readings[299]
    days = values(read(frame(times, readings), keep_unusual=True, freq="D", agg="increase"))
    assert days["2026-01-19"] == pytest.approx(4)


def test_hours_that_a_logger_skips_every_night_get_their_share_and_are_not_closed():
    rows = hourly_register()
    hours = values(read(rows[rows["ds"].dt.hour != 2], agg="increase"))
    assert hours.notna().all()
    assert hours.sum() == pytest.approx(np.ptp(rows["y"]))
