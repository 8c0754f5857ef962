"""The encoders of histories against plain pandas and statsmodels, and what they must not see."""

from datetime import timedelta

import numpy as np
import pandas as pd
import pytest
from statsmodels.regression.linear_model import yule_walker

from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.encoder import Scale
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders import history
from ledgerfed.errors import InvalidValueError

REFERENCE = {
    "last": lambda x, now: x.iloc[-1],
    "first": lambda x, now: x.iloc[0],
    "recent": lambda x, now: x.tail(4).mean(),
    "initial": lambda x, now: x.head(4).mean(),
    "change": lambda x, now: x.tail(4).mean() - x.head(4).mean(),
    "mean": lambda x, now: x.mean(),
    "min": lambda x, now: x.min(),
    "max": lambda x, now: x.max(),
    "std": lambda x, now: x.std(),
    "recent_std": lambda x, now: x.tail(4).std(),
    "slope": lambda x, now: np.polyfit(x.index, x, 1)[0] if x.index.nunique() > 1 else np.nan,
    "count": lambda x, now: np.log1p(len(x)),
    "age": lambda x, now: now - x.index[-1],
}
ALL = {"statistics": list(REFERENCE), "recent": 4}


def generated(rng, rows=300, start=0, end=60):
    return pd.DataFrame(
        {
            "unique_id": rng.choice(list("abcde"), rows, p=[0.5, 0.3, 0.15, 0.03, 0.02]),
            "ds": rng.integers(start, end, rows),
            "variable": rng.choice(["hr", "map", "rare"], rows, p=[0.6, 0.35, 0.05]),
            "value": np.where(rng.random(rows) < 0.1, np.nan, rng.normal(80, 10, rows)),
        }
    )


def features(rows, cases, encoding=None, **chosen):
    table = read_modality("vitals", rows)
    found = encode(encoding or settle("vitals", table, chosen), table, read_cases(cases)[0])
    return pd.DataFrame(found.values, columns=[feature.name for feature in found.features]), found


def one_case(ds=10):
    return pd.DataFrame({"unique_id": ["a"], "ds": [ds]})


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("window", "delay", "batch"), [(None, 0, 1 << 16), (20, 0, 1), (None, 3, 1), (7, 2, 400)]
)
def test_every_statistic_agrees_with_pandas(window, delay, batch, monkeypatch):
    monkeypatch.setattr(history, "_BATCH", batch)
    rng = np.random.default_rng(delay)
    rows = generated(rng)
    cases = pd.DataFrame({"unique_id": rng.choice(list("abcdez"), 25), "ds": rng.integers(-3, 70, 25)})
    values, found = features(rows, cases, window=window, delay=delay, **ALL)
    for at, (unit, now) in enumerate(cases.itertuples(index=False)):
        known = rows[(rows.unique_id == unit) & (rows.ds <= now - delay)].dropna()
        assert found.present[at] == (len(known) > 0)
        inside = known[known.ds > now - delay - (window or 999)].sort_values("ds", kind="stable")
        expected = []
        for variable in ("hr", "map", "rare"):
            x = inside[inside.variable == variable].set_index("ds")["value"]
            empty = {"count": 0.0} if len(known) else {}
            expected += [how(x, now) if len(x) else empty.get(n, np.nan) for n, how in REFERENCE.items()]
        np.testing.assert_allclose(values.iloc[at], expected, atol=1e-9)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    "chosen",
    [ALL, {**ALL, "window": 15, "delay": 2}, {"encoder": "autoregression"}, {"encoder": "static"}],
    ids=["history", "window", "autoregression", "static"],
)
def test_later_rows_change_no_bit_of_a_case(seed, chosen):
    rng = np.random.default_rng(seed)
    now = int(rng.integers(20, 50))
    rows, cases = generated(rng), pd.DataFrame({"unique_id": list("abcde"), "ds": now})
    encoding = settle("vitals", read_modality("vitals", rows), chosen)
    past = rows[rows.ds <= now]
    wild = generated(rng, start=now + 1, end=99).assign(value=rng.normal(0, 1e30, 300))
    expected, before = features(past, cases, encoding)
    assert expected.notna().any(axis=None)
    for other in (rows, pd.concat([wild, past])):
        values, after = features(other, cases, encoding)
        np.testing.assert_array_equal(values, expected)
        np.testing.assert_array_equal(after.present, before.present)


def test_a_case_alone_has_the_features_it_has_among_others():
    rows = generated(np.random.default_rng(0))
    rows = rows[(rows.unique_id != "b") | (rows.variable != "rare")]
    cases = pd.DataFrame({"unique_id": list("bac"), "ds": 60})
    encoding = settle("vitals", read_modality("vitals", rows), ALL)
    alone, found = features(rows[rows.unique_id == "b"], cases[:1], encoding)
    np.testing.assert_array_equal(alone, features(rows, cases, encoding)[0][:1])
    assert "lacks 'rare'" in found.notes[0]


