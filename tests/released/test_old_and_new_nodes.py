"""A federation of f92c6ee goes on with today's program: all at once, from backups, or node by node."""

from __future__ import annotations

import shutil

import pytest
from released.clinics import FOUNDER, NAMES, TODAY, released, running
from released.stored_clinics import BACKED_UP, answers, relocate, unpack
from support.node_processes import called

import ledgerfed as lf
from ledgerfed.store.directory_version import MARKER

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(1800)]


def round_of_all(clinics, after):
    """Let days pass until a round has admitted an update of each node that runs now; return its number.

    A node misses the round in which it is restarted, and a restored founder the first after that.
    """
    clinics.await_started()
    for _ in range(4):
        clinics.pass_days(1)
        after = clinics.await_round(after)
        admitted = lf.open(clinics.folder / FOUNDER).rounds().set_index("round")["admitted"]
        steps = [{(line["event"], line.get("round")) for line in n.said} for n in clinics.nodes.values()]
        if admitted[after] == len(NAMES) and all(("commit", after) in taken for taken in steps):
            return after
    raise AssertionError(f"no round admitted all: {admitted.to_dict()}")


def audited(clinics):
    """Return the rounds of the founder's bundle by number, as today's program verifies them."""
    bundle = clinics.folder / "bundle.zip"
    TODAY("audit", "export", "--dir", clinics.folder / FOUNDER, "-o", bundle)
    report = TODAY("audit", "verify", bundle)
    assert report["passed"]
    return {entry["number"]: entry for entry in report["rounds"]}


def require_stored_rounds(rounds):
    for before in answers()["verify"]["rounds"]:
        assert before.items() <= rounds[before["number"]].items()


def test_the_stored_federation_goes_on(tmp_path):
    unpack(tmp_path)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        number = round_of_all(clinics, 2)
        rounds = audited(clinics)
    require_stored_rounds(rounds)
    assert rounds[number]["admitted"] == [0, 1, 2, 3]


def test_the_stored_federation_goes_on_from_its_backups(tmp_path):
    port = unpack(tmp_path)
    (tmp_path / "federation.toml").unlink()
    for name in BACKED_UP:
        shutil.rmtree(tmp_path / name)
        TODAY("restore", tmp_path / f"{name}.backup", "--dir", tmp_path / name)
    relocate(tmp_path, port)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        number = round_of_all(clinics, 2)
        rounds = audited(clinics)
    require_stored_rounds(rounds)
    assert rounds[number]["admitted"] == [0, 1, 2, 3]


def test_the_stored_federation_moves_to_todays_contract(tmp_path):
    unpack(tmp_path)
    stored = {path.name: path.read_bytes() for path in (tmp_path / FOUNDER / "forecasts").iterdir()}
    moved = TODAY("upgrade", "--dir", tmp_path / FOUNDER)
    with running(tmp_path) as clinics:
        clinics.start(FOUNDER, TODAY)
        clinics.await_started()
        partners = [name for name in NAMES if name != FOUNDER]
        refused = called("upgrade", "--dir", str(tmp_path / partners[0]))
        assert f"'{FOUNDER}' moves this federation" in refused.err
        for name in partners:
            followed = TODAY("upgrade", "--dir", tmp_path / name, "--federation", moved["federation"])
            assert followed["contract"] == moved["contract"]
            clinics.start(name, TODAY)
        round_of_all(clinics, 0)
        bundle = tmp_path / "bundle.zip"
        TODAY("audit", "export", "--dir", tmp_path / FOUNDER, "-o", bundle)
    report = TODAY("audit", "verify", bundle, "--predecessor", moved["bundle"])
    assert (report["passed"], report["contract"]) == (True, moved["contract"])
    (aside,) = (tmp_path / FOUNDER).glob("forecasts-*")
    assert {path.name: path.read_bytes() for path in aside.iterdir()} == stored
    assert "contract version 3" in str(report["steps"][2])


def test_nodes_are_upgraded_one_at_a_time(tmp_path):
    old, folder, upgraded = released("f92c6ee", tmp_path / "program"), tmp_path / "clinics", set()
    folder.mkdir()
    with running(folder) as clinics:
        clinics.found(old)
        numbers = [clinics.await_round(0)]
        for name in ("south", FOUNDER, "east", "west"):
            if name == "east":  # today's program migrates a directory in which the old node still runs
                TODAY("audit", "export", "--dir", folder / "west", "-o", tmp_path / "west.zip")
                upgraded.add("west")
            clinics.start(name, TODAY)
            upgraded.add(name)
            numbers.append(round_of_all(clinics, numbers[-1]))
            assert {name for name in NAMES if (folder / name / MARKER).exists()} == upgraded
        rounds = audited(clinics)
    assert [rounds[number]["admitted"] for number in numbers[1:]] == [[0, 1, 2, 3]] * 4
