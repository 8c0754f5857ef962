"""What follows when members leave a study, and how a study is doing, from its folder alone."""

import json
import time
from dataclasses import replace

import pytest
from support.federations import consortium
from support.statistics import generated_studies as studies

from ledgerfed.errors import ConflictError
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, peers_of, write_federation_file
from ledgerfed.membership.motions import Admission, Amendment, NewKey, Removal
from ledgerfed.membership.studies.departures import Departures, departures
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.transport.peers_note import FILE

STUDY = "riders"


@pytest.fixture(scope="module")
def started(founded_on_paper, tmp_path_factory):
    """Four of five members have started a study for two or more; south has approved it for four."""
    sites = consortium.copied(founded_on_paper, tmp_path_factory.mktemp("started"))
    tables = {name: studies.write_table(sites, STUDY, "forecast", name) for name in consortium.NAMES}
    sites.propose("north", STUDY, tables["north"], {"least": 2}, target="riders", privacy="open")
    sites.share()
    for name in consortium.NAMES[1:]:
        sites.approve(name, STUDY, tables[name], least=4 if name == "south" else 2)
    sites.start_on_paper("north", STUDY)
    record, whole = sites.record("north", STUDY), founded(sites.home("north"))
    members = peers_of(record.founders, [whole])
    file = FederationFile(record.federation, 9, bytes(32), configuration_of(record.charter), members)
    for index, name in enumerate(sites.names):
        note(sites.home(name), index=index)
        if name in consortium.NAMES:
            write_federation_file(sites.record(name, STUDY).folder / FOUNDED, file)
    return sites


@pytest.fixture
def sites(started, tmp_path):
    return consortium.copied(started, tmp_path)


def note(folder, **facts):
    (folder / FILE).write_text(json.dumps({"at": int(time.time()), **facts}))


def file_of(sites):
    return founded(sites.record("north", STUDY).folder)


def address(sites, name):
    return founded(sites.home("north")).addresses[sites.names.index(name)]


def found_by(sites, name, expelled=(), file=None):
    members = [address(sites, one) for one in sites.names if one not in expelled]
    return departures(sites.record(name, STUDY), file or file_of(sites), members, address(sites, name))


def leave(sites, *names):
    for name in names:
        answer_study(sites.home(name), STUDY, Stance.LEAVE)
    sites.share()


def test_all_vote_to_remove_a_leaver_and_each_site_holds_its_own_least_number(sites):
    assert found_by(sites, "north", expelled=["coast"]) == Departures()
    leave(sites, "west")
    assert found_by(sites, "north") == found_by(sites, "west") == Departures((Removal(3),))
    assert found_by(sites, "south").removals == (Removal(3),)
    assert found_by(sites, "south").paused.startswith("it was approved for 4 members or more, and has 3")
    states = [studies.condition(sites, name, STUDY).state for name in sites.names]
    assert states == ["starting", "paused", "starting", "leaving", "not here"]
    assert found_by(sites, "north", file=without_place(file_of(sites), 3)) == Departures()


def test_a_study_is_paused_if_those_who_stay_cannot_sign_a_removal(sites):
    assert found_by(sites, "north", expelled=["west"]) == Departures((Removal(3),))
    paused = found_by(sites, "north", expelled=["east", "west"]).paused
    assert paused.startswith("too few members are left to sign the removal of east, west")


@pytest.mark.threat("E2")
def test_no_motion_adds_a_key_to_a_study(sites):
    file, coast = file_of(sites), founded(sites.home("north")).members[4]
    smaller = without_place(file, 3)
    swapped = replace(file, members=(*file.members[:3], coast))
    for before, motion in [
        (file, Admission(coast)),
        (file, NewKey(3, coast)),
        (file, Amendment(0, swapped)),
        (smaller, Amendment(1, replace(smaller, members=file.members))),
    ]:
        with pytest.raises(ConflictError, match="only those who signed its charter"):
            motion.applied(before)
    assert Amendment(0, smaller).applied(file) == Removal(3).applied(file)


STANDING = {
    **dict.fromkeys(("contract_version", "epoch", "round", "quorum", "min_updates"), 3),
    **{"quorum_governs": True, "phase": "open", "owner": None, "announced": False, "last_certified": 2},
    **dict.fromkeys(("members", "committee"), (0, 1, 2, 3)),
}


@pytest.mark.usefixtures("note_time")
@pytest.mark.parametrize(
    ("facts", "state", "reason"),
    [
        ({}, "running", ""),
        ({"is_finished": True}, "finished", ""),
        ({"is_finished": True, "failure": "no table"}, "failed", "no table"),
        ({"objection": "other terms"}, "paused", "other terms"),
        ({"is_out": True}, "left", ""),
    ],
)
def test_the_condition_is_what_the_node_has_noted(sites, facts, state, reason):
    note(sites.record("north", STUDY).folder, standing=STANDING, certified=1, **facts)
    found = studies.condition(sites, "north", STUDY)
    assert (found.state, found.reason, found.certified, found.last_round) == (state, reason, 1, 2)
    assert found.node_runs


@pytest.mark.parametrize("name", [FOUNDED, "proposal.json"])
def test_a_damaged_file_is_a_failure_with_its_path(sites, name):
    (sites.record("north", STUDY).folder / name).write_text("{")
    found = studies.condition(sites, "north", STUDY)
    assert (found.state, name in found.reason) == ("failed", True)
