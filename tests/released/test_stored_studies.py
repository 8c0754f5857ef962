"""The kinds of studies that came with 177d5a9e open, and say what they said to that release."""

from __future__ import annotations

import json
import shutil

import pandas as pd
import pytest
from released.agreement import require_same, require_same_audit, require_same_statistics, run, without_words
from released.stored_clinics import BACKED_UP, FURTHER_STUDIES, PASSPHRASE, answers, relocate, unpack
from released.stored_site import SITE
from released.stored_studies import (
    DRIFTED,
    EXPORTED,
    LINKED,
    LINKED_WAITING,
    SERVICE,
    SHORT,
    final_bundle,
    questions,
)
from support.harness.node_processes import called
from support.histories.second_verifier import refusal, second_verifier

from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.tasks.linked.folder import LinkedFolder
from ledgerfed.tasks.linked.model.users import Users
from ledgerfed.tasks.risk.drift.arrivals import has_arrived, read_arrivals

pytestmark = pytest.mark.integration

FITTED = 1e-4
"""Held-out risks and a member's own models are fitted anew, in floats."""


@pytest.fixture(scope="module")
def said():
    return answers(FURTHER_STUDIES)


@pytest.fixture(scope="module", params=["directory", pytest.param("backup", marks=pytest.mark.ci)])
def folder(request, tmp_path_factory):
    """The stored consortium; or the same, with the service and SITE restored from their backups."""
    folder = tmp_path_factory.mktemp("studies")
    port = unpack(folder, FURTHER_STUDIES)
    if request.param == "backup":
        (folder / "passphrase").write_text(PASSPHRASE)
        lock = "--passphrase-file", folder / "passphrase"
        for name in BACKED_UP:
            shutil.rmtree(folder / name)
            run("restore", folder / f"{name}.backup", "--dir", folder / name, *lock)
        relocate(folder, port, FURTHER_STUDIES)
    return folder


from_directories = pytest.mark.parametrize("folder", ["directory"], indirect=True)


RERUN = "A rerun spends epsilon again"
CONSENT_ADDED = (
    "Scores that it uses in another study are outside epsilon. Its node's key, also from a backup that is "
    "older than the study, can test any id against the audit bundle for good. By approving again after a "
    "restore, it states that the lost node never ran the study"
)
"""What a hospital's consent says today, and did not in the release."""


def ask(folder, what):
    return run(*questions(folder)[what])


@pytest.mark.parametrize("what", ["service", "hospital", "predict", "show", "outputs"])
def test_a_member_gets_the_answer_of_its_release(folder, said, what):
    then = json.loads(json.dumps(said[what]).replace(RERUN, f"{RERUN}. {CONSENT_ADDED}"))
    require_same(ask(folder, what), without_words(then, FURTHER_STUDIES, folder), where=what)


@pytest.mark.parametrize("study", [LINKED, DRIFTED])
def test_a_model_is_exported_as_by_its_release(folder, tmp_path, study):
    run("models", "--export", tmp_path / "model.json", "--study", study, "--dir", folder / SERVICE)
    stored = json.loads((folder / f"{study}-model.json").read_text())
    require_same(json.loads((tmp_path / "model.json").read_text()), stored)


def test_the_service_reads_its_file_of_users(folder):
    stored = LinkedFolder(folder / SERVICE / "studies" / LINKED_WAITING).users.read_bytes()
    users = Users.from_bytes(stored)
    assert set(users.ids) == set(pd.read_csv(folder / "linked" / "users.csv", dtype=str)["unique_id"])
    assert users.signals == ("vitals",)
    assert users.to_bytes() == stored  # a proposal is bound to the hash of these bytes


def test_the_drift_record_tells_later_cases_from_the_baseline(folder, said):
    home = folder / SITE / "studies" / DRIFTED
    assert (read_arrivals(home).numbers > 0).tolist() == [False] * 300 + [True] * 300
    assert (has_arrived(home, "south-599"), has_arrived(home, "south-600")) == (True, False)
    assert said["model"]["drift"]["drift"][:2] == [False, True]
    require_same(ask(folder, "model")["drift"], said["model"]["drift"], FITTED)


def test_the_warning_of_drift_stays(folder, said):
    def warnings(status):
        return [concern for concern in status["concerns"] if concern["kind"] == "model-drifts"]

    (stored,), (found,) = warnings(said["status"]), warnings(ask(folder, "status"))
    assert (found["what"], found["since"]) == (stored["what"], stored["since"])


def test_a_validation_has_the_results_of_its_release(folder, said):
    require_same_statistics(ask(folder, "validation"), said["validation"])


@from_directories
def test_a_stored_export_is_validated_as_by_its_release(folder, said):
    found = run("validate", folder / f"{DRIFTED}-model.json", folder / f"outcomes-{SITE}.csv")
    require_same(found, without_words(said["validate"], FURTHER_STUDIES, folder), FITTED)


def test_the_chained_record_is_intact(tmp_path, said):
    unpack(tmp_path, FURTHER_STUDIES)  # other tests' commands add to the record
    require_same(ask(tmp_path, "record"), without_words(said["record"], FURTHER_STUDIES, tmp_path))


@pytest.mark.ci
@from_directories
@pytest.mark.parametrize("study", EXPORTED)
def test_a_bundle_verifies_in_both_verifiers_and_is_exported_again(folder, tmp_path, said, study):
    bundle, again, stored = folder / f"{study}.zip", tmp_path / "again.zip", said[f"verify {study}"]
    require_same_audit(run("audit", "verify", bundle), stored)
    assert refusal(bundle, TrustInputs()) is None
    run("audit", "export", "--study", study, "--dir", folder / SERVICE, "-o", again)
    require_same(run("audit", "verify", again), {key: stored[key] for key in ("passed", "rounds", "members")})


@from_directories
def test_a_bundle_of_format_5_names_its_lacking_rounds_in_both_verifiers(folder, said):
    bundle, stored = final_bundle(folder, "west"), said[f"verify {SHORT}"]
    assert open_archive(bundle).version == 5
    report = run("audit", "verify", bundle)
    require_same_audit(report, stored)
    assert report["lacking_rounds"] == stored["lacking_rounds"] == [1, 2]
    verdict = "INCOMPLETE: it lacks 2 certified rounds"
    assert verdict in called("audit", "verify", str(bundle)).out
    assert verdict in [*second_verifier().verify(bundle)][-1][1]
    require_same(ask(folder, "lacking"), without_words(said["lacking"], FURTHER_STUDIES, folder))