@pytest.mark.parametrize("window", [None, 50])
def test_a_small_spread_survives_a_large_level_and_a_wild_neighbour(window):
    noise = np.random.default_rng(0).normal(0, 1e-3, 40)
    rows = pd.DataFrame(
        {"unique_id": ["z"] + ["a"] * 40, "ds": range(41), "x": [1e90, *(1e9 + noise)], "k": 0.1}
    )
    cases = pd.DataFrame({"unique_id": ["z", "a"], "ds": 40})
    values, _ = features(rows, cases, window=window, **ALL)
    assert values["x.std"][1] == pytest.approx(noise.std(ddof=1), rel=1e-3)
    assert values.loc[1, ["k.std", "k.recent_std", "k.slope", "k.change"]].tolist() == [0, 0, 0, 0]


def test_wide_and_long_tables_give_the_same_features():
    long = generated(np.random.default_rng(1)).drop_duplicates(["unique_id", "ds", "variable"])
    wide = long.pivot(index=["unique_id", "ds"], columns="variable", values="value")
    cases = pd.DataFrame({"unique_id": list("abcde"), "ds": 40})
    pd.testing.assert_frame_equal(features(wide, cases)[0], features(long, cases)[0])


def test_with_dates_windows_are_durations_and_slopes_and_ages_count_days():
    rows = pd.DataFrame(
        {"unique_id": "a", "ds": pd.date_range("2026-01-01", periods=5, freq="12h"), "x": range(5)}
    )
    values, found = features(rows, one_case("2026-01-04"), window=timedelta(days=2), **ALL)
    assert values.loc[0, ["x.first", "x.slope", "x.age"]].tolist() == pytest.approx([3, 2, 1])
    assert {f.statistic for f in found.features if f.scale is Scale.SCORE} == {"count"}


def test_cases_without_times_see_the_window_before_their_newest_row():
    rows = pd.DataFrame({"unique_id": "a", "ds": range(9), "x": range(9)})
    values, found = features(rows, pd.DataFrame({"unique_id": ["a", "b"]}), window=3, statistics=["min"])
    assert (values["x.min"][0], found.present.tolist()) == (6, [True, False])
    assert "all its rows are used" in found.notes[0]


def test_text_in_a_long_table_is_a_category_with_its_newest_level():
    rows = pd.DataFrame(
        [(u, t, "mode", mode) for u in "abcde" for t, mode in ((1, "off"), (2, "on"))]
        + [("a", 1, "hr", "71.5")],
        columns=["unique_id", "ds", "variable", "value"],
    )
    values, _ = features(rows, pd.DataFrame({"unique_id": "a", "ds": [1, 2]}), statistics="last")
    assert values.to_dict("list") == {"hr.last": [71.5, 71.5], "mode=on": [0, 1]}


def test_spellings_of_a_variable_are_joined_with_a_note():
    rows = pd.DataFrame(
        {"unique_id": "a", "ds": [1, 2, 3], "variable": ["HR", "HR", "hr"], "value": [1, 2, 6]}
    )
    values, found = features(rows, one_case(), statistics="mean")
    assert values.to_dict("list") == {"HR.mean": [3]}
    assert "'hr' is taken for 'HR'" in found.notes[0]


def test_a_missing_column_is_unknown_and_an_extra_one_is_noted():
    rows = pd.DataFrame({"unique_id": ["a"], "ds": 1, "hr": 70, "map": 80})
    encoding = settle("vitals", read_modality("vitals", rows))
    values, found = features(rows.rename(columns={"map": "temp", "hr": "HR"}), one_case(), encoding)
    assert values["hr.last"][0] == 70
    assert values.filter(like="map").isna().all(axis=None)
    assert "lacks 'map'" in found.notes[0]
    assert "left out 'temp'" in found.notes[1]


@pytest.mark.parametrize(
    ("x", "chosen", "said"),
    [
        (["1", "2", "0.o1"], {}, "'x' of 'a' is '0.o1'; write a number"),
        ([1, 2, np.inf], {}, "'x' of 'a' is inf"),
        ([1, 2, 3], {"windw": 3}, "no setting 'windw', only variables"),
        ([1, 2, 3], {"window": "2 days"}, "window is '2 days', but the times are plain numbers"),
        ([1, 2, 3], {"statistics": ["median"]}, "takes some of last, .*'median'"),
        ([1, 2, 3], {"recent": 2.5}, "whole number"),
        ([1, 2, 3], {"variables": ["y"]}, "names among 'x'"),
    ],
)
def test_bad_values_and_settings_get_one_line(x, chosen, said):
    with pytest.raises(InvalidValueError, match=f"the table 'vitals'.*{said}"):
        features(pd.DataFrame({"unique_id": "a", "ds": [1, 2, 3], "x": x}), one_case(), **chosen)


@pytest.mark.filterwarnings("ignore:yule_walker:FutureWarning")
@pytest.mark.parametrize("window", [None, 60])
def test_autoregression_agrees_with_statsmodels(window):
    x = 500 + np.convolve(np.random.default_rng(0).normal(size=200), [1, 0.8, 0.3], "same")
    rows = pd.DataFrame({"unique_id": "a", "ds": range(200), "x": x, "constant": 0.1})
    cases = pd.DataFrame({"unique_id": "a", "ds": [149, 10]})
    values, _ = features(rows, cases, encoder="autoregression", order=3, window=window)
    coefficients, sigma = yule_walker(x[150 - (window or 150) : 150], 3, "mle")
    np.testing.assert_allclose(values.iloc[0, :4], [*coefficients, 2 * np.log(sigma)], atol=1e-9)
    assert values.iloc[1].isna().all()
    assert values.filter(like="constant").isna().all(axis=None)
