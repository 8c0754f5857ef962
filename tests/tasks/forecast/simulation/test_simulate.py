"""Somebody with a data frame gets forecasts, and learns what joining is worth and who was refused."""

import re
from pathlib import Path

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.forecast.daily_series import NAMES, daily
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError


@pytest.fixture(scope="module")
def attacked():
    return lf.simulate(daily(200), h=7, byzantine={"west": "sign flip"})


@pytest.mark.slow
def test_every_member_gets_the_rows_that_come_next_with_nested_bands(attacked):
    forecast = attacked.forecast(level=[95, 80])
    assert list(forecast.columns) == [
        *("unique_id", "ds", "ledgerfed"),
        *("ledgerfed-lo-80", "ledgerfed-hi-80", "ledgerfed-lo-95", "ledgerfed-hi-95"),
    ]
    assert set(forecast["unique_id"]) == set(NAMES)
    tomorrow = pd.Timestamp("2025-01-01") + pd.Timedelta(days=200)
    assert (forecast.groupby("unique_id")["ds"].min() == tomorrow).all()
    assert (forecast.groupby("unique_id").size() == 7).all()
    inner, outer = forecast["ledgerfed-hi-80"], forecast["ledgerfed-hi-95"]
    assert (forecast["ledgerfed"] < inner).all()
    assert (inner < outer).all()


def test_a_single_series_is_forecast_alone_and_the_reason_is_said(tmp_path):
    one = daily(200, ("east",)).rename(columns={"ds": "day", "y": "riders"}).drop(columns="unique_id")
    one["holiday"] = 0
    one.to_csv(tmp_path / "east.csv", index=False)
    done = called("simulate", str(tmp_path / "east.csv"), "--json")
    assert done.code == 0, done.err
    assert set(done.document["forecasts"]["series"]) == {"east"}
    assert (
        "a federation needs 2 members, the table has 1 (east): each has only its local forecast"
        in done.document["notes"]
    )
    (errors,) = done.document["errors"]
    assert errors["alone"] < errors["naive"]


@pytest.mark.slow
def test_forecasts_follow_the_week(attacked):
    forecast = attacked.forecast()
    weekend = forecast["ds"].dt.day_of_week >= 5
    means = forecast.groupby(["unique_id", weekend])["ledgerfed"].mean().unstack()
    assert (means[True] < means[False] - 10).all()


@pytest.mark.slow
def test_a_falsified_model_is_refused_with_the_reason_in_words_and_nobody_else_is(attacked):
    refused = attacked.refused
    assert set(refused["unique_id"]) == {"west"}
    assert list(refused["round"]) == [1, 2]
    reason = "it sent an update whose numbers contradict each other"
    assert f"west was rejected in round 1, 2: {reason}" in repr(attacked)


@pytest.mark.slow
def test_members_with_short_histories_forecast_better_together():
    compared = lf.simulate(daily(90), h=3, privacy="open").compare()
    ratio = np.exp(np.log(compared["together"] / compared["alone"]).mean())
    assert ratio < 0.99


@pytest.mark.slow
def test_minutes_of_less_than_a_day_are_compared_with_the_last_value():
    table = daily(90, NAMES[:4])
    table["ds"] = table["ds"].min() + pd.to_timedelta(table.groupby("unique_id").cumcount(), "min")
    assert lf.simulate(table, h=5, privacy="open").compare()["naive"].gt(0).all()


@pytest.mark.slow
def test_a_tested_forecast_knows_nothing_of_the_rows_it_is_tested_on():
    df = daily(160, NAMES[:4])
    before = lf.simulate(df, h=2, privacy="open").cross_validation(level=[80])
    cutoff = before["cutoff"].min()
    changed = df.assign(y=df["y"].where(df["ds"] <= cutoff, df["y"] + 50))
    after = lf.simulate(changed, h=2, privacy="open").cross_validation(level=[80])
    first = before["cutoff"] == cutoff
    for name in ("ledgerfed", "ledgerfed-lo-80", "alone", "naive"):
        assert np.allclose(before[first][name], after[first][name])
        assert not np.allclose(before[~first][name], after[~first][name])


@pytest.mark.slow
def test_windows_follow_each_other_as_asked_and_hold_what_came():
    df = daily(160)
    tested = lf.simulate(df, h=3, privacy="open").cross_validation(h=2, n_windows=3, step_size=5)
    last = df["ds"].max()
    cutoffs = [last - pd.Timedelta(days=back) for back in (12, 7, 2)]
    assert sorted(tested["cutoff"].unique()) == cutoffs
    assert len(tested) == len(NAMES) * 3 * 2
    assert len(tested.merge(df, on=["unique_id", "ds", "y"])) == len(tested)


