"""docs/operate/studies.md: from four tables to four members' forecasts, by the commands of the page.

With open updates, a week then passes: the tables grow, nobody restarts, and the forecasts meet the truth.
"""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

import pandas as pd
import pytest
from ledgerfed_api.own_forecasts import Asked, forecasts_document
from ledgerfed_api.pages.forecasts import newest
from support.harness.command_line import commands_of, ledgerfed, run_in_shell

import ledgerfed as lf

PAGE = Path(__file__).parents[2] / "docs" / "operate" / "studies.md"
SECTION = "Found a federation for one task"
MEMBERS = {"ledgerfed-node": 111, "south": 60, "east": 190, "west": 80}
"""Where each clinic's node is, and about how many visits it expects on a Friday."""
FORECAST = "ledgerfed forecast"
A_WEEK_PASSES = """
import sys
for path in sys.argv[1:]:
    separator = ";" if "south" in path else ","
    rows = [line.split(separator) for line in open(path).read().splitlines()]
    empty = [at for at, row in enumerate(rows) if not row[1]]
    for at in empty[:7]:
        rows[at][1] = str(int(rows[at - 7][1]) + 2)
    open(path, "w").write("".join(separator.join(row) + "\\n" for row in rows))
"""


def until_all_have(rounds: int) -> str:
    """Return a command that waits until each member has forecast after so many rounds, or a node ends."""
    kept = " ".join(f"{home}/forecasts" for home in MEMBERS)
    have = f"[ $(find {kept} -name '*.csv' | wc -l) -ge {rounds * len(MEMBERS)} ]"
    return f"until {have}; do [ $(jobs -pr | wc -l) -eq {len(MEMBERS)} ]; sleep 0.5; done\n"


@pytest.mark.integration
@pytest.mark.slow
def test_the_commands_of_the_page_give_every_member_forecasts_from_hidden_updates(tmp_path: Path) -> None:
    clinics = Path(shutil.copytree(PAGE.parents[1] / "tutorial", tmp_path / "clinics"))
    done = run_in_shell(commands_of(PAGE, SECTION).replace(FORECAST, until_all_have(1) + FORECAST), clinics)
    assert done.code == 0, done.out + done.err
    assert re.search(r"^day +forecast +80 % from +80 % to\n2026-09-18 ", done.out, re.MULTILINE)
    assert done.err.count("no update is published") >= len(MEMBERS)
    assert "nobody is rejected or named for its values" in done.out


@pytest.mark.integration
@pytest.mark.slow
def test_with_open_updates_the_forecasts_follow_each_table_week_by_week(tmp_path: Path) -> None:
    clinics = tmp_path / "clinics"
    shutil.copytree(PAGE.parents[1] / "tutorial", clinics)
    (clinics / "week.py").write_text(A_WEEK_PASSES)
    script = commands_of(PAGE, SECTION).replace("--target visits", "--target visits --privacy open")
    assert len(re.findall(r"^(?:ledgerfed|\$\()", script, re.MULTILINE)) <= 8
    assert script.count(FORECAST) == 1
    script = script.replace(FORECAST, until_all_have(1) + FORECAST)
    script += f"{sys.executable} week.py north.csv south.csv east.csv west.csv\n{until_all_have(2)}"
    done = run_in_shell(script, clinics)
    assert done.code == 0, done.out + done.err
    assert "known ahead: holiday" in done.out
    assert re.search(r"^day +forecast +80 % from +80 % to\n2026-09-18 ", done.out, re.MULTILINE)
    for home, visits in MEMBERS.items():
        found = lf.open(clinics / home).forecast(7, level=[80])
        assert str(found["ds"].iloc[0]) == "2026-09-25 00:00:00"
        assert found["ledgerfed"].iloc[0] == pytest.approx(visits, rel=0.25)
        (series,) = newest(clinics / home)["series"]  # what `ledgerfed serve` shows
        assert series["chart"].count("<polyline") == 3
        assert series["rows"][0][1] == pytest.approx(visits, rel=0.25)
        row = forecasts_document(clinics / home, Asked())["forecasts"][0]  # and what it tells programs
        assert (row["ledgerfed"], row["round"]) == (pytest.approx(series["rows"][0][1]), 2)
    _holds_what_can_be_traced(clinics / "south", tmp_path / "week.csv")


def _holds_what_can_be_traced(home: Path, file: Path) -> None:
    """The same forecasts in Python and in a file like the member's own, and the rounds behind them."""
    member = lf.open(home)
    rounds = member.rounds()
    assert len(rounds) >= 2
    assert (rounds["admitted"] == 4).all()
    assert rounds["model"].iloc[-1] == member.data.model
    written = ledgerfed("forecast", "--dir", str(home), "--horizon", "3", "-o", str(file))
    assert f"wrote 3 rows for each of 1 series to {file}" in written.out
    found = pd.read_csv(file, sep=";", decimal=",", parse_dates=["Tag"], date_format="%d.%m.%Y")
    expected = member.forecast(3, [80]).drop(columns="unique_id")
    expected.columns = pd.Index(["Tag", "forecast", "80 % from", "80 % to"])
    pd.testing.assert_frame_equal(found, expected, check_dtype=False, rtol=0, atol=0.5)  # whole visits
    met = ledgerfed("accuracy", "--dir", str(home), "--json").document["accuracy"]
    assert met["ahead"] == list(range(1, 8))
    assert all(0 < error < 40 for name in ("ledgerfed", "alone", "naive") for error in met[name])
