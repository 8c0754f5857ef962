"""What `ledgerfed init` decides for the founder of a federation."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.forecast.written_tables import daily_rows, written
from support.harness.node_processes import called

from ledgerfed.membership.settings_file import read_founder

pytestmark = pytest.mark.integration  # it looks for free ports


@pytest.mark.parametrize(
    ("column", "least", "said"),
    [
        (
            "patient_id",
            5,
            "each 'patient_id' is taken for a person: a member with fewer than 5 sends nothing",
        ),
        ("station", 1, "if each series is a person, set `min_series`"),
    ],
)
def test_series_that_are_people_stand_behind_an_update_in_fives(
    tmp_path: Path, column: str, least: int, said: str
) -> None:
    header, *rows = daily_rows()
    table = written(tmp_path / "t.csv", [f"{header},{column}", *(f"{row},{n}" for n in "ab" for row in rows)])
    decided = tmp_path / "federation.toml"
    ended = called("init", str(table), "--file", str(decided))
    assert ended.code == 0, ended.err
    assert read_founder(decided).decisions.min_series == least
    assert said in ended.out
    assert read_founder(decided).decisions.configuration(4, 1.0).min_series == least


@pytest.mark.parametrize(
    ("place", "name"),
    [
        ("altdorf/north.csv", "north"),
        ("altdorf/riders.csv", "altdorf"),
        ("altdorf/Riders-2026.csv", "altdorf"),
        ("altdorf/export.csv", "altdorf"),
        ("Downloads/riders.csv", "riders"),
    ],
)
def test_a_founder_is_named_after_its_file_unless_that_says_only_what_it_holds(tmp_path, place, name):
    (tmp_path / place).parent.mkdir()
    table, decided = written(tmp_path / place, daily_rows()), tmp_path / "federation.toml"
    ended = called("init", str(table), "--file", str(decided))
    assert ended.code == 0, ended.err
    assert read_founder(decided).member == name
    assert f"the other members will know you as {name!r}" in ended.out


def test_settings_in_another_folder_find_the_table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    written(tmp_path / "north.csv", daily_rows())
    Path("settings").mkdir()
    assert called("init", "north.csv", "--file", "settings/federation.toml").code == 0
    assert Path(read_founder(Path("settings/federation.toml")).source.place).samefile(tmp_path / "north.csv")
