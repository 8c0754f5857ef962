"""The accuracy benchmark's arithmetic is right, and no held-out value reaches a model."""

from __future__ import annotations

import json
from dataclasses import replace

import holidays
import numpy as np
import pandas as pd
import pytest
from scipy import stats

from benchmarks.forecast import accuracy
from benchmarks.forecast import accuracy_data as data
from benchmarks.forecast import accuracy_report as figures
from benchmarks.forecast import accuracy_rivals as rivals

ROUNDS = figures.Rounds(certified=2, aborted=1, updates=8, refused=2)


def monthly(values, h, name="a"):
    times = pd.date_range("2020-01-01", periods=len(values), freq="MS")
    return data.case(pd.Series(values, times, name=name), h, (12,))


def scored(federation, unit=1.0, **errors):
    """Return a case whose true values are 10 and 10, and whose forecasts miss them by `errors`."""
    case = monthly(unit * np.array([9.0, 11.0, 10.0, 10.0]), 2)
    forecasts = {name: case.truth + unit * error for name, error in errors.items()}
    return figures.Scored(
        case, str(federation), forecasts, (unit * np.array([10, 11]), unit * np.array([12, 12]))
    )


def test_the_interval_of_a_geometric_mean_is_students_on_the_logarithms():
    own, other = np.random.default_rng(0).uniform(1, 2, (2, 12))
    found = figures.geometric_ratio(own, other, np.arange(12))
    expected = np.exp(stats.ttest_1samp(np.log(own / other), 0).confidence_interval())
    assert (found.value, found.low, found.high) == pytest.approx((stats.gmean(own / other), *expected))


def test_repeating_cases_within_their_federation_does_not_narrow_the_interval():
    own, other = np.random.default_rng(0).uniform(1, 2, (2, 6))
    once = figures.geometric_ratio(own, other, np.arange(6))
    repeated = figures.geometric_ratio(own.repeat(5), other.repeat(5), np.arange(6).repeat(5))
    assert (repeated.low, repeated.high) == pytest.approx((once.low, once.high))


def test_an_exact_forecast_does_not_make_the_geometric_mean_zero():
    assert figures.geometric_ratio(np.array([0.0, 3.0]), np.array([1.0, 2.0]), [0, 0]).text(".2f") == "1.50"


def test_a_series_in_large_units_weighs_no_more_in_bias_and_rmsse():
    cases = [scored(0, own=-3, rival=2), scored(1, unit=1000, own=1, rival=6)]
    assert figures.bias(cases, "own").value == pytest.approx(-0.1)
    assert figures.rmsse_ratio(cases, "own", "rival").value == pytest.approx(0.5)


def test_the_tables_tell_the_best_rival_of_the_set_from_the_best_of_each_series():
    cases = [scored(0, ledgerfed=2, alone=4, A=1, B=8), scored(0, ledgerfed=2, alone=4, A=16, B=1)]
    text = figures.report([figures.Result("set", "monthly", ("A", "B"), cases, [ROUNDS], ["c: short"], 3.0)])
    assert "| set | 2 | B | **0.707** | 0.500 | 0.707 | 2.000 | 0.444 |" in text
    assert "| set | 2 | B | **1.414** | 1.000 | 1.414 | 4.000 | 0.889 |" in text
    assert "| set | 0.500 | +20.0 | +40.0 | +45.0 | 50.0 |" in text
    assert "| set | 2 of 8 (25.0 %) | 1 of 3 | 1 | 1.00 |" in text
    assert "- set, c: short" in text


def test_the_median_of_four_weeks_ignores_a_holiday_and_continues_the_week():
    y = np.resize([1.0, 2.0, 3.0], 17)
    y[-2] = 0
    assert rivals.four_week_median(y, week=3, h=4).tolist() == [3, 1, 2, 3]


def test_the_cache_returns_a_forecast_only_for_its_rival_and_history(tmp_path):
    case = monthly(np.arange(9.0), 2)
    rivals.Cache(tmp_path / "cache").put("MSTL", case, np.array([0.1, 0.2, 0.3]))
    cache = rivals.Cache(tmp_path / "cache")
    assert cache.get("MSTL", case).tolist() == [0.1, 0.2]
    assert cache.get("ADIDA", case) is None
    assert cache.get("MSTL", replace(case, y=case.y + 1)) is None
    assert cache.get("MSTL", replace(case, truth=np.zeros(4))) is None


def test_origins_after_a_holiday_have_one_in_the_week_before_and_ordinary_ones_have_none():
    days, free = pd.date_range("2013-03-01", "2013-12-01"), holidays.country_holidays("US")
    for after in (True, False):
        found = data.origins(days, free, after_holiday=after)
        assert len(found) >= 4
        for origin in found:
            assert any(day in free for day in pd.date_range(end=origin, periods=8)[:-1]) == after
            assert not any(day in free for day in pd.date_range(origin, periods=7))


def test_the_parts_share_no_series_and_ledgerfed_sees_only_histories_that_end_together(tmp_path):
    rng = np.random.default_rng(0)
    entries = {
        n: {"sn": [f"Y{n}"], "period": ["YEARLY"], "x": [*rng.normal(50, 2, 30 + n)], "xx": [999.0] * 3}
        for n in range(8)
    }
    (tmp_path / "m1_data.json").write_text(json.dumps(entries))
    [chosen], [reported] = (data.federations("m1-yearly", tmp_path, part) for part in data.PARTS)
    assert [case.name for case in chosen + reported] == [f"Y{n}" for n in (0, 2, 4, 6, 1, 3, 5, 7)]
    given = accuracy.histories(reported)
    assert given["y"].max() < 999
    assert given.groupby("unique_id")["ds"].max().nunique() == 1

    cache = rivals.Cache(None)
    for rival in data.SETS["m1-yearly"].rivals:
        for case in reported:
            cache.put(rival, case, case.truth)
    outcome = accuracy.federated(reported)
    late = replace(reported[0], future=reported[0].future + 1)
    found = accuracy.result("m1-yearly", [(late, *reported[1:])], [outcome], cache)
    assert [line[:2] for line in found.missing] == ["Y1"]
    assert [one.rmse(figures.TOGETHER) for one in found.scored] == pytest.approx([949] * 3, abs=10)