@pytest.mark.slow
def test_newer_rows_change_the_forecast_of_their_series_only(attacked):
    df = daily(200)
    now = df["ds"].max()
    news = pd.DataFrame({"unique_id": "north", "ds": [now + pd.Timedelta(days=1)], "y": [900.0]})
    found = attacked.forecast(h=2, df=news)
    assert set(found["unique_id"]) == {"north"}
    assert found["ds"].tolist() == [now + pd.Timedelta(days=2), now + pd.Timedelta(days=3)]
    before = attacked.forecast(h=3)
    assert found["ledgerfed"].iloc[0] > before[before["unique_id"] == "north"]["ledgerfed"].iloc[1] + 20


@pytest.mark.slow
def test_bands_hold_what_they_promise():
    fed = lf.simulate(daily(260, tuple(f"s{i:02}" for i in range(16)), seed=5), h=7, privacy="open")
    found = fed.cross_validation(n_windows=8, level=[80, 95])
    for level, low, high in ((80, 0.75, 0.85), (95, 0.92, 0.98)):
        inside = found["y"].between(found[f"ledgerfed-lo-{level}"], found[f"ledgerfed-hi-{level}"])
        assert low <= inside.mean() <= high


@pytest.mark.slow
def test_a_column_that_is_known_ahead_moves_the_forecast():
    df = daily(200)
    days = np.random.default_rng(0).choice(df["ds"].unique()[:-7], 13, replace=False)
    closed = df["ds"].isin(days)  # fixed dates would be learnt as a pattern of the month
    df = df.assign(closed=closed.astype(float), y=df["y"] - 60 * closed)
    ahead = df[["unique_id"]].drop_duplicates().merge(_days_after(df, [0.0, 1.0, 0.0]), how="cross")
    known, unknown = lf.simulate(df, h=3, X_df=ahead, privacy="open"), lf.simulate(df, h=3, privacy="open")
    change = (known.forecast()["ledgerfed"] - unknown.forecast()["ledgerfed"]).to_numpy().reshape(-1, 3)
    assert (change[:, 1] < -40).all()
    assert "if closed is known ahead, add the rows to come, with an empty 'y'" in unknown.notes

    later = df[["unique_id"]].drop_duplicates().merge(_days_after(df, [0.0] * 3 + [1.0]), how="cross")
    with pytest.warns(UserWarning, match="'closed' is not known for 1 of 5 future rows, the first is"):
        further = known.forecast(h=5, X_df=later)["ledgerfed"].to_numpy().reshape(-1, 5)
    usual = unknown.forecast(h=5)["ledgerfed"].to_numpy().reshape(-1, 5)
    assert (further[:, 3] - usual[:, 3] < -40).all()
    assert (np.abs(further[:, [0, 1, 2, 4]] - usual[:, [0, 1, 2, 4]]) < 25).all()


@pytest.mark.slow
def test_a_column_that_the_federation_never_learnt_is_named_when_it_comes_late(attacked):
    days = _days_after(daily(200), [1.0] * 7).assign(unique_id="north")
    with pytest.warns(UserWarning, match="closed: not used, since the federation trained without"):
        attacked.forecast(X_df=days)


@pytest.mark.slow
def test_the_first_example_of_the_python_page_runs_as_printed(tmp_path, monkeypatch):
    page = (Path(__file__).parents[4] / "docs" / "interfaces" / "python.md").read_text("utf-8")
    example = next(
        code for code in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if "demand.csv" in code
    )
    daily(100).to_csv(tmp_path / "demand.csv", index=False)
    monkeypatch.chdir(tmp_path)
    exec(example, {})
    assert (tmp_path / "forecasts.png").exists()


def _days_after(df, closed):
    return pd.DataFrame({"ds": pd.date_range(df["ds"].max(), periods=len(closed) + 1)[1:], "closed": closed})


@pytest.mark.slow
def test_forecasts_can_be_joined_to_the_rows_that_came_in():
    df = daily(120).assign(unique_id=lambda d: d["unique_id"].map(NAMES.index))
    days = pl.DataFrame(df.to_dict("list")).with_columns(pl.col("ds").cast(pl.Date))
    found = lf.simulate(days, h=2, privacy="open").forecast()
    assert (found.schema["unique_id"], found.schema["ds"]) == (pl.Int64, pl.Date)
    assert (
        len(lf.simulate(df, h=2, privacy="open").cross_validation().merge(df, on=["unique_id", "ds", "y"]))
        > 0
    )


