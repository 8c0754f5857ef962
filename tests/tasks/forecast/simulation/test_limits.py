"""What is beyond the limits is refused before any work, in the same words in Python and by the command."""

import json
import tracemalloc

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import daily

import ledgerfed as lf
from ledgerfed.cli.app import run
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model import predict, views


def wide(series, rows=2):
    values = np.random.default_rng(0).random((rows, series))
    return pd.DataFrame(values, pd.date_range("2025", periods=rows, name="ds")).add_prefix("s")


def long(series):
    return pd.DataFrame({"unique_id": range(series), "ds": pd.Timestamp("2025"), "y": 1.0})


@pytest.fixture(scope="module")
def fed():
    return lf.simulate(daily(60, ("east",)), 2, privacy="open")


@pytest.mark.parametrize(
    ("h", "said"),
    [
        (100_000, "the horizon is 100,000 rows, and the limit is 1,000"),
        *((h, f"a whole number, 1 or more, got {h!r}") for h in (0, -1, 2.5, "week", True)),
    ],
)
def test_a_horizon_beyond_the_limits_is_refused_everywhere(fed, h, said):
    for ask in (lambda h: lf.simulate(daily(9), h, privacy="open"), fed.forecast, fed.cross_validation):
        with pytest.raises(InvalidValueError, match=said):
            ask(h)
    with pytest.raises(InvalidValueError, match=said):
        predict.forecast_all([], None, None, h)


@pytest.mark.parametrize("command", ["simulate", "compare"])
def test_the_commands_refuse_a_horizon_in_the_same_words(command, capsys):
    assert run([command, "--horizon", "1001"]) == 2
    assert "the horizon is 1,001 rows, and the limit is 1,000" in capsys.readouterr().err


def test_more_series_than_can_be_members_are_refused_with_the_ways_to_group_them(tmp_path, capsys):
    with pytest.raises(
        InvalidValueError, match=r"1,025 series.*limit is 1,024.*member_col.*n_members"
    ) as found:
        lf.simulate(long(1025), 7, privacy="open")
    wide(1025).to_csv(tmp_path / "wide.csv")
    assert run(["simulate", str(tmp_path / "wide.csv")]) == 2
    command = f"ledgerfed simulate {tmp_path / 'wide.csv'} --members 20"
    assert capsys.readouterr().err == f"ledgerfed: {found.value}:\n  {command}\n"


@pytest.mark.parametrize(
    ("series", "options", "said"),
    [
        (5001, {"h": 1000, "n_members": 20}, "make 5,001,000 forecasts, and the limit is 5,000,000"),
        (201, {"h": 1, "workspace": "unused"}, "201 series.* on a ledger, and the limit is 200"),
        (100_001, {"h": 1, "n_members": 20}, "100,001 series, and the limit is 100,000"),
    ],
)
def test_what_would_exhaust_memory_or_gas_is_refused(series, options, said):
    with pytest.raises(InvalidValueError, match=said):
        lf.simulate(long(series), **options)


@pytest.mark.parametrize(
    ("windows", "said"), [(10**9, "ask for fewer windows"), (40, "needs the newest 80 rows.* has 60")]
)
def test_more_windows_than_can_be_tested_are_refused(fed, windows, said):
    with pytest.raises(InvalidValueError, match=said):
        fed.cross_validation(n_windows=windows)


def test_a_long_series_is_forecast_far_ahead_from_its_newest_rows_and_that_is_said(monkeypatch):
    monkeypatch.setattr(views, "MOST_PATHS", 50 * 200)
    table = daily(900, ("east",))
    found = lf.simulate(table, 50, privacy="open").forecasts()
    assert any("only the newest 200 rows are used" in note for note in found.notes)
    assert found.found[0].times[0] == table.ds.max() + pd.Timedelta(days=1)
    assert found.found[0].mean.mean() == pytest.approx(table.y.mean(), abs=10)


@pytest.mark.slow
def test_the_longest_horizon_on_a_long_series_takes_less_than_two_gigabytes():
    fed = lf.simulate(daily(30_000, ("east",)), 1000, privacy="open")
    tracemalloc.start()
    try:
        assert len(fed.forecasts(level=[80]).found[0].mean) == 1000
        assert len(fed.compare()) == 1
        assert tracemalloc.get_traced_memory()[1] < 2e9
    finally:
        tracemalloc.stop()


@pytest.mark.slow
@pytest.mark.filterwarnings("error::RuntimeWarning")
def test_a_confirmed_date_centuries_later_gets_a_forecast(tmp_path, capsys):
    table = daily(300, ("east",))
    table.loc[300] = "east", pd.Timestamp("2205-01-01"), 99.0
    table.to_csv(tmp_path / "far.csv", index=False)
    assert run(["simulate", str(tmp_path / "far.csv"), "--keep-unusual", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["forecasts"]
    assert found["ds"][0].startswith("2205-01-02")
    assert all(40 < value < 160 for value in found["ledgerfed"])
