"""A reader key gets statistics as they are released, and no path to an exact total, unless it says so."""

import hashlib
import json
import re
import shutil

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.harness.node_processes import called
from support.statistics.shown_studies import ANALYSES, index, study_of, walk_of

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.totals import progress_of
from ledgerfed.results.statistics.text import NOT_FOR_PUBLICATION, RELEASED
from ledgerfed.results.updates import ON_HIDDEN
from ledgerfed.store.privacy import keep_private

pytestmark = [pytest.mark.ci, pytest.mark.threat("T6")]


@pytest.fixture(scope="module")
def walk():
    return walk_of(ANALYSES[:1], hidden=True).finish()


@pytest.fixture
def served(walk, tmp_path, empty_store):
    """Returns a client elsewhere, the federation's path, and what issues a key for it."""
    shutil.copytree(empty_store, tmp_path, dirs_exist_ok=True)
    path = index(walk, tmp_path)
    keep_private(tmp_path)

    def issued(name, *words):
        said = called("key", "reader", name, *words, "--dir", str(tmp_path)).out
        return {"Authorization": re.search(r"Bearer [\w-]+", said)[0]}, said

    with TestClient(create_app(Settings(workspace=tmp_path)), "http://10.0.0.1") as client:
        yield client, path, issued


def stage_four(client, path, key, query=""):
    result = client.get(f"{path}/results/table1{query}", headers=key).json()["result"]
    return result["released"], result["rows"][-1][:4]


def test_a_key_reads_released_tables_unless_it_is_issued_for_exact_totals_and_says_so(served, tmp_path):
    client, path, issued = served
    (outer, of_outer), (inner, of_inner) = issued("journal"), issued("auditor", "--exact")
    assert ("only released results" in of_outer, "is in the members' inner circle" in of_inner) == (
        True,
        True,
    )
    assert stage_four(client, path, outer) == (True, ["stage", "IV", "all", None])
    stored = json.loads((tmp_path / "readers.json").read_text())
    stored["as release 2e47c226 stores it"] = hashlib.sha256(b"earlier").hexdigest()
    (tmp_path / "readers.json").write_text(json.dumps(stored))
    earlier = {"Authorization": "Bearer earlier"}
    for key in (inner, earlier):
        assert stage_four(client, path, key) == (True, ["stage", "IV", "all", None])
        assert stage_four(client, path, key, "?exact=true") == (False, ["stage", "IV", "all", 2])
        assert NOT_FOR_PUBLICATION in client.get("/results?exact=true", headers=key).text.replace(
            "&#39;", "'"
        )
        assert client.get(f"{path}/rounds/1/evidence", headers=key).status_code == 200
    assert "stage,IV,all,,," in client.get(f"{path}/results/table1.csv", headers=outer).text
    assert RELEASED in client.get("/results", headers=outer).text
    refused = client.get(f"{path}/rounds/1/evidence", headers=outer)
    assert (refused.status_code, "--exact" in refused.json()["detail"]) == (403, True)


def test_such_a_key_reads_the_table_of_updates_and_no_more_by_name_than_by_address(served):
    client, path, issued = served
    key = issued("journal")[0]
    named = f"/v1/federations/{client.get(path, headers=key).json()['federation']['name']}"
    for rest in ("/updates", "/audit/updates.csv", "/abi", "/rounds/1/updates/0"):
        assert [client.get(named + rest, headers=one).status_code for one in (key, {})] == [200, 401]
    assert client.get(f"{named}/rounds/1/evidence", headers=key).status_code == 403
    table = client.get(f"{named}/updates", headers=key).json()
    assert ({row["weight_value"] for row in table["items"]}, table["notes"]) == ({1}, [ON_HIDDEN])


def test_no_route_gives_such_a_key_an_exact_total(served, walk):
    client, path, issued = served
    total = progress_of(walk.standing.model).sums[0].total
    mean = study_of(walk).tables(str)["table1"].records()[0]["mean"]
    exact = [str(max(total)), repr(mean)[:8], f"{mean:.4g} ("]
    values = {"federation": path.rpartition("/")[2], "result_id": "table1", "ending": "csv", "name": "x"}
    values["model_hash"] = to_hex(walk.standing.model.hash())
    routes = [route for route in client.app.openapi()["paths"] if not route.endswith("/events")]

    def leaking(key, query=""):
        asked = (re.sub(r"{(\w+)}", lambda part: values.get(part[1], "1"), route) for route in routes)
        answers = {one: client.get(one + query, headers=key) for one in asked}
        assert sum(one.status_code == 200 for one in answers.values()) > 30
        return {one.removeprefix(path) for one, got in answers.items() if any(x in got.text for x in exact)}

    assert leaking(auditor := issued("auditor", "--exact")[0], "?exact=true") >= {
        "/results",
        "/results/table1.csv",
        "/rounds/1/evidence",
    }
    fixed = {"/docs", "/openapi.json"}  # their examples are of the same generated rows
    for query in ("", "?exact=true"):
        assert leaking(issued(f"journal{len(query)}" if query else "journal")[0], query) - fixed == set()
    assert [route for route in leaking(auditor) if "results" in route] == []
    assert (
        "reader:"
        in json.loads((client.app.state.desk.settings.workspace / "readers.json").read_text())["journal"]
    )
