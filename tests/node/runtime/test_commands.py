"""A program founds, joins and runs a federation as the tutorial does, with a thread for each member."""

from __future__ import annotations

import os
import shutil
import stat
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.harness.waiting import PATIENCE

import ledgerfed as lf
from ledgerfed.errors import VerificationError, WaitTimeoutError
from ledgerfed.membership.settings_file import read_founder

pytestmark = pytest.mark.integration

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
PARTNERS = ("south", "east", "west")


@pytest.fixture(autouse=True)
def tutorial(tmp_path, monkeypatch):
    """Work in a copy of the tutorial's folder, under the usual umask, which lets everybody read."""
    monkeypatch.chdir(shutil.copytree(TABLES, tmp_path / "tutorial"))
    before = os.umask(0o022)
    yield
    assert os.umask(before) == 0o022


@pytest.mark.ci
@pytest.mark.integration
def test_four_threads_found_a_federation_and_each_gets_forecasts(start, stop, capfd):
    assert any("'north'" in note for note in lf.init("north.csv", target="visits"))
    founder = start(lf.up, directory="north", poll=0.2)
    partners = {
        name: start(
            lf.join, lf.invite(name, directory="north"), f"{name}.csv", directory=name, rounds=1, poll=0.2
        )
        for name in PARTNERS
    }
    keys = {name: partner.until("key").fields["key"] for name, partner in partners.items()}
    with pytest.raises(VerificationError, match=f"asks with the key {keys['south']}"):
        lf.approve("south", keys["east"], directory="north")
    for name in PARTNERS:
        lf.approve(name, keys[name], directory="north")

    assert founder.until("certified").fields["round"] == 1
    founder.until("forecast")
    for partner in partners.values():
        partner.end.result(PATIENCE)
    assert not stop.is_set()
    assert not founder.end.done()
    stop.set()
    founder.end.result(PATIENCE)

    members = [lf.open(name) for name in ("north", *PARTNERS)]
    assert len({member.rounds()["model"][0] for member in members}) == 1
    for member in members:
        assert member.rounds()["admitted"][0] == 4
        week = member.forecast(h=7, level=[80])
        assert len(week) == 7
        assert (week["ledgerfed-lo-80"] < week["ledgerfed-hi-80"]).all()
    assert capfd.readouterr() == ("", "")
    if os.name == "posix":
        assert {stat.S_IMODE(Path(name).stat().st_mode) for name in ("north", *PARTNERS)} == {0o700}
        secrets = ("north/guests.json", "south/joined.json", "south/member.json", "south/key.password")
        assert {stat.S_IMODE(Path(name).stat().st_mode) for name in secrets} == {0o600}


def test_a_founder_that_waits_for_partners_holds_its_directory_until_it_is_stopped(start, stop):
    lf.init("north.csv", target="visits")
    founder = start(lf.up)
    founder.until("partners")
    with pytest.raises(lf.ConfigurationError, match="stop it first"):
        lf.up(stop=stop)
    assert not stop.is_set(), "a node that fails leaves those running that share its event"
    stop.set()
    assert founder.end.result(PATIENCE) is None


def test_a_partner_that_waits_for_the_founder_can_be_stopped(start, stop):
    lf.init("north.csv", target="visits")
    partner = start(lf.join, lf.invite("south"), "south.csv", directory="south")
    assert "does not answer" in partner.until("waiting").detail
    stop.set()
    assert partner.end.result(PATIENCE) is None


def test_settings_in_another_folder_find_the_table():
    Path("settings").mkdir()
    lf.init(Path("north.csv"), target="visits", file="settings/federation.toml")
    assert Path(read_founder(Path("settings/federation.toml")).source.place).samefile("north.csv")


@pytest.mark.parametrize(
    ("call", "error", "said"),
    [
        (lambda: lf.init("nowhere.csv", file="other.toml"), lf.NotFoundError, "nowhere.csv"),
        (lambda: lf.init("north.csv", target="visits"), lf.ConfigurationError, "exists"),
        (lambda: lf.invite("east", directory="north.csv/node"), lf.ConfigurationError, "north.csv"),
        (lambda: lf.approve("nobody", "0000"), lf.NotFoundError, "was invited"),
        (lambda: lf.approve("south", "0000", timeout=0), WaitTimeoutError, "has not asked"),
        (lambda: lf.join("lf1.cut", "south.csv"), lf.InvalidValueError, "no whole invitation"),
        (lambda: lf.up(file="missing.toml"), lf.NotFoundError, "missing.toml"),
        (lambda: lf.up(rounds=0), lf.InvalidValueError, "rounds"),
        (lambda: lf.up(poll=0), lf.InvalidValueError, "poll"),
    ],
)
def test_a_mistake_raises_an_error_of_ledgerfed(call, error, said):
    lf.init("north.csv", target="visits")
    lf.invite("south")
    with pytest.raises(error, match=said):
        call()


def test_threads_that_start_together_each_get_a_database(tmp_path):
    ready = threading.Barrier(4)

    def create(name):
        ready.wait()
        with lf.open_store(tmp_path / name) as store:
            return store.journal.federations()

    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(create, "abcd")) == [set()] * 4
