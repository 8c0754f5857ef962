"""Each consortium that a release stored opens with its finished, running and waiting study."""

from __future__ import annotations

import shutil

import pytest
from released.agreement import require_same, require_same_audit, run, without_words
from released.plans import FOUNDER, NAMES
from released.stored_clinics import (
    BACKED_UP,
    CONSORTIA,
    CONSORTIUM,
    CONSORTIUM_OF_326CF49C,
    PASSPHRASE,
    WITH_COPIES,
    WITH_SITE,
    answers,
    relocate,
    signed,
    unpack,
)
from released.stored_consortium import FINISHED, RUNNING, STARTED, WAITING, questions
from support.histories.second_verifier import refusal

from ledgerfed.audit.trust import TrustInputs
from ledgerfed.node.runtime.storage.patient_record import read_patients, record_paths
from ledgerfed.node.runtime.storage.withdrawal_record import read_record

pytestmark = pytest.mark.integration

QUICK = (CONSORTIUM, WITH_SITE, CONSORTIUM_OF_326CF49C)
"""The others are like one of these, and run only in the full suite."""
RETIRED = CONSORTIA[:3]
"""Their studies are from before rules 10."""


@pytest.fixture(
    params=[pytest.param(stored, marks=() if stored in QUICK else pytest.mark.slow) for stored in CONSORTIA],
    ids=str,
)
def stored(request):
    return request.param


@pytest.fixture
def port(tmp_path, stored):
    return unpack(tmp_path, stored)


def require_member(folder, stored, name, without=()):
    if stored in RETIRED:  # `test_retired_rules` has the state of their study under way
        without = (*without, "state", "wait", "waits")
    for what, words in questions(folder / name).items():
        require_same(
            run(*words), without_words(answers(stored)[name][what], stored, folder, without), where=what
        )


def test_a_member_has_its_studies_their_results_its_terms_and_its_policy(tmp_path, stored, port):
    require_member(tmp_path, stored, "south")
    states = {
        one["name"]: one["state"] for one in run("study", "list", "--dir", tmp_path / "south")["studies"]
    }
    under_way = "paused" if stored in RETIRED else "stopped"
    assert states == {FINISHED: "finished", RUNNING: under_way, WAITING: "proposed"}


@pytest.mark.slow
def test_its_record_of_patients_serves_the_budget_and_a_withdrawal(tmp_path, stored, port):
    ids = [line.partition(",")[0] for line in (tmp_path / "patients-south.csv").read_text().splitlines()[1:]]
    records = {record.about.name: record for record in map(read_patients, record_paths(tmp_path / "south"))}
    assert records[FINISHED].among(ids, is_compact=True) == records[FINISHED].among(ids) == {*ids}
    said = run("withdraw", "SOUTH-01", "--dir", tmp_path / "south")
    assert {answer["study"]: answer["reach"] for answer in said["studies"]}[FINISHED] == "not-reached"
    assert read_record(tmp_path / "south").withdrawn.among(ids[:3]).tolist() == [False, True, False]


def test_each_studys_journal_is_kept(tmp_path, stored, port):
    for name in NAMES:
        run("status", "--dir", tmp_path / name)
        for study, said in answers(stored)[name]["signed"].items():
            assert said["journal"]
            assert signed(tmp_path / name / "studies" / study) == said


@pytest.mark.ci
@pytest.mark.parametrize("study", STARTED)
def test_a_studys_bundle_verifies_in_both_verifiers_and_is_exported_again(tmp_path, stored, port, study):
    bundle, again = tmp_path / f"{study}.zip", tmp_path / "again.zip"
    said = answers(stored)[f"verify {study}"]
    require_same_audit(run("audit", "verify", bundle), said)
    assert refusal(bundle, TrustInputs()) is None
    run("audit", "export", "--study", study, "--dir", tmp_path / FOUNDER, "-o", again)
    require_same(run("audit", "verify", again), {key: said[key] for key in ("passed", "rounds", "members")})


@pytest.mark.ci
@pytest.mark.parametrize(
    "stored", [pytest.param(WITH_COPIES, marks=pytest.mark.slow), CONSORTIUM_OF_326CF49C], ids=str
)
def test_a_partner_exports_a_study_from_its_copy_of_the_chain(tmp_path, stored, port):
    shutil.rmtree(tmp_path / FOUNDER)
    again, said = tmp_path / "again.zip", answers(stored)[f"verify {FINISHED}"]
    run("audit", "export", "--study", FINISHED, "--dir", tmp_path / "west", "-o", again)
    require_same(run("audit", "verify", again), {key: said[key] for key in ("passed", "rounds", "members")})


@pytest.mark.ci
@pytest.mark.parametrize("name", BACKED_UP)
def test_a_backup_is_restored_with_all_studies(tmp_path, stored, port, name):
    shutil.rmtree(tmp_path / name)
    (tmp_path / "passphrase").write_text(PASSPHRASE)
    lock = "--passphrase-file", tmp_path / "passphrase"
    run("restore", tmp_path / f"{name}.backup", "--dir", tmp_path / name, *lock)
    relocate(tmp_path, port, stored)
    for study, said in answers(stored)[name]["signed"].items():
        assert set(signed(tmp_path / name / "studies" / study)["journal"]) >= set(said["journal"])
    require_member(tmp_path, stored, name, without=("state", "wait", "last_round"))  # its node finds these
