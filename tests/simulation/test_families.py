"""A user names the members' model families, or has them selected, and sees what was chosen."""

from dataclasses import dataclass
from datetime import date

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.daily_series import NAMES, daily

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.simulation import rounds
from ledgerfed.simulation.choices import families_of
from ledgerfed.simulation.frames import Frames
from ledgerfed.tables.timing import Timing

FOUR = NAMES[:4]


def young_fourth():
    df = daily(90, FOUR)
    return df[(df["unique_id"] != FOUR[0]) | (df["ds"] >= df["ds"].max() - pd.Timedelta(days=24))]


@dataclass(frozen=True)
class Failing:
    name: str = "failing"
    exchange_weight: float = 0.0

    def fit(self, _design):
        raise ZeroDivisionError("no\nluck")


def test_the_family_of_one_member_changes_the_shared_model():
    df = daily(90, FOUR)
    plain = lf.simulate(df, 2, rounds=1, family="ar")
    mixed = lf.simulate(df, 2, rounds=1, family=dict.fromkeys(FOUR, "ar") | {FOUR[0]: "local_level"})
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
    monkeypatch.delattr("ledgerfed.simulation.simulated.read_series")
    with pytest.raises(error, match=said):
        lf.simulate(daily(40, FOUR), 2, family=family)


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
    assert families_of({key: "ma"}, frames.known, frames) == {frames.known[1]: "ma"}


def test_a_member_with_two_key_columns_is_named_by_a_tuple():
    df = pd.DataFrame({"shop": ["a", "a"], "item": [1, 2], "ds": [1, 1], "y": [1, 2]})
    frames = Frames.of(df, ["shop", "item"], "ds", "y", Timing())
    assert families_of({("a", 2): "ma"}, frames.known, frames) == {frames.known[1]: "ma"}


def test_a_named_family_that_does_not_fit_gives_way_to_the_selected_one_with_a_note(monkeypatch):
    df = daily(90, FOUR)
    selected = lf.simulate(df, 2, rounds=1)
    monkeypatch.setattr(rounds, "named_family", lambda name: Failing() if name == "ma" else None)
    fed = lf.simulate(df, 2, rounds=1, family={FOUR[1]: "ma"})
    assert fed.model == selected.model
    (note,) = set(fed.notes) - set(selected.notes)
    assert note.startswith(f"the family 'failing' does not fit {FOUR[1]!r} (ZeroDivisionError: no luck); its")


def test_a_series_that_is_left_out_of_training_gets_a_note_with_the_cause():
    notes = lf.simulate(young_fourth(), 2, rounds=1, family="ar").notes
    (note,) = (note for note in notes if "left out of training" in note)
    assert note.startswith(f"{FOUR[0]!r} is left out of training: ")
    assert "row" in note


@pytest.mark.integration
def test_three_members_and_a_young_fourth_agree_on_a_chain_as_in_memory(tmp_path):
    options = {"h": 2, "rounds": 1, "family": {FOUR[1]: "local_level"}}
    real = lf.simulate(young_fourth(), ledger=True, directory=tmp_path / "chain", **options)
    assert real.trained_together
    assert real.model == lf.simulate(young_fourth(), **options).model
