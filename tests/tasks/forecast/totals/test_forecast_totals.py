"""Totals equal the sums of the forecasts, and their intervals come from the past errors of the same totals.

All series are generated.
"""

import warnings

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.totals.total import read_total

LOWER, UPPER = "ledgerfed-lo-80", "ledgerfed-hi-80"
pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def shops(times, seed=0, names="ab"):
    """Return the rows of one firm's shops, with noise of standard deviation 5 around 100."""
    random = np.random.default_rng(seed)
    return pd.concat(
        pd.DataFrame({"firm": "f", "unique_id": name, "ds": times, "y": random.normal(100, 5, len(times))})
        for name in names
    ).reset_index(drop=True)


def days(rows, end="2025-03-09"):
    """Return days that end on a Sunday."""
    return pd.date_range(end=end, periods=rows)


def simulated(df, h, **options):
    return lf.simulate(df, h, **{"member_col": "firm", "family": "ar", "rounds": 0, **options})


def with_warnings(federation, **options):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        totals = federation.forecast(level=[80], **options)
    return totals, " ".join(str(warning.message) for warning in caught)


CALENDARS = [
    ("6h", None, "D"),
    ("h", "America/New_York", "D"),
    ("D", None, "W"),
    ("D", None, "W-SAT"),
    ("D", None, "MS"),
    ("B", None, "W"),
    ("B", None, "ME"),
    ("MS", None, "QS"),
    ("ME", None, "YE"),
]


@pytest.mark.parametrize(("seed", "calendar"), [*enumerate(CALENDARS)])
def test_totals_equal_the_sums_that_pandas_makes_of_the_forecasts_of_whole_periods(seed, calendar):
    freq, zone, period = calendar
    random = np.random.default_rng(seed)
    start = pd.Timestamp("2025-03-04") + pd.Timedelta(days=int(random.integers(2)))
    horizon, known = int(random.integers(62, 70)), int(random.integers(60, 90))
    grid = pd.date_range(start, periods=known + horizon + 1, freq=freq, tz=zone)
    df = shops(grid[:known], seed)
    df = df.drop([*random.choice(known - 1, 3), len(df) - 1])  # gaps, and the second shop reports late
    federation = simulated(df, horizon)
    rows = federation.forecast()
    is_outside = pd.Series(~grid.isin(rows["ds"]), grid).resample(period).max()
    whole = is_outside.index[~is_outside.astype(bool)]

    sums = rows.pivot(index="ds", columns="unique_id", values="ledgerfed").resample(period).sum().loc[whole]
    totals = federation.forecast(total=period).pivot(index="ds", columns="unique_id", values="ledgerfed")
    assert [*totals.index] == [*whole] != []
    np.testing.assert_allclose(totals, sums, rtol=1e-12)
    both = federation.forecast(total=["series", period])
    assert [*both.columns] == ["firm", "ds", "ledgerfed"]
    assert [*both["ds"]] == [*whole]
    np.testing.assert_allclose(both["ledgerfed"], sums.sum(axis=1), rtol=1e-12)


def test_each_member_has_its_own_total_of_all_three_forecasts():
    df = pd.concat([shops(days(40)), shops(days(40), 1, "c").assign(firm="g")])
    federation = simulated(df, 3)
    a, b, c = federation.forecasts().found
    f, g = federation.forecasts(total="series").found
    assert (f.series, g.series) == ("f", "g")
    for name in ("mean", "alone", "naive"):
        assert [*getattr(f, name)] == [*getattr(a, name) + getattr(b, name)]
        assert [*getattr(g, name)] == [*getattr(c, name)]


@pytest.mark.parametrize(("last", "hours"), [("2025-03-29 23:00", 23), ("2025-10-25 23:00", 25)])
def test_a_day_on_which_the_clock_changes_has_its_own_number_of_hours(last, hours):
    times = pd.date_range(end=last, periods=48, freq="h", tz="Europe/Berlin")
    federation = simulated(shops(times, names="a").assign(y=2.0), 30)
    totals = federation.forecast(h=hours, total="D")
    assert [*totals["ledgerfed"]] == [2.0 * hours]
    assert [*totals["ds"]] == [times[-1] + pd.Timedelta(hours=1)]
    with pytest.raises(InvalidValueError, match=f"no whole period of 1 day; ask for a horizon of {hours} or"):
        federation.forecast(h=hours - 1, total="D")


def test_a_day_without_a_midnight_is_dated_by_its_first_hour():
    times = pd.date_range(end="2025-09-06 23:00", periods=48, freq="h", tz="America/Santiago")
    totals = simulated(shops(times, names="a").assign(y=2.0), 24).forecast(total="D")
    assert [time.isoformat() for time in totals["ds"]] == ["2025-09-07T01:00:00-03:00"]


def test_counted_rows_have_totals_over_a_number_of_steps():
    federation = simulated(shops(np.arange(50), names="a"), 10)
    totals, rows = federation.forecast(total=4), federation.forecast()["ledgerfed"]
    assert [*totals["ds"]] == [50, 54]
    np.testing.assert_allclose(totals["ledgerfed"], [rows[:4].sum(), rows[4:8].sum()])


