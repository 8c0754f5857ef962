"""Members with tables of their own found a federation, and each gets its forecasts out of it."""

from __future__ import annotations

import pandas as pd
import pytest
from support.harness.command_line import ledgerfed
from support.harness.node_processes import federation, running_devnet, write_tables
from support.harness.waiting import until

import ledgerfed as lf
from ledgerfed.node.runtime.storage.member_record import FILE
from ledgerfed.tasks.forecast.model.accuracy import newest_forecasts

pytestmark = pytest.mark.integration
NAMES = ("north", "south", "east", "west")
DAYS = 120


@pytest.mark.slow
def test_members_forecast_all_their_series_and_learn_how_far_off_they_were(tmp_path):
    def write(days):
        write_tables(tmp_path, NAMES, days)
        south = pd.read_csv(tmp_path / "south.csv")  # has two lines
        tram = south.assign(line="tram", riders=south["riders"] / 2)
        pd.concat([south.assign(line="bus"), tram]).to_csv(tmp_path / "south.csv", index=False)

    with running_devnet(0.3) as url, federation(url, tmp_path, NAMES) as members:
        members.found(0.5)
        write(DAYS)
        for index in range(4):
            members.start(index)
        first = members.certified(0, 1)["round"]
        for index in range(4):
            said = members.nodes[index].expect(lambda line: line["event"] in ("forecast", "no forecast"))
            assert said["event"] == "forecast", said
        early = _forecast(members.home(1))
        assert early["round"] >= first
        assert early["forecast"]["ds"] == [f"2025-05-{day:02}" for day in range(1, 8)] * 2
        assert early["forecast"]["unique_id"] == ["bus"] * 7 + ["tram"] * 7

        write(DAYS + 30)  # the days that were forecast have come; nobody restarts
        assert members.certified(0, first + 1)["detail"] == "4 admitted"
        late = _forecast(members.home(1))
        assert late["forecast"]["ds"][0] == "2025-05-31"

        before = newest_forecasts(members.home(0))["ledgerfed"].iloc[0]
        table = pd.read_csv(members.table(0))
        table.loc[table.index[-1], "riders"] *= 1.2  # a correction brings no round, and another forecast
        table.to_csv(members.table(0), index=False)
        until(lambda: newest_forecasts(members.home(0))["ledgerfed"].iloc[0] != before)
        until(lambda: _has_caught_up(members.home(1), first + 1))  # the nodes are killed next
    met = ledgerfed("accuracy", "--dir", str(members.home(1)), "--json")
    assert met.code == 0, met.err
    _holds_what_can_be_traced(members.home(1), first, tmp_path / "forecasts.csv")
    found = met.document["accuracy"]
    assert found["ahead"] == list(range(1, 8)) * 2
    assert all(0 < error < 40 for name in ("ledgerfed", "alone", "naive") for error in found[name])


def _has_caught_up(home, number):
    """Whether the index and the forecasts have both reached a round; before it, they agree too."""
    member = lf.open(home)
    newest = member.rounds().iloc[-1]
    return newest["round"] >= number and newest["model"] == member.data.model


def _holds_what_can_be_traced(home, first, file):
    """The same forecasts in Python, on the terminal and in a file, and the rounds behind the kept ones."""
    member = lf.open(home)
    rounds = member.rounds()
    assert rounds["round"].iloc[0] == first
    assert (rounds["admitted"] == 4).all()
    assert rounds["model"].iloc[-1] == member.data.model
    table = ledgerfed("forecast", "--dir", str(home), "--horizon", "3", "--series", "tram", "-o", str(file))
    assert f"wrote 3 rows for each of 1 series to {file}" in table.out
    expected = member.forecast(3, [80], "tram")
    expected.columns = pd.Index(["line", "time", "forecast", "80 % from", "80 % to"])
    pd.testing.assert_frame_equal(pd.read_csv(file, parse_dates=["time"]), expected)


@pytest.mark.slow
def test_before_the_first_round_there_is_no_forecast_and_the_reason_is_said(tmp_path):
    ended = ledgerfed("forecast", "--dir", str(tmp_path))
    assert (ended.code, ended.out) == (4, "")
    assert "has no forecasts yet: they come after the first round" in ended.err
    (tmp_path / FILE).write_text('{"source": {"place": "p"}}')
    assert "no round has been certified yet" in ledgerfed("forecast", "--dir", str(tmp_path)).err


def _forecast(home):
    ended = ledgerfed("forecast", "--dir", str(home), "--level", "80", "--json")
    assert ended.code == 0, ended.err
    return ended.document
