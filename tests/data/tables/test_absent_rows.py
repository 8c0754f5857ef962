"""A generated count whose zeros have no row is refused until `agg` says what they are; nothing else is."""

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.settings_file import read_founder

DAYS = pd.date_range("2025-01-06", periods=200)
SOLD = np.r_[1, np.random.default_rng(0).poisson(0.6, 198), 1]
OZONE = np.r_[1, np.random.default_rng(0).lognormal(3.4, 0.7, 199).round()]


def table(values, has_row=SOLD > 0):
    return pd.DataFrame({"unique_id": "shop", "ds": DAYS, "y": values})[has_row]


def test_sales_without_their_zeros_are_refused_in_one_line_with_both_answers():
    with pytest.raises(InvalidValueError, match=r"^shop: .*--agg sum .*zeros.*--agg mean .*unknown.*$"):
        read_series(table(SOLD), 0)


@pytest.mark.parametrize(("agg", "filling"), [("sum", 0), ("mean", np.nan)])
def test_each_answer_is_followed(agg, filling):
    found = read_series(table(SOLD), 0, timing=Timing(agg=agg))
    np.testing.assert_array_equal(found.panels[0].target, np.where(SOLD > 0, SOLD, filling))
    assert found.doubts == ()


ORDINARY = {
    "whole measurements with gaps": table(OZONE),
    "measurements that are not whole": table(np.where(SOLD == 1, 1, SOLD + 0.5)),
    "a count that has its zeros": table(np.roll(SOLD, 7)),
    "empty cells": table(np.where(SOLD > 0, SOLD, np.nan), np.ones(200, bool)),
    "closed weekends": table(SOLD + 1, DAYS.day_of_week < 5),
    "closed Mondays": table(SOLD + 1, DAYS.day_of_week > 0),
    "a few gaps": table(SOLD + 1, np.arange(200) % 40 != 20),
}


@pytest.mark.parametrize("kind", ORDINARY)
def test_an_ordinary_table_is_read_as_it_is(kind):
    target = read_series(ORDINARY[kind], 0).panels[0].target
    np.testing.assert_array_equal(target[~np.isnan(target)], ORDINARY[kind].y.dropna())


def test_a_federation_under_way_goes_on_and_asks_in_a_note(tmp_path):
    table(SOLD).to_csv(tmp_path / "shop.csv", index=False)
    rows = read_member(Source(str(tmp_path / "shop.csv")), Basis("y", "", DAY, (1,)))
    np.testing.assert_array_equal(rows.panels[0].target, np.where(SOLD > 0, SOLD, np.nan))
    assert "--agg sum" in rows.doubts[0]


def test_commands_refuse_it_and_the_settings_remember_the_answer(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    table(SOLD).to_csv("shop.csv", index=False)
    for command in ("simulate", "init"):
        ended = called(command, "shop.csv")
        assert (ended.code, "--agg sum" in ended.err) == (2, True)
    assert called("init", "shop.csv", "--agg", "sum").code == 0
    assert read_founder(tmp_path / "federation.toml").source.agg == "sum"
