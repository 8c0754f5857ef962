"""The studies with a horizon that rules 11 changed open, and say what they said to 4d1742ff."""

from __future__ import annotations

import json
import shutil

import pytest
from released.agreement import require_same, require_same_audit, require_same_statistics, run, without_words
from released.plans import FOUNDER
from released.stored_clinics import BACKED_UP, PASSPHRASE, WITH_HORIZON, answers, relocate, unpack
from released.stored_horizon import STUDIES, SURVIVAL, questions
from support.histories.second_verifier import refusal

from ledgerfed.audit.trust import TrustInputs

pytestmark = pytest.mark.integration

FITTED = 1e-4
"""A member's own models are fitted anew, in floats."""


@pytest.fixture(scope="module")
def said():
    return answers(WITH_HORIZON)


@pytest.fixture(scope="module", params=["directory", pytest.param("backup", marks=pytest.mark.slow)])
def folder(request, tmp_path_factory):
    """The stored consortium; or the same, with the founder and a partner restored from their backups."""
    folder = tmp_path_factory.mktemp("horizon")
    port = unpack(folder, WITH_HORIZON)
    if request.param == "backup":
        (folder / "passphrase").write_text(PASSPHRASE)
        lock = "--passphrase-file", folder / "passphrase"
        for name in BACKED_UP:
            shutil.rmtree(folder / name)
            run("restore", folder / f"{name}.backup", "--dir", folder / name, *lock)
        relocate(folder, port, WITH_HORIZON)
    return folder


from_directories = pytest.mark.parametrize("folder", ["directory"], indirect=True)


@from_directories
@pytest.mark.parametrize("what", ["terms", "show", pytest.param("model", marks=pytest.mark.slow)])
def test_a_member_gets_the_answer_of_its_release(folder, said, what):
    found = run(*questions(folder)[what])
    require_same(found, without_words(said[what], WITH_HORIZON, folder), FITTED, what)


@pytest.mark.parametrize("what", ["founder's validation", "partner's validation"])
def test_the_validation_has_the_results_of_its_release(folder, said, what):
    require_same_statistics(run(*questions(folder)[what]), said[what])


def test_the_validation_says_that_its_auroc_compares_sites(folder):
    notes = [
        note
        for table in run(*questions(folder)["founder's validation"])["results"]
        for note in table["notes"]
    ]
    assert any("also compares patients of different sites" in note for note in notes)


def test_the_model_is_exported_as_by_its_release(folder, tmp_path):
    run("models", "--export", tmp_path / "model.json", "--study", SURVIVAL, "--dir", folder / FOUNDER)
    stored = json.loads((folder / "model.json").read_text())
    require_same(json.loads((tmp_path / "model.json").read_text()), stored)


@pytest.mark.ci
@from_directories
@pytest.mark.parametrize("study", STUDIES)
def test_a_bundle_verifies_in_both_verifiers(folder, said, study):
    require_same_audit(run("audit", "verify", folder / f"{study}.zip"), said[f"verify {study}"])
    assert refusal(folder / f"{study}.zip", TrustInputs()) is None


@pytest.mark.slow
@from_directories
@pytest.mark.parametrize("name", BACKED_UP)
@pytest.mark.parametrize("study", STUDIES)
def test_founder_and_partner_export_the_history_again(folder, tmp_path, said, study, name):
    again, stored = tmp_path / "again.zip", said[f"verify {study}"]
    run("audit", "export", "--study", study, "--dir", folder / name, "-o", again)
    rounds = without_words(stored["rounds"], WITH_HORIZON, folder, without=("contestable_until",))
    require_same(run("audit", "verify", again), {"passed": True, "rounds": rounds})
