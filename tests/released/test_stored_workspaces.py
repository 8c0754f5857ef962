"""The demonstration's workspace of each release opens in `serve`, `audit` and `demo`, and goes on."""

import shutil

import httpx
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from released.archives import RELEASES, unpacked
from released.clinics import TODAY, released
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until

from ledgerfed.audit.verify import verify_bundle

pytestmark = pytest.mark.integration

NOT_IN_CI = ("177d5a9e", "4d1742ff")
"""CI has a workspace of the same formats from an earlier release and from a later one."""


@pytest.fixture(
    params=[
        pytest.param(release, marks=pytest.mark.slow if release in NOT_IN_CI else ()) for release in RELEASES
    ]
)
def workspace(request, tmp_path):
    found = unpacked(request.param, "demo", tmp_path)
    (found / "chain.url").unlink(missing_ok=True)  # a port of the machine that made it
    return found


def models(bundle):
    report = verify_bundle(bundle)
    assert report.passed, report.verdict
    return ["0x" + entry.model_hash.hex() for entry in report.rounds]


def stored_models(workspace):
    return models(workspace / "bundles" / "round-0003.zip")


def succeeded(*arguments):
    ended = called(*map(str, arguments), "--json")
    assert ended.code == 0, ended.err
    return ended.document


@pytest.mark.ci
def test_export_and_report_give_the_stored_history_with_proofs(workspace, tmp_path):
    succeeded("audit", "export", "--dir", workspace, "-o", tmp_path / "again.zip")
    assert models(tmp_path / "again.zip") == stored_models(workspace)
    assert verify_bundle(tmp_path / "again.zip").proved_by is not None
    assert succeeded("audit", "report", "--dir", workspace, "-o", tmp_path / "report.html")["trusted"]


@pytest.mark.slow_after_first
@pytest.mark.ci
def test_the_index_answers_without_its_chain(workspace):
    shutil.rmtree(workspace / "devnet")
    with TestClient(create_app(Settings(workspace=workspace))) as client:
        (federation,) = client.get("/v1/federations").json()["items"]
        updates = client.get(f"/v1/federations/{federation['id']}/rounds/3/updates").raise_for_status()
        assert len(updates.json()["items"]) == 8
        assert client.get("/").status_code == 200


def test_a_first_workspace_without_an_index_is_read_from_its_chain(tmp_path):
    workspace = unpacked("80fc69b", "demo", tmp_path)
    (workspace / "ledgerfed.sqlite").unlink()
    record = (workspace / "federation.json").read_bytes()
    assert succeeded("audit", "export", "--dir", workspace)["rounds"] == 3
    assert (workspace / "federation.json").read_bytes() == record


@pytest.mark.slow
def test_serve_shows_the_stored_rounds(workspace):
    server = TODAY.start("serve", "--dir", workspace, "--port", "0")
    try:
        said = server.expect(lambda line: "url" in line)
        url = f"{said['url']}/v1/federations/{said['contract']}/rounds/3/model"
        until(lambda: httpx.get(url, timeout=PATIENCE, trust_env=False).is_success)
        assert stored_models(workspace)[-1] in httpx.get(url, timeout=PATIENCE, trust_env=False).text
    finally:
        server.end()


@pytest.mark.ci
@pytest.mark.parametrize(
    "workspace",
    [RELEASES[2], *(pytest.param(release, marks=pytest.mark.slow) for release in RELEASES[3:])],
    indirect=True,
)
def test_the_demonstration_goes_on_under_its_own_rules(workspace):
    before = stored_models(workspace)
    found = succeeded("demo", "--dir", workspace, "--rounds", "4")
    assert [entry["model_hash"] for entry in found["rounds"]][:3] == before
    assert (found["verified"], found["rounds"][3]["phase"]) == (True, "certified")
    assert found["rounds"][0]["gas"].keys() == {"seal", "scores", "certify"}


@pytest.mark.parametrize(("workspace", "version"), [("80fc69b", 1), ("f92c6ee", 2)], indirect=["workspace"])
def test_the_demonstration_does_not_go_on_with_an_old_contract(workspace, version):
    ended = called("demo", "--dir", str(workspace), "--rounds", "4")
    assert ended.code == 2
    assert f"on contract version {version}, which this release only reads; give another --dir" in ended.err


@pytest.mark.slow
def test_the_demonstration_of_risks_is_exported_with_its_stored_models(tmp_path):
    workspace = unpacked("55f9e6c", "demo", tmp_path) / "risk"
    (workspace / "chain.url").unlink()
    succeeded("audit", "export", "--dir", workspace, "-o", tmp_path / "again.zip")
    assert models(tmp_path / "again.zip") == models(workspace / "bundles" / "risk.zip")


@pytest.mark.slow
def test_the_first_demonstration_goes_on_after_0_5_0_has_moved_it(tmp_path):
    workspace = unpacked("80fc69b", "demo", tmp_path)
    moved = released("326cf49c", tmp_path / "program")("upgrade", "--dir", workspace)
    assert moved["model"] == stored_models(workspace)[-1]
    found = succeeded("demo", "--dir", workspace, "--rounds", "1")
    assert (found["contract"], found["rounds"][0]["phase"]) == (moved["contract"], "certified")
    assert succeeded("audit", "verify", found["bundle"], "--predecessor", moved["bundle"])["passed"]
    assert succeeded("demo", "--dir", workspace, "--rounds", "1", "--fresh")["verified"]
