"""Risk models and statistics from before rules 10 are refused with the way on, and keep their results."""

from __future__ import annotations

import pytest
from released.agreement import require_same, run
from released.clinics import ROUND_SECONDS, TODAY, running
from released.plans import FOUNDER, NAMES
from released.stored_clinics import CONSORTIA, Stored, answers, signed, unpack
from released.stored_consortium import FINISHED, RUNNING, WAITING, hear
from support.harness.node_processes import called
from support.harness.waiting import until

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.retired_rules import RETIRED
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.risk.drift.arrivals import FILE as ARRIVALS
from ledgerfed.tasks.statistics.site_file import read_rows

pytestmark = pytest.mark.integration

WITH_FLAGS, OF_RULES_8, OF_RULES_9, OF_RULES_10, *_ = CONSORTIA
RETIRED_CONSORTIA = [WITH_FLAGS, pytest.param(OF_RULES_8, marks=pytest.mark.slow), OF_RULES_9]


def way_on(study):
    return f"`ledgerfed study propose NAME --from {study}`"


def refusals(home):
    """Return what `status` and health say of retired rules."""
    return [concern for concern in concerns_in(home) if RETIRED in concern.what]


def listed(home):
    return {study["name"]: study for study in run("study", "list", "--dir", home)["studies"]}


@pytest.mark.parametrize("stored", RETIRED_CONSORTIA, ids=str)
def test_status_gives_the_way_on_for_a_study_under_way_and_does_not_complain_of_a_finished_one(
    tmp_path, stored
):
    unpack(tmp_path, stored)
    home = tmp_path / "south"
    studies = listed(home)
    assert (studies[RUNNING]["state"], studies[FINISHED]["state"]) == ("paused", "finished")
    assert way_on(RUNNING) in studies[RUNNING]["detail"]
    assert way_on(WAITING) in studies[WAITING]["detail"]
    assert RETIRED not in studies[FINISHED]["detail"]
    (concern,) = refusals(home)
    assert (way_on(RUNNING) in concern.what, concern.stops) == (True, False)
    assert refusals(home / "studies" / FINISHED) == []
    assert f"--from {RUNNING}" in called("status", "--dir", str(home)).out


def test_studies_of_rules_10_are_not_refused(tmp_path):
    unpack(tmp_path, OF_RULES_10)
    assert refusals(tmp_path / "south") == []
    assert not any(RETIRED in study["detail"] for study in listed(tmp_path / "south").values())


@pytest.mark.parametrize("stored", RETIRED_CONSORTIA, ids=str)
def test_a_waiting_proposal_is_not_approved(tmp_path, stored):
    unpack(tmp_path, stored)
    home, table = tmp_path / "east", tmp_path / "patients-east.csv"
    before = StudyBook(home).named(WAITING).answers
    ended = called("study", "approve", WAITING, str(table), "--yes", "--dir", str(home))
    (line,) = ended.err.splitlines()
    assert (ended.code != 0, RETIRED in line, f"--from {WAITING}" in line) == (True, True, True)
    assert StudyBook(home).named(WAITING).answers == before
    shown = called("study", "show", WAITING, "--dir", str(home)).out
    assert (f"--from {WAITING}" in shown, "To answer" in shown) == (True, False)


@pytest.mark.parametrize("study", [RUNNING, WAITING])
@pytest.mark.parametrize("stored", RETIRED_CONSORTIA, ids=str)
def test_the_way_on_proposes_a_successor_under_the_newest_rules(tmp_path, stored, study):
    unpack(tmp_path, stored)
    home = tmp_path / "south"
    run("study", "propose", "again", "--from", study, "--purpose", "Once more", "--dir", home)
    earlier, successor = (StudyBook(home).named(name).proposal for name in (study, "again"))
    assert (successor.predecessor, successor.task) == (earlier.hash(), earlier.task)
    assert planned_configuration(successor).rules == RULES.version
    assert planned_configuration(earlier).rules < 10


