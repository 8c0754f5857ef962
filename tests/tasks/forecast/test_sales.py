"""Forecasts of generated sales with promotions, peaks and seasons without a sale, as a user gets them."""

import numpy as np
import pandas as pd
import pytest
from dateutil import easter as reference

import ledgerfed as lf
from ledgerfed.tasks.forecast.model.easter import orthodox, western
from ledgerfed.tasks.forecast.model.last_season import has_moved

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
WEEK = np.array([1, 0.9, 0.9, 1, 1.2, 1.5, 0.7])


def drawn(mean, noise=0.06):
    rng = np.random.default_rng(7)
    return rng.poisson(mean * np.exp(noise * rng.normal(size=len(mean))))


def forecast(times, values, h, options=None, **known):
    """Return the forecast of the last `h` rows, and the notes."""
    table = pd.DataFrame({"ds": times, "y": values, **known})
    future = table[-h:].drop(columns="y") if known else None
    made = lf.simulate(table[:-h].dropna(), h, X_df=future, privacy="open", **options or {}).forecasts(
        level=[80]
    )
    return made.found[0], " ".join(made.notes)


def promotions(days, after):
    """Return days with ten promoted ones in fifty; the last spell is strongest, and ends `after` early."""
    times, promo = pd.date_range(end="2024-05-12", periods=days), (np.arange(days) % 50 >= 40) * 1
    promo[-20:] = np.arange(20) < 20 - after
    return (
        times,
        promo,
        20 * WEEK[times.day_of_week] * (1 + promo * np.where(np.arange(days) > days - 30, 5, 1)),
    )


def test_the_week_after_a_strong_promotion_is_a_usual_one():
    times, promo, mean = promotions(300, after=7)
    found, _ = forecast(times, drawn(mean), 7, promo=promo)
    assert found.mean == pytest.approx(mean[-7:], rel=0.3)


def test_a_strong_promotion_that_goes_on_stays_strong():
    times, promo, mean = promotions(300, after=0)
    found, _ = forecast(times, drawn(mean), 7, promo=promo)
    assert found.mean.mean() == pytest.approx(mean[-7:].mean(), rel=0.15)


def test_promoted_days_have_the_intervals_of_earlier_promotions():
    times, promo = pd.date_range(end="2024-05-12", periods=404), (np.arange(404) % 25 < 4) * 1
    lift = np.random.default_rng(0).uniform(0.5, 3.5, 17)[np.arange(404) // 25]
    found, _ = forecast(times, drawn(100 * (1 + promo * lift), 0.02), 8, promo=promo)
    lower, upper = found.bands[80]
    assert (upper - lower)[4:].min() > 4 * (upper - lower)[:4].max()
    assert ((lower[4:] < 230) & (upper[4:] > 370)).all()


@pytest.mark.parametrize("level", [1, 0.5], ids=["calm", "after a shift"])
def test_the_fourth_black_friday_is_a_peak_and_the_days_around_it_are_not(level):
    times = pd.date_range(end="2023-11-28", periods=1120)
    is_peak = (times.month == 11) & (times.day_of_week == 4) & (times.day >= 23) & (times.day <= 29)
    levels = np.interp(range(1120), [1080, 1095], [1, level])
    mean = 100 * WEEK[times.day_of_week] * (1 + 14 * is_peak) * levels
    found, _ = forecast(times, drawn(mean), 7)
    assert found.mean[2] > 0.75 * mean[-5]
    assert np.delete(found.mean, 2) == pytest.approx(np.delete(mean[-7:], 2), rel=0.35)


@pytest.mark.parametrize(("freq", "rows", "h"), [("W", 175, 12), ("D", 1200, 60)])
def test_a_product_that_sells_in_one_season_gets_its_peak_and_an_interval_around_it(freq, rows, h):
    times = pd.date_range(end="2024-03-24", periods=rows, freq=freq)
    mean = (250 * np.exp(-(((times.day_of_year.to_numpy() - 50) / 14) ** 2))).round()
    found, _ = forecast(times, drawn(mean), h)
    peak, (lower, upper) = mean[-h:].argmax(), found.bands[80]
    assert np.abs(found.mean - mean[-h:]).max() < 0.25 * mean.max()
    assert 100 < lower[peak] < mean[-h:][peak] < upper[peak] < 400


@pytest.mark.parametrize(
    ("freq", "method", "country"),
    [("W", reference.EASTER_WESTERN, "DE"), ("D", reference.EASTER_ORTHODOX, None)],
)
def test_easter_has_an_effect_of_its_own(freq, method, country):
    feasts = [reference.easter(year, method) for year in range(2018, 2025)]
    times = pd.date_range(feasts[1], feasts[-1] + pd.Timedelta(days=21), freq=freq)
    mean, h = 500 * (1 + np.isin(times.date, feasts)), 5 if freq == "W" else 28
    found, _ = forecast(times, drawn(mean), h, {"country": country})
    assert found.mean == pytest.approx(mean[-h:], rel=0.2)


def test_the_dates_of_easter_are_those_of_dateutil():
    years = np.arange(1600, 2400)
    for ours, method in (western, reference.EASTER_WESTERN), (orthodox, reference.EASTER_ORTHODOX):
        assert ours(years).tolist() == [reference.easter(int(year), method) for year in years]


def test_absent_days_that_may_be_zeros_are_refused_with_the_option_that_makes_the_forecast_right():
    times = pd.date_range(end="2024-05-12", periods=300)
    sold = drawn(np.full(300, 0.7))
    sold[-8] = 1
    only_sales = np.where(sold > 0, sold, np.nan)
    with pytest.raises(lf.InvalidValueError, match="--agg sum"):
        forecast(times, only_sales, 7)
    found, notes = forecast(times, only_sales, 7, {"agg": "sum"})
    assert found.mean.mean() == pytest.approx(0.7, abs=0.2)
    assert "agg=" not in notes
    assert "agg=" not in forecast(times, only_sales + 100, 7)[1]


def test_a_level_has_moved_after_five_days_and_not_in_a_long_weekend_or_in_noise():
    calm = np.resize(100 * WEEK, 200)
    assert not has_moved(np.where((np.arange(200) - 190) // 4 == 0, 0, calm), 7, 200)[42:].any()
    assert np.flatnonzero(has_moved(np.where(np.arange(200) < 190, calm, 0), 7, 200))[42] == 194
    assert has_moved(drawn(calm / 20, 0.5) * 1.0, 7, 200)[42:].mean() < 0.02
