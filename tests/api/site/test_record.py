"""Page, REST, Python and commands agree about the site's record; odd text breaks neither it nor drafts."""

import json
import shutil

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, readers
from support.federations.served_studies import HERE, on_paper
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.store.site_record import FILE, LOCK, check_record, entries, note

ORIGIN = "https://node.example"
DRAFT = {"name": "a", "purpose": "Why", "data": "trial", "task": "risk"}


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    return on_paper(tmp_path_factory.mktemp("sites")).home(HERE)


@pytest.fixture
def home(founded, tmp_path):
    copied = shutil.copytree(founded, tmp_path / "node")
    (tmp_path / "trial.csv").write_text("age\n50\n")
    (copied / "site.toml").write_text(f'url = "{ORIGIN}"\n[data.trial]\npath = "../trial.csv"')
    return copied


@pytest.fixture
def custodian(home):
    role = readers.Role.CUSTODIAN
    key = readers.admit(home, "office", readers.KeyHolder.of_site("", role, "").scope, role)
    headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
    with TestClient(create_app(Settings(workspace=home)), ORIGIN, headers=headers) as client:
        yield client


def test_all_faces_name_a_changed_line_whatever_it_holds(home, custodian):
    note(home, "view", "stroke")
    head = custodian.get("/v1/record").json()["integrity"]["head"]
    assert "agrees up to line 1" in custodian.get("/record", params={"head": head}).text
    assert "was not compared" in custodian.get("/record?head=12").text
    assert custodian.get("/v1/record?head=12").status_code == 422
    (entry,) = entries(home)
    for change in ({"person": "\ud800"}, {"time": 10**30}, {"study": None}, {"ethics": [1]}, {"line": "x"}):
        (home / FILE).write_text(json.dumps(entry | change))
        assert "Line 1 was changed." in custodian.get("/record").text
    printed = called("site", "record", "--json", "--dir", str(home)).document
    assert custodian.get("/v1/record").json()["integrity"] == printed == lf.consortium(home).check_record()


def test_a_backup_has_its_own_entry_and_is_intact_when_restored_and_moved(home, tmp_path):
    called("backup", str(tmp_path / "a.backup"), "--no-passphrase", "--dir", str(home))
    head = str(check_record(home).head)
    called("restore", str(tmp_path / "a.backup"), "--dir", str(tmp_path / "new"))
    moved = (tmp_path / "new").rename(tmp_path / "moved")
    assert [entry["what"] for entry in entries(moved)] == ["backup, to a.backup", "from the backup a.backup"]
    assert check_record(moved, head).breaks == ()


@pytest.mark.parametrize(
    ("command", "what"),
    [
        ("results --release --csv paper", "results for publication, to paper"),
        ("predict patient-17.csv", "predictions, to the terminal"),
        ("forecast -o out/next.csv", "forecasts, to next.csv"),
        ("models --export model.json", "models, to model.json"),
        ("audit export -o bundle.zip", "audit bundle, to bundle.zip"),
        ("audit report -o report.html", "audit report, to report.html"),
    ],
)
def test_a_command_is_noted_before_it_reads_anything(tmp_path, monkeypatch, command, what):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "site.toml").touch()
    called(*command.split(), "--dir", str(tmp_path))
    assert entries(tmp_path)[0]["what"] == what


def test_a_failed_export_is_noted_as_such(home):
    called("backup", str(home / "record.head"), "--no-passphrase", "--dir", str(home))
    assert [entry["action"] for entry in entries(home)] == ["export", "export failed"]


def test_a_backup_warns_if_the_record_cannot_be_written(home, tmp_path):
    (home / LOCK).mkdir()
    ended = called("backup", str(tmp_path / "a.backup"), "--no-passphrase", "--dir", str(home))
    assert (ended.code, "not in the site's record" in ended.err) == (0, True)


def test_half_a_character_is_refused_anywhere_in_a_draft(custodian):
    half = "\ud800"
    for change in (
        *({key: half} for key in ("name", "purpose", "data", "task", "plan", "predecessor", half)),
        *({key: value} for key in ("plan", "settings") for value in ({half: 1}, {"a": [{half: half}]})),
        {"invite": [half]},
    ):
        assert custodian.post("/v1/drafts", content=json.dumps(DRAFT | change)).status_code == 422


def test_a_draft_that_0_2_0_saved_with_half_a_character_opens(home, custodian):
    (home / "drafts").mkdir()
    (home / "drafts" / "a.json").write_text(json.dumps(DRAFT | {"settings": {"target": "x\ud800"}}))
    assert custodian.get("/v1/drafts").json()["items"][0]["settings"] == {"target": "x\ufffd"}
    assert custodian.get("/drafts/a").status_code == 200
