"""What founders write down, and the rules that follow from it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.defaults import WINDOWS
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.settings import MOST_FOUNDERS, MOST_MEMBERS, windows
from ledgerfed.membership.settings_file import read_founder, write_founder
from ledgerfed.tasks.forecast.settings import Decisions

FOUNDER = Founder(DECISIONS, "north", Source("north.csv", "visits"), "clinic.example", 9100)


def test_a_file_that_init_writes_says_the_same_when_it_is_read(tmp_path: Path) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, FOUNDER)
    read = read_founder(path)
    assert read == replace(FOUNDER, source=Source(str(tmp_path / "north.csv"), "visits"))
    assert len(path.read_text().splitlines()) <= 30
    assert Decisions.from_document(DECISIONS.document()) == DECISIONS
    with pytest.raises(ConfigurationError, match="exists; edit it"):
        write_founder(path, FOUNDER)


@pytest.mark.parametrize(
    ("before", "after", "complaint"),
    [
        ('step = "1 day"', 'step = "daily"', 'step is a time such as "1 day"'),
        ("members = 4", "members = 1", "2 to 200 members, got 1"),
        ("most = 64", "most = 1025", "most.*1025"),
        ("rows = 200", "", "decisions.*rows"),
        ("horizon = 7", "horizont = 7", "decisions.*horizon"),
        ('flags = ["holiday"]', 'flags = "holiday"', "flags must be a list"),
        ('flags = ["holiday"]', 'flags = ["visits"]', "a column is named twice"),
        ('"clinic.example:9100"', '"clinic.example"', "address is a host and a port"),
        ('data = "north.csv"', "", r"data in \[own\] names your table"),
        ("members = 4", "members = four", "cannot be read"),
    ],
)
def test_a_slip_in_the_file_is_named_with_its_value(
    tmp_path: Path, before: str, after: str, complaint: str
) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, FOUNDER)
    text = path.read_text()
    assert before in text
    path.write_text(text.replace(before, after))
    with pytest.raises(ConfigurationError, match=complaint):
        read_founder(path)


def test_the_founder_may_name_the_model_family_of_its_node(tmp_path: Path) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, FOUNDER)
    assert read_founder(path).family == "auto"
    path.write_text(path.read_text() + 'family = "arx"\n')
    assert read_founder(path).family == "arx"


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_the_file_may_be_saved_by_windows(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, FOUNDER)
    written = read_founder(path)
    path.write_text(path.read_text("utf-8"), encoding, newline="\r\n")
    assert read_founder(path) == written


@pytest.mark.threat("D4")
def test_partners_learn_the_size_of_values_only_from_founders_who_say_so(tmp_path: Path) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, replace(FOUNDER, decisions=replace(DECISIONS, magnitude=None)), 3)
    assert read_founder(path).decisions.magnitude is None
    path.write_text(path.read_text().replace("# magnitude", "magnitude"))
    assert read_founder(path).decisions.magnitude == 3


def test_the_rules_follow_from_the_decisions_and_leave_room_for_others() -> None:
    config = DECISIONS.configuration(4, 1.0)
    assert (config.committee, config.capacity, config.windows) == ((0, 1, 2, 3), 64, WINDOWS)
    assert {"known/holiday@0", "known/temperature:held@0"} <= set(DECISIONS.basis().names)
    assert DECISIONS.news_rows == 1
    assert replace(DECISIONS, step=3600).news_rows == 24


@pytest.mark.parametrize("members", [40, MOST_FOUNDERS])
def test_many_members_can_be_founded_with_the_same_decisions(members: int) -> None:
    config = replace(DECISIONS, members=members).configuration(members, 1.0)
    assert config.capacity >= 4 * members
    assert len(config.committee) == 13


def test_a_few_founders_can_leave_room_for_a_thousand_members() -> None:
    config = replace(DECISIONS, most=1000).configuration(4, 1.0)
    assert config.capacity == MOST_MEMBERS


def test_windows_last_as_long_on_a_fast_chain_and_have_enough_blocks_on_a_slow_one() -> None:
    assert windows(0.5).commit == 2 * WINDOWS.commit
    assert windows(12.0).commit == 12


def test_members_can_object_until_no_fork_can_take_it_back() -> None:
    assert DECISIONS.configuration(4, 12.0).windows.challenge == WINDOWS.challenge
    config = replace(DECISIONS, fork_depth=20).configuration(4, 12.0)
    assert (config.windows.force, config.windows.challenge) == (20, 20)


def test_all_fingerprints_go_on_chain_if_the_founder_says_so() -> None:
    assert not DECISIONS.configuration(4, 1.0).leaves_on_chain
    assert replace(DECISIONS, leaves_on_chain=True).configuration(4, 1.0).leaves_on_chain


def test_what_has_no_name_is_refused() -> None:
    with pytest.raises(InvalidValueError, match="name is a text"):
        replace(DECISIONS, name=" ")


def test_the_founder_may_set_the_time_of_a_phase(tmp_path: Path) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, FOUNDER)
    assert read_founder(path).decisions.window_seconds is None
    path.write_text("window_seconds = 600\n" + path.read_text())
    slow = read_founder(path)
    found = slow.decisions.configuration(4, 12.0).windows
    assert (found.commit, found.score, found.certify, found.challenge) == (50, 50, 50, WINDOWS.challenge)
    assert Decisions.from_document(slow.decisions.document()) == slow.decisions
    write_founder(copy := tmp_path / "copy.toml", slow)
    assert read_founder(copy).decisions == slow.decisions

    path.write_text(path.read_text().replace("window_seconds = 600", "window_seconds = 5"))
    with pytest.raises(ConfigurationError, match=r"window_seconds.*10.*3600.*5"):
        read_founder(path)


def test_a_founder_keeps_an_owner_only_by_a_line_above_its_own_settings(tmp_path: Path) -> None:
    path = tmp_path / "federation.toml"
    write_founder(path, replace(FOUNDER, keep_owner=True))
    assert read_founder(path).keep_owner
    text = path.read_text()
    path.write_text(text.replace("keep_owner = true", 'keep_owner = "no"'))
    with pytest.raises(ConfigurationError, match="keep_owner is true or false"):
        read_founder(path)
    path.write_text(text.replace("keep_owner", "# keep_owner") + "keep_owner = true\n")
    with pytest.raises(ConfigurationError, match=r"move it above \[own\]"):
        read_founder(path)
