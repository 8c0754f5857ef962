"""Text with a few levels is a future covariate, and a true note says where it is none."""

from __future__ import annotations

import numpy as np
import pandas as pd
import polars as pl
import pytest

import ledgerfed as lf
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.tasks.forecast.first_settings import decide

SALES = {"regular": 100, "flyer": 150, "tv": 250}
AHEAD = ["regular", "tv", "flyer"]


def sales(ahead=AHEAD):
    random = np.random.default_rng(0)
    past = list(random.permutation(np.repeat(list(SALES), [50, 35, 35])))
    y = [SALES[level] + random.normal(0, 3) for level in past] + [np.nan] * len(ahead)
    days = pd.date_range("2025-01-01", periods=len(y))
    return pd.DataFrame({"unique_id": "shop", "ds": days, "y": y, "promotion": [*map(str, past), *ahead]})


def test_forecasts_follow_the_levels_of_the_rows_to_come():
    frame = sales()
    ahead = frame.tail(3).drop(columns="y")
    fed = lf.simulate(frame.head(120), h=3, X_df=ahead, privacy="open")
    assert list(fed.forecast()["ledgerfed"]) == pytest.approx([100, 250, 150], rel=0.1)
    other = ahead.assign(promotion=["TV ", "flyer", "radio"])
    with pytest.raises(lf.InvalidValueError, match="radio in the rows to forecast, which no row had"):
        fed.forecast(X_df=other)
    usual = other.replace("radio", "regular")
    assert list(fed.forecast(X_df=usual)["ledgerfed"]) == pytest.approx([250, 150, 100], rel=0.1)


@pytest.mark.parametrize(
    "form", [lambda f: f.astype({"promotion": "category"}), lambda f: pl.DataFrame(f.to_dict("list"))]
)
def test_each_level_but_the_most_frequent_is_a_flag(form):
    found = read_series(form(sales()), 3)
    assert found.flags == set(found.known) == {"promotion=flyer", "promotion=tv"}
    assert found.panels[0].modalities[0].values[-3:].tolist() == [[0, 0], [0, 1], [1, 0]]
    assert not any("not used" in note for note in found.notes)


def test_levels_stay_levels_when_newer_rows_leave_most_cells_without_a_mark():
    frame = sales(["regular"] * 40).replace("regular", "none")
    known = ("promotion=flyer", "promotion=tv")
    assert read_series(frame.head(123), 3).known == read_series(frame, 3, known=known).known == known


def test_a_few_empty_cells_are_missing_and_many_are_a_level():
    frame = sales()
    frame.loc[:2, "promotion"] = None
    assert np.isnan(read_series(frame, 3).panels[0].modalities[0].values[:3]).all()
    frame.loc[:20, "promotion"] = None
    assert "promotion=" in read_series(frame, 3).known


@pytest.mark.parametrize(
    "frame", [sales([]), sales([None] * 3), sales().assign(promotion=[f"no. {n}" for n in range(123)])]
)
def test_other_text_is_not_used_and_the_note_says_what_would_be(frame):
    found = read_series(frame, 3)
    assert (found.known, found.past) == ((), ())
    assert any(
        note.startswith("not used: promotion. A text column is used if it labels") for note in found.notes
    )


def test_a_founder_shares_the_levels_and_a_partner_reads_its_own_text_by_them(tmp_path):
    sales().to_csv(tmp_path / "a.csv", index=False)
    found = survey(Source(str(tmp_path / "a.csv")))
    assert found.known == found.flags == ("promotion=flyer", "promotion=tv")
    assert not any("ignored" in note for note in found.notes)
    basis = decide(found, None, 4).basis()
    theirs = sales(["TV", "radio", "flyer"]).rename(columns={"promotion": "Promotion"})
    theirs.drop(columns="unique_id").to_csv(tmp_path / "b.csv", index=False)
    rows = read_member(Source(str(tmp_path / "b.csv")), basis)
    assert rows.panels[0].modalities[0].values[-3:].tolist() == [[0, 1], [0, 0], [1, 0]]
    assert rows.notes[0] == "120 of 123 rows, 3 of 3 columns"
    assert any("radio, which no row had in training; counted as 'regular'" in doubt for doubt in rows.doubts)


def test_a_founder_without_levels_in_the_rows_to_come_is_told_what_would_be_used(tmp_path):
    sales([]).to_csv(tmp_path / "a.csv", index=False)
    found = survey(Source(str(tmp_path / "a.csv")))
    assert (found.known, found.observed) == ((), ())
    assert any(
        note.startswith("'promotion' is text, which is used if it has 2 to 12 repeated")
        for note in found.notes
    )
