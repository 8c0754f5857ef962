"""A user names the members' model families, or has them selected, and sees what was chosen."""

import json
from dataclasses import dataclass
from datetime import date

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.forecast.daily_series import NAMES, daily

import ledgerfed as lf
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.forecast.model.tried import COLUMNS
from ledgerfed.tasks.forecast.simulation import rounds
from ledgerfed.tasks.forecast.simulation.choices import Families
from ledgerfed.tasks.forecast.simulation.frames import Frames

FOUR = NAMES[:4]


def young_fourth(days=25):
    df = daily(90, FOUR)
    return df[(df["unique_id"] != FOUR[0]) | (df["ds"] > df["ds"].max() - pd.Timedelta(days=days))]


@dataclass(frozen=True)
class Failing:
    name: str = "failing"
    exchange_weight: float = 0.0

    def fit(self, _design):
        raise ZeroDivisionError("no\nluck")


def test_the_family_of_one_member_changes_the_shared_model():
    df = daily(90, FOUR)
    plain = lf.simulate(df, 2, rounds=1, family="ar", privacy="open")
    mixed = lf.simulate(
        df, 2, rounds=1, family=dict.fromkeys(FOUR, "ar") | {FOUR[0]: "local_level"}, privacy="open"
    )
    assert mixed.model != plain.model


@pytest.mark.parametrize(
    ("family", "error", "said"),
    [
        ("prophet", NotFoundError, "no model family 'prophet'; there are auto, ar, "),
        ({FOUR[0]: "AR"}, NotFoundError, "no model family 'AR'"),
        ({"nowhere": "ar"}, NotFoundError, "no member 'nowhere' to give a family to; the table has "),
        (["ar"], InvalidValueError, "a name such as 'arima', or a mapping"),
        ({FOUR[0]: None}, InvalidValueError, "got None"),
    ],
)
def test_an_unknown_family_or_member_is_refused_before_the_series_are_read(monkeypatch, family, error, said):
    monkeypatch.delattr("ledgerfed.tasks.forecast.simulation.member_series.read_series")
    with pytest.raises(error, match=said):
        lf.simulate(daily(40, FOUR), 2, family=family, privacy="open")


@pytest.mark.parametrize("kind", [pd.DataFrame, pl.DataFrame])
@pytest.mark.parametrize(
    ("cells", "key"),
    [
        ([1, 2], np.int64(2)),
        ([1, 2], "2"),
        ([1.0, 2.0], 2),
        ([0.5, 2.5], 2.5),
        ([False, True], True),
        ([date(2020, 1, 1), date(2020, 1, 2)], pd.Timestamp("2020-01-02")),
        ([date(2020, 1, 1), date(2020, 1, 2)], np.datetime64("2020-01-02")),
    ],
)
def test_a_member_is_named_by_a_cell_of_any_type(kind, cells, key):
    frames = Frames.of(
        kind({"unique_id": cells, "ds": [1, 1], "y": [1, 2]}), "unique_id", "ds", "y", Timing()
    )
    assert Families(by_member={key: "ma"}).of_each(frames.known, frames) == dict(
        zip(frames.known, ("auto", "ma"), strict=True)
    )


def test_a_member_with_two_key_columns_is_named_by_a_tuple():
    df = pd.DataFrame({"shop": ["a", "a"], "item": [1, 2], "ds": [1, 1], "y": [1, 2]})
    frames = Frames.of(df, ["shop", "item"], "ds", "y", Timing())
    assert Families(by_member={("a", 2): "ma"}).of_each(frames.known, frames) == dict(
        zip(frames.known, ("auto", "ma"), strict=True)
    )


@pytest.mark.slow
def test_a_named_family_that_does_not_fit_gives_way_to_the_selected_one_with_a_note(monkeypatch):
    df = daily(90, FOUR)
    selected = lf.simulate(df, 2, rounds=1, privacy="open")
    monkeypatch.setattr(rounds, "named_family", lambda name: Failing() if name == "ma" else None)
    fed = lf.simulate(df, 2, rounds=1, family={FOUR[1]: "ma"}, privacy="open")
    assert fed.model == selected.model
    (note,) = set(fed.notes) - set(selected.notes)
    assert note.startswith(f"the family 'failing' does not fit {FOUR[1]!r} (ZeroDivisionError: no luck); its")


@pytest.mark.parametrize(
    ("days", "cause"), [(6, "it has 6 values, and an"), (25, "rows to train on, and an")]
)
def test_a_series_that_is_left_out_of_training_gets_a_note_with_the_cause(days, cause):
    notes = lf.simulate(young_fourth(days), 2, rounds=1, family="ar", privacy="open").notes
    (note,) = (note for note in notes if "left out of training" in note)
    assert note.startswith(f"{FOUR[0]!r} is left out of training: ")
    assert cause in note


@pytest.mark.slow
@pytest.mark.integration
def test_three_members_and_a_young_fourth_agree_on_a_chain_as_in_memory(tmp_path):
    options = {"h": 2, "rounds": 1, "family": {FOUR[1]: "local_level"}, "privacy": "open"}
    real = lf.simulate(young_fourth(), workspace=tmp_path / "chain", **options)
    assert real.trained_together
    assert real.model == lf.simulate(young_fourth(), **options).model


@pytest.mark.slow
def test_models_has_a_row_for_each_series_and_model_with_weights_that_sum_to_one():
    found = lf.simulate(
        daily(90, FOUR), 2, rounds=1, family={FOUR[0]: "theta", FOUR[1]: "ar"}, privacy="open"
    ).models()
    assert [*found] == ["unique_id", *COLUMNS]
    assert found.groupby("unique_id")[["weight", "weight_alone"]].sum().to_numpy() == pytest.approx(1)
    chosen = found[found["chosen"]].set_index("unique_id")
    assert sorted(chosen.index) == sorted(FOUR)
    assert chosen.loc[[*FOUR[:2]], "model"].tolist() == ["theta", "ar"]
    assert (chosen["validation_error"] > 0).all()
    assert json.loads(chosen.loc[FOUR[0], "parameters"])
    assert found[(found["unique_id"] == FOUR[0]) & (found["weight_alone"] > 0)]["model"].tolist() == ["theta"]


def test_models_is_a_frame_of_the_users_kind_whose_key_may_be_called_model():
    df = daily(60, FOUR[:2]).rename(columns={"unique_id": "model"})
    df["model"] = (df["model"] == FOUR[0]).astype(int)
    found = lf.simulate(
        pl.DataFrame(df.to_dict("list")), 2, id_col="model", family={1: "theta"}, privacy="open"
    ).models()
    assert found.schema["model"] == pl.Int64
    assert found.filter(pl.col("model") == 1)["ledgerfed-model"].to_list() == ["theta", "global"]


@pytest.mark.slow
def test_a_members_family_makes_its_local_forecasts_in_every_comparison():
    families = dict.fromkeys(FOUR, "ar") | {FOUR[0]: "theta"}
    named, other = (
        lf.simulate(daily(90, FOUR), 12, rounds=1, family=family, privacy="open")
        for family in (families, "ar")
    )
    ways = (
        lambda fed: fed.compare().set_index("unique_id")["alone"],
        lambda fed: fed.cross_validation(n_windows=1).groupby("unique_id")["alone"].sum(),
        lambda fed: {one.series: one.errors["alone"] for one in fed.worth(baselines=False)},
    )
    for way in ways:
        theirs, ours = way(other), way(named)
        assert [name for name in FOUR if theirs[name] != ours[name]] == [FOUR[0]]
