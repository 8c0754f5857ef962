"""A release's site keeps its data sets, people's keys, draft, remembered mapping, codebook and record."""

from __future__ import annotations

import json
import shutil

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from released.agreement import require_same, run
from released.clinics import TODAY, running
from released.plans import FOUNDER
from released.stored_clinics import (
    CONSORTIUM_OF_326CF49C,
    PASSPHRASE,
    WITH_CODEBOOK,
    WITH_COPIES,
    WITH_SITE,
    answers,
    relocate,
    unpack,
)
from released.stored_consortium import WAITING, hear
from released.stored_site import CODEBOOK_PATH, DRAFT, SITE, bearer, page_client
from support.harness.ports import reserved_port

from ledgerfed.store.site_record import check_record

pytestmark = pytest.mark.integration

KEYS = answers(WITH_SITE)["keys"]
DRAFT_PATH = f"/v1/drafts/{DRAFT['name']}"
WITH_CODEBOOKS = [
    pytest.param(WITH_CODEBOOK, marks=pytest.mark.slow),
    pytest.param(WITH_COPIES, marks=pytest.mark.slow),
    pytest.param(CONSORTIUM_OF_326CF49C, marks=pytest.mark.ci),
]


@pytest.fixture(scope="module", params=[WITH_SITE, *WITH_CODEBOOKS], ids=str)
def stored(request):
    return request.param


@pytest.fixture(scope="module", params=["directory", pytest.param("backup", marks=pytest.mark.ci)])
def custodian(request, stored, tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    port = unpack(folder, stored)
    if request.param == "backup":
        shutil.rmtree(folder / SITE)
        (folder / "passphrase").write_text(PASSPHRASE)
        lock = "--passphrase-file", folder / "passphrase"
        run("restore", folder / f"{SITE}.backup", "--dir", folder / SITE, *lock)
        relocate(folder, port, stored)
    app = create_app(Settings(workspace=folder / SITE))
    with TestClient(app, "http://127.0.0.1", headers=bearer(answers(stored)["keys"]["custodian"])) as client:
        yield client


def served_by_release(stored, path):
    return answers(stored)["served"][path]


def test_the_data_sets_have_their_columns(custodian, stored):
    for path in ("/v1/datasets", "/v1/datasets/coded"):
        require_same(custodian.get(path).json(), served_by_release(stored, path))


@pytest.mark.ci
@pytest.mark.parametrize("stored", WITH_CODEBOOKS, ids=str, indirect=True)
def test_the_codebook_stays_confirmed_and_shows_researchers_only_its_listed_columns(custodian, stored):
    said = served_by_release(stored, CODEBOOK_PATH)
    assert said["confirmed_by"]
    require_same(custodian.get(CODEBOOK_PATH).json(), said)
    shown = custodian.get("/v1/datasets/coded", headers=bearer(answers(stored)["keys"]["researcher"]))
    listed = {"days", "dead", "arm"} if stored == WITH_CODEBOOK else {"days", "dead", "arm", "half_years"}
    assert {entry["name"] for entry in shown.json()["codebook"]} == listed


@pytest.mark.parametrize(
    ("holder", "statuses"),
    [
        ("service", [200, 403, 403]),
        ("reader", [200, 403, 403]),
        ("researcher", [200, 200, 403]),
        ("custodian", [200, 200, 200]),
    ],
)
def test_a_key_keeps_its_role(custodian, stored, holder, statuses):
    paths, key = ("/v1/studies", "/v1/drafts", "/v1/record"), answers(stored)["keys"][holder]
    assert [custodian.get(path, headers=bearer(key)).status_code for path in paths] == statuses


def test_the_draft_still_waits(custodian, stored):
    (draft,) = served_by_release(stored, "/v1/drafts")["items"]
    del draft["digest"]  # it is not stored, and a client reads it just before it signs
    require_same(custodian.get("/v1/drafts").json()["items"], [draft])


@pytest.mark.parametrize("stored", [WITH_SITE], ids=str, indirect=True)  # it has no codebook
def test_the_data_set_fits_the_draft_only_by_its_remembered_mapping(custodian):
    remembered = custodian.post(f"{DRAFT_PATH}/check", json={}).json()
    unmapped = custodian.post(f"{DRAFT_PATH}/check", json={"mapping": []}).json()
    assert (remembered["fits"], unmapped["fits"]) == (True, False), remembered


def test_the_remembered_mapping_is_suggested_as_the_codebook_and_fits_once_confirmed(tmp_path):
    unpack(tmp_path, WITH_SITE)
    mappings = json.loads((tmp_path / SITE / "mappings" / "coded.json").read_text())
    app = create_app(Settings(workspace=tmp_path / SITE))
    with TestClient(app, "http://127.0.0.1", headers=bearer(KEYS["custodian"])) as client:
        entries = client.get("/v1/datasets/coded/codebook").json()["entries"]
        suggested = {entry["column"]: entry for entry in entries}
        for mapped in mappings:
            entry = suggested[mapped["column"]]
            assert (entry["name"], mapped["codes"].items() <= entry["codes"].items()) == (
                mapped["name"],
                True,
            )
        before = client.post(f"{DRAFT_PATH}/check", json={}).json()
        assert client.post("/v1/datasets/coded/codebook", json={"entries": entries}).is_success
        after = client.post(f"{DRAFT_PATH}/check", json={}).json()
    counts = [column | {"heading": ""} for column in after["columns"]]  # only a codebook has the headings
    assert (after["fits"], counts) == (True, before["columns"])


def test_the_record_has_its_entries(custodian, stored):
    entries = served_by_release(stored, "/v1/record")["items"]
    assert {"approve", "download"} <= {entry["action"] for entry in entries}
    oldest = custodian.get("/v1/record").json()["items"][-len(entries) :]
    require_same(oldest, entries)


def test_a_new_entry_is_appended_to_the_record(tmp_path, stored):
    unpack(tmp_path, stored)
    record = tmp_path / SITE / "record.jsonl"
    before = record.read_text().splitlines()
    run("study", "close", WAITING, "--dir", tmp_path / SITE)
    after = record.read_text().splitlines()
    assert after[: len(before)] == before
    assert WAITING in after[len(before)]
    assert check_record(tmp_path / SITE).verdict == "The record is intact."


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_custodian_signs_the_stored_draft(tmp_path):
    unpack(tmp_path, WITH_SITE)
    port = reserved_port()
    with running(tmp_path) as clinics, page_client(port, KEYS["custodian"]) as client:
        clinics.start(FOUNDER, TODAY)
        clinics.start(SITE, TODAY, "--page-port", port)
        clinics.await_started()
        consent = {"draft": DRAFT["name"], "digest": client.get(DRAFT_PATH).json()["digest"]}
        signed = client.post("/v1/studies", json=consent)
        assert signed.is_success, signed.text
        hear(clinics, FOUNDER, "proposed", DRAFT["name"])
        assert client.get("/v1/drafts").json()["items"] == []