def test_closed_days_add_nothing_and_leave_the_interval_its_width():
    df = shops(days(300))
    federation = simulated(df[(df["unique_id"] == "a") | (df["ds"].dt.day_of_week < 5)], 7)
    rows, weeks = federation.forecast(), federation.forecast(level=[80], total="W")
    assert [*rows.groupby("unique_id").size()] == [7, 5]
    np.testing.assert_allclose(weeks["ledgerfed"], rows.groupby("unique_id")["ledgerfed"].sum())
    over_noise = (weeks[UPPER] - weeks["ledgerfed"]) / (1.28 * 5 * np.sqrt([7, 5]))
    assert over_noise.between(0.9, 1.5).all()  # the model's own errors add to the noise
    np.testing.assert_allclose(
        federation.forecast(total="series")["ledgerfed"], rows.groupby("ds")["ledgerfed"].sum()
    )


@pytest.mark.parametrize(("correlation", "deviation"), [(1, 10), (0, 50**0.5), (-1, 0)])
def test_the_interval_of_a_total_over_series_follows_their_correlation(correlation, deviation):
    df = shops(days(400))
    if correlation:
        df.loc[400:, "y"] = 100 + correlation * (df["y"].to_numpy()[:400] - 100)
    totals = simulated(df, 2).forecast(level=[80], total="series")
    np.testing.assert_allclose(totals[UPPER] - totals["ledgerfed"], 1.28 * deviation, rtol=0.15, atol=0.5)


def test_gaps_in_many_series_leave_their_total_its_interval():
    df = shops(days(300), names="abcd")
    is_kept = (np.random.default_rng(1).random(len(df)) > 0.1) | (df["ds"] == df["ds"].max())
    totals = simulated(df[is_kept], 7).forecast(level=[80], total=["W", "series"])
    np.testing.assert_allclose(totals[UPPER] - totals["ledgerfed"], 1.28 * 5 * 28**0.5, rtol=0.3)


def test_errors_of_a_series_in_logarithms_are_added_in_its_unit_at_its_present_level():
    df = shops(days(400), names="a")
    federation = simulated(df.assign(y=df["y"] * np.exp(np.arange(400) / 100)), 7)
    assert any("logarithm" in note for note in federation.notes)
    totals = federation.forecast(level=[80], total="W")
    assert 0.02 < totals[UPPER][0] / totals["ledgerfed"][0] - 1 < 0.1


def test_the_interval_of_rare_demand_ends_at_zero():
    demand = np.random.default_rng(0).binomial(1, 0.08, 200) * 3.0
    totals = simulated(shops(days(200), names="a").assign(y=demand), 7).forecast(level=[95], total="W")
    assert totals["ledgerfed-lo-95"][0] == 0 < totals["ledgerfed"][0] < totals["ledgerfed-hi-95"][0]


def test_a_total_with_too_few_past_errors_has_no_interval_and_a_warning():
    df = pd.concat([shops(days(90), names="a"), shops(days(28), names="b")])
    totals, said = with_warnings(simulated(df, 7), total="W")
    assert totals[[LOWER, UPPER]].isna().to_numpy().tolist() == [[False, False], [True, True]]
    assert "no prediction interval for totals of f / b:" in said


@pytest.mark.parametrize("times", [days(40, "2025-01-19"), days(210)[6::7]], ids=["ended", "weekly"])
def test_a_total_names_the_series_that_it_leaves_out(times):
    df = pd.concat([shops(days(90), names="a"), shops(times, names="b")])
    federation = simulated(df, 2)
    totals, said = with_warnings(federation, total="series")
    assert [*totals["ledgerfed"]] == [*federation.forecast()["ledgerfed"]]
    assert "the totals leave out the series without a forecast: f / b" in said


def test_series_that_are_members_by_themselves_are_not_added_up():
    federation = simulated(shops(days(30)).drop(columns="firm"), 1, member_col=None)
    totals, said = with_warnings(federation, total="series")
    assert [*totals["unique_id"]] == ["a", "b"]
    assert "each member has one series" in said


@pytest.mark.parametrize(
    ("total", "rows", "words"),
    [
        ("D", "1 day", "add nothing up; give a longer period"),
        ("h", "1 business day", "add nothing up"),
        ("MS", "1 week", "rows of 1 week do not add up to periods of 1 month"),
        ("D", "5 hours", "do not add up"),
        ("3D", "1 business day", "do not add up"),
        ("W", "1 step", "the rows have no dates"),
        (7, "1 day", "the rows have dates"),
        ("sum", "1 day", "or the word series, got 'sum'"),
        (["D", "series", "W"], "1 hour", "one period, got 'D' and 'W'"),
    ],
)
def test_a_total_that_the_rows_cannot_have_is_refused(total, rows, words):
    with pytest.raises(InvalidValueError, match=words):
        read_total(total).require_suits(Frequency.from_words(rows))
