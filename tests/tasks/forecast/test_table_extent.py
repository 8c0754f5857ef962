"""A table that has shrunk is named once, also after a restart, until it is whole again or has gone on."""

from __future__ import annotations

import pandas as pd
import pytest

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.tasks.forecast.files import EXTENT
from ledgerfed.tasks.forecast.table_extent import shrunk_note, watch_table

BASIS = shared_columns("y", "", 86_400, 100)
DAYS = pd.DataFrame({"ds": pd.date_range("2025-01-01", periods=60), "y": range(100, 160)})
TWO = pd.concat([DAYS.assign(unique_id="a"), DAYS.assign(unique_id="b")])


@pytest.fixture
def look(tmp_path):
    """Writes a table, and returns what a node that reads it finds."""

    def look(table, tell=None, file="north.csv", how=watch_table, **options):
        table.to_csv(tmp_path / file, index=False)
        source = Source(str(tmp_path / file), **options)
        return how(tmp_path, source, read_member(source, BASIS), *[tell] * (how is watch_table))

    return look


@pytest.mark.parametrize(
    ("before", "after", "loss"),
    [
        (DAYS, DAYS[:40], "it has 40 values of 60; it ends at 2025-02-09, not 2025-03-01"),
        (DAYS[:59], DAYS[20:], "it has 40 values of 59"),
        (DAYS[10:], DAYS[:50], "it ends at 2025-02-19, not 2025-03-01"),
        (TWO, TWO[:60], "it lacks the series 'b'"),
        (TWO, TWO[:110], "the series 'b' kept 50 values of 60"),
    ],
)
def test_what_is_missing_is_named(look, before, after, loss):
    assert look(before) is None
    assert f"north.csv has shrunk: {loss}. Forecasts" in look(after)


def test_a_node_says_it_once_however_often_it_reads_and_while_the_table_grows_back(look):
    events = []
    tell = CallbackReporter(events.append)
    notes = [look(DAYS[:rows], tell) for rows in (60, 40, 40, 41, 60)]
    assert [event.name for event in events] == ["shrunk"]
    assert notes == [None, *[events[0].detail] * 3, None]


def test_a_table_that_goes_on_with_fewer_rows_or_drops_its_oldest_each_day_is_whole(look):
    assert [look(DAYS[day : day + 50]) for day in range(3)] == [None] * 3
    assert look(DAYS[30:53]) is not None
    assert look(DAYS[30:54]) is None


def test_a_forecast_names_it_while_no_node_runs_and_writes_nothing(look, tmp_path):
    look(DAYS)
    record = (tmp_path / EXTENT).read_bytes()
    assert "it has 40 values of 60" in look(DAYS[:40], how=shrunk_note)
    assert (tmp_path / EXTENT).read_bytes() == record


def test_a_moved_table_is_the_same_and_one_with_other_options_is_not(look):
    look(DAYS)
    assert look(DAYS, file="moved.csv") is None
    assert look(DAYS[:40], file="moved.csv") is not None
    assert look(DAYS[:30], file="moved.csv", time="ds") is None


@pytest.mark.parametrize("damage", ["", "[]", '{"options": {}, "whole": 3, "shrunk": null}'])
def test_a_damaged_record_begins_anew(look, tmp_path, damage):
    (tmp_path / EXTENT).write_text(damage)
    assert look(DAYS) is None
    assert look(DAYS[:40]) is not None
