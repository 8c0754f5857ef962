"""The studies with a horizon that rules 11 and 12 changed open, and say what they said to their release."""

from __future__ import annotations

import json
import shutil

import pytest
from released.agreement import require_same, require_same_audit, require_same_statistics, run, without_words
from released.plans import FOUNDER
from released.stored_clinics import (
    BACKED_UP,
    HORIZON_OF_326CF49C,
    PASSPHRASE,
    WITH_HORIZON,
    answers,
    relocate,
    unpack,
)
from released.stored_horizon import STUDIES, SURVIVAL, questions
from released.stored_studies import SHORT, final_bundle
from support.histories.second_verifier import refusal, second_verifier

from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.trust import TrustInputs

pytestmark = pytest.mark.integration

FITTED = 1e-4
"""A member's own models are fitted anew, in floats."""


@pytest.fixture(scope="module", params=[WITH_HORIZON, HORIZON_OF_326CF49C], ids=str)
def stored(request):
    return request.param


@pytest.fixture(scope="module")
def said(stored):
    return answers(stored)


@pytest.fixture(scope="module", params=["directory", pytest.param("backup", marks=pytest.mark.slow)])
def folder(request, stored, tmp_path_factory):
    """The stored consortium; or the same, with the founder and a partner restored from their backups."""
    folder = tmp_path_factory.mktemp("horizon")
    port = unpack(folder, stored)
    if request.param == "backup":
        (folder / "passphrase").write_text(PASSPHRASE)
        lock = "--passphrase-file", folder / "passphrase"
        for name in BACKED_UP:
            shutil.rmtree(folder / name)
            run("restore", folder / f"{name}.backup", "--dir", folder / name, *lock)
        relocate(folder, port, stored)
    return folder


from_directories = pytest.mark.parametrize("folder", ["directory"], indirect=True)


@from_directories
@pytest.mark.parametrize("what", ["terms", "show", pytest.param("model", marks=pytest.mark.slow)])
def test_a_member_gets_the_answer_of_its_release(folder, stored, said, what):
    found = run(*questions(folder)[what])
    require_same(found, without_words(said[what], stored, folder), FITTED, what)


@pytest.mark.parametrize("what", ["founder's validation", "partner's validation"])
def test_the_validation_has_the_results_of_its_release(folder, said, what):
    require_same_statistics(run(*questions(folder)[what]), said[what])


@pytest.mark.parametrize("stored", [WITH_HORIZON], ids=str, indirect=True)  # rules 12 rank within sites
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


@from_directories
@pytest.mark.parametrize("stored", [HORIZON_OF_326CF49C], ids=str, indirect=True)
def test_a_bundle_of_format_5_names_its_lacking_rounds_in_both_verifiers(folder, said):
    bundle = final_bundle(folder, "west")
    assert open_archive(bundle).version == 5
    report = run("audit", "verify", bundle)
    require_same_audit(report, said[f"verify {SHORT}"])
    assert report["lacking_rounds"] == [1, 2]
    assert "INCOMPLETE: it lacks 2 certified rounds" in [*second_verifier().verify(bundle)][-1][1]


@pytest.mark.slow
@from_directories
@pytest.mark.parametrize("name", BACKED_UP)
@pytest.mark.parametrize("study", STUDIES)
def test_founder_and_partner_export_the_history_again(folder, tmp_path, stored, said, study, name):
    again, report = tmp_path / "again.zip", said[f"verify {study}"]
    run("audit", "export", "--study", study, "--dir", folder / name, "-o", again)
    rounds = without_words(report["rounds"], stored, folder, without=("contestable_until",))
    require_same(run("audit", "verify", again), {"passed": True, "rounds": rounds})
