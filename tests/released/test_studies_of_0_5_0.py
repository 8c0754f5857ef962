"""The consortia that 0.5.0 stopped in the middle of their studies open, verify, and are restored."""

from __future__ import annotations

import codecs
import shutil

import pytest
from released.agreement import require_same, require_same_audit, run, without_words
from released.plans import FOUNDER
from released.stored_clinics import MIDWAY, answers, relocate, signed, unpack
from released.stored_midway import ACCENTED_PASSPHRASE, MEMBERS, STOPPED_AFTER, STUDIES, midway_questions
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

from ledgerfed.audit.trust import TrustInputs

pytestmark = pytest.mark.integration

EACH_STUDY = [pytest.param(stored, study, id=study) for stored in STUDIES for study in STUDIES[stored]]
PASSPHRASE_FILES = {
    "UTF-8": ACCENTED_PASSPHRASE.encode("utf-8"),
    "UTF-8 with a mark": codecs.BOM_UTF8 + f"{ACCENTED_PASSPHRASE}\r\n".encode(),
    "UTF-16 LE with a mark": codecs.BOM_UTF16_LE + f"{ACCENTED_PASSPHRASE}\r\n".encode("utf-16-le"),
    "UTF-16 BE with a mark": codecs.BOM_UTF16_BE + f"{ACCENTED_PASSPHRASE}\n".encode("utf-16-be"),
}


def require_answers(folder, stored, without=()):
    said = answers(stored)
    for what, words in midway_questions(folder, stored).items():
        require_same(run(*words), without_words(said[what], stored, folder, without), where=what)


def require_journals_restored(home, name):
    said = answers(MIDWAY)
    for study in STUDIES[MIDWAY]:
        restored = signed(home / "studies" / study)["journal"]
        assert set(restored) >= set(said[f"signed {study}"][name]["journal"]), study


@pytest.mark.parametrize("stored", STUDIES, ids=str)
def test_a_member_has_its_unfinished_studies_and_their_terms(tmp_path, stored):
    unpack(tmp_path, stored)
    require_answers(tmp_path, stored)
    studies = run("study", "list", "--dir", tmp_path / "south")["studies"]
    found = {study["name"]: (study["state"], study["last_round"]) for study in studies}
    assert found == {study: ("stopped", STOPPED_AFTER.get(study, 1)) for study in STUDIES[stored]}


@pytest.mark.parametrize("stored", STUDIES, ids=str)
def test_each_studys_journal_is_kept(tmp_path, stored):
    unpack(tmp_path, stored)
    said = answers(stored)
    for name in MEMBERS:
        run("status", "--dir", tmp_path / name)
        for study in STUDIES[stored]:
            before = said[f"signed {study}"][name]
            assert before["journal"]
            assert signed(tmp_path / name / "studies" / study) == before


@pytest.mark.parametrize(("stored", "study"), EACH_STUDY)
def test_the_bundle_of_an_unfinished_study_verifies_in_both_verifiers(tmp_path, stored, study):
    unpack(tmp_path, stored)
    bundle = tmp_path / f"{study}.zip"
    require_same_audit(run("audit", "verify", bundle), answers(stored)[f"verify {study}"])
    assert refusal(bundle, TrustInputs()) is None


def test_the_founders_plain_backup_is_restored_with_all_studies(tmp_path):
    unpack(tmp_path, MIDWAY)
    shutil.rmtree(tmp_path / FOUNDER)
    run("restore", tmp_path / f"{FOUNDER}.backup", "--dir", tmp_path / FOUNDER)
    require_journals_restored(tmp_path / FOUNDER, FOUNDER)


@pytest.mark.parametrize("saved_as", PASSPHRASE_FILES)
def test_a_passphrase_with_accents_opens_its_backup(tmp_path, saved_as):
    port, home = unpack(tmp_path, MIDWAY), tmp_path / "south"
    shutil.rmtree(home)
    (tmp_path / "passphrase").write_bytes(PASSPHRASE_FILES[saved_as])
    run("restore", tmp_path / "south.backup", "--dir", home, "--passphrase-file", tmp_path / "passphrase")
    relocate(tmp_path, port, MIDWAY)
    require_journals_restored(home, "south")
    require_answers(tmp_path, MIDWAY, without=("state", "wait", "last_round"))  # its node finds these


def test_the_passphrase_with_one_accent_less_does_not(tmp_path):
    unpack(tmp_path, MIDWAY)
    passphrase, home = tmp_path / "passphrase", tmp_path / "restored"
    passphrase.write_text(ACCENTED_PASSPHRASE.replace("é", "e"), "utf-8")
    lock = "--passphrase-file", str(passphrase)
    ended = called("restore", str(tmp_path / "south.backup"), "--dir", str(home), *lock)
    assert ended.code != 0
    assert "passphrase" in ended.err
    assert not (home / "key.json").exists()
