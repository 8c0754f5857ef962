"""Four nodes certify rounds on monthly tables, each written in its own way."""

from __future__ import annotations

import pandas as pd
import pytest
from support.forecast.monthly_tables import PATTERN, monthly
from support.harness.waiting import PATIENCE

import ledgerfed as lf
from ledgerfed.cli.app import run

MEMBERS = ("north", "south", "east", "west")


def write_tables(months):
    """South dates months by their last day, east writes 2021-01, and west has two rows to be summed."""
    north, east, west = (monthly(seed, months) for seed in (0, 2, 3))
    halves = west.assign(sales=west["sales"] / 2)
    tables = {
        "north": north,
        "south": monthly(1, months, freq="ME"),
        "east": east.assign(month=east["month"].dt.strftime("%Y-%m")),
        "west": pd.concat([halves, halves.assign(month=halves["month"] + pd.offsets.MonthEnd(0))]),
    }
    for name, table in tables.items():
        table.to_csv(f"{name}.csv", index=False)


@pytest.mark.integration
@pytest.mark.slow
def test_four_nodes_forecast_the_next_months_and_a_new_month_starts_a_round(
    start, stop, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    write_tables(60)
    lf.init("north.csv", privacy="open")
    nodes = {"north": start(lf.up, directory="north", poll=0.2)}
    for name in MEMBERS[1:]:
        invitation, agg = lf.invite(name, directory="north"), "sum" if name == "west" else None
        nodes[name] = start(lf.join, invitation, f"{name}.csv", agg=agg, directory=name, poll=0.2)
        key = nodes[name].until("key").fields["key"]
        assert any("ratio of a series' spread to its level" in event.detail for event in nodes[name].heard)
        lf.approve(name, key, directory="north")
    for name, node in nodes.items():
        node.until("forecast")
        year = lf.open(name).forecast()
        months = pd.date_range("2026-01-01", periods=12, freq="ME" if name == "south" else "MS")
        assert year["ds"].tolist() == months.tolist()
        assert year["ledgerfed"].tolist() == pytest.approx(PATTERN, abs=4)  # twice the noise

    write_tables(61)
    for node in nodes.values():
        node.until("certified")
        node.until("forecast")
    assert lf.open("west").rounds()["admitted"].tolist() == [4, 4]
    errors = lf.open("south").accuracy()
    assert errors["ahead"].tolist() == [1]
    assert errors["ledgerfed"][0] < 8
    assert run(["forecast", "--dir", "east", "--horizon", "2"]) == 0
    rows = [line for line in capsys.readouterr().out.splitlines() if line[:1].isdigit()]
    assert [row.split()[0] for row in rows] == ["2026-02", "2026-03"]

    monthly(0, 50).to_csv("north.csv", index=False)
    note = nodes["north"].until("shrunk").detail
    assert "it has 50 values of 61; it ends at 2025-02-01, not 2026-01-01" in note
    assert lf.open("north").forecasts()[0].notes.count(note) == 1

    assert run(["audit", "export", "--dir", "north", "-o", "bundle.zip"]) == 0
    stop.set()
    for node in nodes.values():
        node.end.result(PATIENCE)
    assert run(["audit", "verify", "bundle.zip"]) == 0