@pytest.mark.slow
@pytest.mark.integration
def test_rounds_on_a_real_chain_agree_on_the_same_model_and_leave_a_workspace(tmp_path):
    df, options = daily(90, NAMES[:4]), {"h": 2, "byzantine": {"low": "sign flip"}, "rounds": 1}
    real = lf.simulate(df, workspace=tmp_path / "workspace", **options)
    dry = lf.simulate(df, **options)
    assert real.model == dry.model
    pd.testing.assert_frame_equal(real.refused, dry.refused)
    exported = called("audit", "export", "--dir", str(tmp_path / "workspace"), "--json")
    assert exported.document["rounds"] == 1
    with pytest.raises(ConfigurationError, match="is not empty; choose another directory"):
        lf.simulate(df, workspace=tmp_path / "workspace", **options)


@pytest.mark.slow
def test_polars_in_polars_out_with_the_same_numbers():
    df = daily(120)
    theirs = lf.simulate(pl.DataFrame(df.to_dict("list")), h=2, privacy="open").forecast(level=[80])
    assert isinstance(theirs, pl.DataFrame)
    assert (
        theirs["ledgerfed"].to_list() == lf.simulate(df, h=2, privacy="open").forecast()["ledgerfed"].tolist()
    )


@pytest.mark.slow
def test_columns_may_have_numbers_as_names_as_pandas_gives_them():
    df = daily(80, NAMES[:2])
    counted = df.assign(other=1).rename(columns={"unique_id": 0, "y": 1, "other": 2})
    found = lf.simulate(counted, h=2, id_col=0, target_col=1, privacy="open").forecast()
    assert (
        found["ledgerfed"].tolist() == lf.simulate(df, h=2, privacy="open").forecast()["ledgerfed"].tolist()
    )


@pytest.mark.slow
def test_the_picture_is_written(attacked, tmp_path):
    attacked.plot(tmp_path / "forecasts.png")
    assert (tmp_path / "forecasts.png").read_bytes()[:4] == b"\x89PNG"


@pytest.mark.parametrize(
    ("change", "options", "said"),
    [
        (
            lambda df: df[df["unique_id"] == "east"],
            {"byzantine": {"east": "free rider"}},
            "needs 2 members, the table has 1 (east)",
        ),
        (lambda df: df.rename(columns={"y": "riders"}), {}, "no column 'y', only unique_id, ds, riders"),
        (lambda df: df.assign(ds="soon"), {}, "'soon' is no time"),
        (lambda df: pd.concat([df, df.assign(y=df.y + 1)]), {}, "'east' has two rows for 2025-01-01"),
        (
            lambda df: df.groupby("unique_id").head(6),
            {},
            "a series needs 14 values to be forecast, and none has more than 6",
        ),
        (lambda df: df, {"h": 0}, "1 or more, got 0"),
        (lambda df: [1, 2], {}, "a pandas, polars or pyarrow frame, got list"),
        (lambda df: df, {"byzantine": {"nobody": "sign flip"}}, "no member 'nobody'"),
        (
            lambda df: df,
            {"byzantine": {"west": "magic"}},
            "no attack 'magic'; there are sign flip, free rider",
        ),
    ],
)
def test_a_mistake_gets_one_line_that_names_the_value(change, options, said):
    with pytest.raises((InvalidValueError, NotFoundError)) as caught:
        lf.simulate(change(daily(100)), **{"h": 2, **options})
    assert said in str(caught.value)


@pytest.mark.slow
def test_two_series_and_two_that_are_too_new_to_train_are_each_forecast_alone():
    rows = daily(200, ("east", "north", "south", "west"))
    few = lf.simulate(
        rows[(rows["unique_id"] < "s") | (rows["ds"] > rows["ds"].max() - pd.Timedelta("30D"))],
        h=7,
        privacy="open",
    )
    assert not few.trained_together
    assert "a round needs 3 members that can train, and 2 can" in few.notes[-1]
    assert set(few.forecast()["unique_id"]) == {"east", "north", "south", "west"}
    assert "together" not in few.compare().columns


@pytest.mark.slow
def test_times_keep_their_zone_also_with_rows_to_come_in_a_frame_of_their_own():
    rows = daily(80).assign(holiday=0.0)  # until the clocks change
    rows["ds"] = (rows["ds"] + pd.Timedelta("9h")).dt.tz_localize("Europe/Madrid")
    newest = rows["ds"].max()
    ahead = pd.concat(
        pd.DataFrame({"unique_id": name, "ds": newest + pd.Timedelta("1D") * np.arange(1, 8), "holiday": 0.0})
        for name in NAMES
    )
    found = lf.simulate(rows, h=7, X_df=ahead, privacy="open").forecast()["ds"]
    assert str(found.dtype.tz) == "Europe/Madrid"
    assert found.min() == newest + pd.Timedelta("1D")