def test_no_table_is_read_for_a_retired_plan(tmp_path):
    unpack(tmp_path, WITH_FLAGS)
    plan = read_federation_file(tmp_path / "south" / "studies" / RUNNING / FOUNDED).config.plan
    with pytest.raises(InvalidValueError, match=r"no longer trained.*--from STUDY"):
        read_rows(Source(str(tmp_path / "patients-south.csv")), plan)


def test_a_single_federation_goes_on_as_a_study_and_a_finished_one_causes_no_complaint(tmp_path):
    stored, home = Stored("d8bc4538", "statistics-curves"), tmp_path / "midway" / FOUNDER
    unpack(tmp_path / "finished", stored)
    assert refusals(tmp_path / "finished" / FOUNDER) == []
    unpack(home.parent, stored, midway=True)
    (concern,) = refusals(home)
    assert ("`ledgerfed study propose NAME TABLE --from study`" in concern.remedy, concern.stops) == (
        True,
        True,
    )
    table = read_founder(home.parent / "federation.toml").source.place
    run("study", "propose", "again", table, "--from", "study", "--purpose", "Once more", "--dir", home)
    assert planned_configuration(StudyBook(home).named("again").proposal).rules == RULES.version
    assert [concern.stops for concern in refusals(home)] == [False]


def test_a_withdrawal_from_a_retired_model_says_that_no_refit_follows(tmp_path):
    unpack(tmp_path, Stored("13704274", "risk"))
    said = called("withdraw", "P005", "--dir", str(tmp_path / "south")).out
    assert ("No refit follows" in said, "--from risk" in said) == (True, True)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_real_nodes_send_nothing_to_a_retired_study_and_complete_its_successor(tmp_path):
    unpack(tmp_path, OF_RULES_9)
    folders = [tmp_path / name / "studies" / RUNNING for name in NAMES]
    journals = [signed(folder)["journal"] for folder in folders]
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        for name in NAMES:
            assert way_on(RUNNING) in hear(clinics, name, "warning", RUNNING)["detail"]
        purpose = "--purpose", "Once more"
        TODAY("study", "propose", "again", "--from", RUNNING, *purpose, "--dir", tmp_path / "south")
        for name in {*NAMES} - {"south"}:
            until(lambda name=name: "again" in StudyBook(tmp_path / name).read(), seconds=ROUND_SECONDS)
            TODAY("study", "approve", "again", "--yes", "--dir", tmp_path / name)
        for name in NAMES:
            hear(clinics, name, "converged", "again")
            complaints = [line for line in clinics.nodes[name].said if RETIRED in line.get("detail", "")]
            assert [line["study"] for line in complaints] == [RUNNING]
        assert [signed(folder)["journal"] for folder in folders] == journals

        # The documents that this partner has lost come from the other nodes.
        for blob in (tmp_path / "west" / "studies" / RUNNING / "blobs").rglob("*"):
            if blob.is_file():
                blob.unlink()
        bundle = tmp_path / "exported.zip"
        TODAY("audit", "export", "--study", RUNNING, "--dir", tmp_path / "west", "-o", bundle)
        TODAY("study", "close", RUNNING, "-o", tmp_path / "final.zip", "--dir", tmp_path / FOUNDER)
    assert refusals(tmp_path / FOUNDER) == []
    stored_rounds = answers(OF_RULES_9)[f"verify {RUNNING}"]["rounds"]
    certified = [one for one in stored_rounds if one["phase"] == "certified"]
    for path in (bundle, tmp_path / "final.zip"):
        report = run("audit", "verify", path)
        assert report["passed"]
        require_same([one for one in report["rounds"] if one["phase"] == "certified"], certified)


@pytest.mark.slow
def test_the_node_of_a_retired_risk_model_still_watches_for_drift(tmp_path):
    unpack(tmp_path, Stored("13704274", "risk"))
    journal = signed(tmp_path / FOUNDER)["journal"]
    assert not (tmp_path / FOUNDER / ARRIVALS).exists()
    with running(tmp_path) as clinics:
        node = clinics.start(FOUNDER, TODAY)
        until((tmp_path / FOUNDER / ARRIVALS).exists, node.last_words, seconds=ROUND_SECONDS)
    assert signed(tmp_path / FOUNDER)["journal"] == journal
