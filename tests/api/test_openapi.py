"""The description is the committed one, complete, and its examples are what the server says."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
import write_api_examples
from fastapi import routing
from ledgerfed_api import result_schemas, risk_schemas, schemas
from ledgerfed_api.application import bare_app
from ledgerfed_api.openapi import rendered
from ledgerfed_api.pages import forecast_schemas
from ledgerfed_api.routes import history
from ledgerfed_api.site import (
    codebook_schemas,
    draft_schemas,
    site_schemas,
    study_schemas,
    withdrawal_schemas,
)

API = Path(__file__).parents[2] / "api" / "ledgerfed_api"


@pytest.fixture(scope="module")
def document() -> dict:
    return json.loads((API / "openapi.json").read_text(encoding="utf-8"))


def _operations(document: dict):
    for path, operations in document["paths"].items():
        for operation in operations.values():
            yield path, operation


@pytest.mark.slow
def test_the_committed_description_is_the_present_one() -> None:
    committed = (API / "openapi.json").read_text(encoding="utf-8")
    assert rendered(bare_app()) == committed, "run: python -m ledgerfed_api.describe"


@pytest.mark.slow
def test_the_description_has_every_route_of_the_application_and_no_other() -> None:
    app = bare_app()
    routes = getattr(routing, "iter_route_contexts", iter)(app.routes)  # older FastAPI has a flat list
    served = {
        (route.path.replace(":path}", "}"), method.lower())
        for route in routes
        for method in route.methods - {"HEAD"}
    }
    assert ("/v1/forecasts", "get") in served
    assert {
        (path, method) for path, methods in app.openapi()["paths"].items() for method in methods
    } == served


@pytest.mark.slow
@pytest.mark.integration
def test_the_committed_examples_are_what_a_server_says() -> None:
    committed = (API / "examples.json").read_text(encoding="utf-8")
    assert write_api_examples.examples() == committed, "run: python scripts/write_api_examples.py"


def test_every_example_fits_the_schema_of_its_answer(document: dict) -> None:
    checked = 0
    for _, operation in _operations(document):
        content = operation["responses"].get("200", {}).get("content", {}).get("application/json", {})
        if "$ref" in content.get("schema", {}):
            model = (
                vars(schemas)
                | vars(risk_schemas)
                | vars(forecast_schemas)
                | vars(result_schemas)
                | vars(study_schemas)
                | vars(history)
                | vars(site_schemas)
                | vars(draft_schemas)
                | vars(codebook_schemas)
                | vars(withdrawal_schemas)
            )[content["schema"]["$ref"].rsplit("/", 1)[1]]
            assert model.model_validate(content["example"]).model_dump(mode="json") == content["example"]
            checked += 1
    assert checked == 75


def test_operations_have_camel_case_names_a_tag_a_summary_and_an_example(document: dict) -> None:
    names = [operation["operationId"] for _, operation in _operations(document)]
    assert len(set(names)) == len(names)
    for path, operation in _operations(document):
        assert re.fullmatch(r"[a-z]+([A-Z][a-z]+)*", operation["operationId"])
        assert operation["tags"]
        assert operation["summary"]
        assert operation["description"]
        content = {} if "303" in operation["responses"] else operation["responses"]["200"]["content"]
        assert all("schema" in body for body in content.values()), path
        if "application/json" in content and path != "/openapi.json":
            assert "example" in content["application/json"], path


def test_errors_are_described_as_problem_documents(document: dict) -> None:
    assert document["openapi"].startswith("3.1")
    assert not {"HTTPValidationError", "ValidationError"} & set(document["components"]["schemas"])
    for path, operation in _operations(document):
        for status, response in operation["responses"].items():
            if status >= "400" and "health" not in path and "readyz" not in path:
                assert list(response["content"]) == ["application/problem+json"]


def test_every_reference_leads_somewhere(document: dict) -> None:
    names = set(re.findall(r'"#/components/schemas/(\w+)"', json.dumps(document)))
    assert names <= set(document["components"]["schemas"])
    assert [name for name in names if "__" in name] == [], "generated clients fail on two schemas of one name"


@pytest.mark.slow
def test_the_server_serves_its_description_and_no_page_that_loads_from_elsewhere(served) -> None:
    answer = served.client.get("/openapi.json")
    assert answer.json() == json.loads((API / "openapi.json").read_text(encoding="utf-8"))
    assert "http" not in served.client.get("/docs").text.replace("http://testserver", "")
