"""All resources share their paging and the names of intervals, and give Q16 figures as real numbers, too."""

from __future__ import annotations

import pytest
from ledgerfed_api.application import bare_app

NO_LISTS = {
    "previewDraft": {"results"},
    "getDataset": {"codebook"},
    "getCodebook": {"entries"},
    "getNetwork": {"warnings", "exemptions"},
    "getStudy": {"events", "disclosure"},
    "getLiveness": {"checks"},
    "getReadiness": {"checks"},
    "getNodeHealth": {"checks", "studies"},
}
"""Single resources whose parts are arrays of objects."""


@pytest.fixture(scope="module")
def document() -> dict:
    return bare_app().openapi()


def test_every_list_has_the_common_paging(document: dict) -> None:
    lists = set()
    for path, operations in document["paths"].items():
        get = operations.get("get", {"responses": {"200": {}}, "operationId": ""})
        name, content = get["operationId"], get["responses"].get("200", {}).get("content", {})
        if "application/json" not in content:  # a page, a file or a stream
            continue
        answer = content["application/json"]["schema"]
        if "$ref" in answer:
            answer = document["components"]["schemas"][answer["$ref"].rpartition("/")[2]]
        assert answer.get("type") != "array", path
        fields = answer.get("properties", {})
        arrays = {key for key, field in fields.items() if "$ref" in field.get("items", {})}
        if name.startswith("list") or "items" in fields or arrays - NO_LISTS.get(name, set()):
            assert {"items", "next_cursor", "next"} <= {*answer.get("required", ())}, path
            assert {"limit", "cursor"} <= {one["name"] for one in get.get("parameters", ())}, path
            lists.add(path)
    assert {"/v1/federations", "/v1/forecasts", "/v1/forecasts/models", "/v1/risks"} <= lists


def test_intervals_end_at_lower_and_upper_and_reasons_are_lists(document: dict) -> None:
    for name, schema in document["components"]["schemas"].items():
        fields = schema.get("properties", {})
        words = {word for key in fields for word in key.replace("-", "_").split("_")}
        assert not words & {"lo", "hi", "low", "high"}, name
        assert ("lower" in fields) == ("upper" in fields), name
        assert "reasons" not in fields or fields["reasons"]["type"] == "array", name


@pytest.mark.parametrize("path", ["/rounds/1/scores", "/rounds/1/certificates", None])
def test_a_list_that_was_whole_is_whole_without_a_limit_and_else_paged(served, pages, path) -> None:
    url = served.path + path if path else "/v1/federations"
    whole = served.client.get(url).json()
    assert (whole["next"], whole["next_cursor"]) == (None, None)
    assert pages(served.client, f"{url}?limit=1") == [[item] for item in whole["items"]] != []
    assert served.client.get(f"{url}?limit=1000").json() == whole == served.client.get(url).json()
    assert served.client.get(f"{url}?limit=0").status_code == 422
    assert served.client.get(f"{url}?cursor=none").json()["code"] == "invalid-cursor"


def test_scores_of_two_rounds_are_not_put_together(serve) -> None:
    served = serve(empty=True)
    served.chain.run_round()
    served.observer.advance()
    following = served.get("/rounds/latest/scores?limit=1").json()["next"]
    served.chain.run_round()
    served.observer.advance()
    assert served.client.get(following).json()["code"] == "cursor-stale"


def test_rejected_updates_are_found_by_their_verdict(served) -> None:
    def found(number: object, query: str = "") -> list[dict]:
        return served.get(f"/rounds/{number}/updates{query}").json()["items"]

    (update,) = found("latest", "?verdict=rejected")
    assert (update["node"], update["verdict"], update["standing"]) == (1, "rejected", "refused")
    for verdict in ("admitted", "rejected", "missing", "not-drawn"):
        assert found(2, f"?verdict={verdict}") == [one for one in found(2) if one["verdict"] == verdict]


def test_scores_weights_and_reputations_come_as_real_numbers_too(served) -> None:
    def real(value: object) -> float | None:
        return value / 65536 if isinstance(value, int) else None

    updates = served.get("/rounds/4/updates").json()["items"]
    proof = served.get("/proofs/reputation?round=4&node=2").json()
    assert {one["score"] is None for one in updates} == {True, False}
    for one in (*updates, proof):
        assert (one["score_value"], one["heard_values"]) == (real(one["score"]), [*map(real, one["heard"])])
        assert one["score_scaled"] == (None if one["score"] is None else 0.5 + one["score"] / 131072)
    assert [one["weight_value"] for one in updates] == [real(one["weight"]) for one in updates]
    vector = served.get("/rounds/4/scores").json()["items"][0]
    assert vector["score_values"] == [*map(real, vector["scores"])]
    for role in ("trainer", "validator"):
        assert 0 < proof["reputation"][f"{role}_value"] == real(proof["reputation"][role]) < 1
