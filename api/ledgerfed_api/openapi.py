"""The description of the API (OpenAPI 3.1), with problem documents where FastAPI would list its own."""

from __future__ import annotations

import json
from importlib.resources import files
from typing import Any

from fastapi import FastAPI
from fastapi.openapi.utils import get_openapi

from ledgerfed_api.problems import MEDIA_TYPE, Problem
from ledgerfed_api.query import REPEATABLE
from ledgerfed_api.rate_limit import MOST_BYTES, MOST_REQUESTS
from ledgerfed_api.result_schemas import OUTPUT_EXAMPLES
from ledgerfed_api.route_contents import is_open
from ledgerfed_api.site.draft_schemas import DRAFT_EXAMPLES
from ledgerfed_api.site.site_schemas import EXAMPLES
from ledgerfed_api.site.withdrawal_schemas import WITHDRAWAL_EXAMPLES

TAGS = [
    {"name": "studies", "description": "The studies of a consortium: proposals, answers, and links to each"},
    {
        "name": "site",
        "description": "What researchers and custodians do at a site with a site.toml. A request has at most "
        f"{MOST_BYTES} bytes, and a person sends {MOST_REQUESTS} a minute",
    },
    {"name": "federations", "description": "Deployed contracts and their configuration"},
    {"name": "rounds", "description": "Rounds: phase, commitments, verdicts, scores, certificate, documents"},
    {"name": "nodes", "description": "The registry with its keys, and certified reputations"},
    {"name": "epochs", "description": "Who takes part from when on, and who may propose to change it"},
    {"name": "disputes", "description": "Faults that were proven on chain, and what they led to"},
    {"name": "models", "description": "Global models in exact integers"},
    {"name": "forecasts", "description": "A member's own forecasts, with prediction intervals"},
    {"name": "risk", "description": "Risk federations: odds ratios, validation, and a member's own risks"},
    {"name": "linked", "description": "The task linked: risks by the model of its service"},
    {"name": "networks", "description": "Federations that train a network: tensors, weights and metrics"},
    {"name": "results", "description": "Any task's tables and figures, such as Table 1 or odds ratios"},
    {
        "name": "sums",
        "description": "Secure aggregation: each sum's roster and faults, and the privacy budget",
    },
    {"name": "proofs", "description": "Merkle proofs against what stands on chain"},
    {"name": "audit", "description": "Every update, and every event of the contract, forks included"},
    {"name": "operation", "description": "Health of this server, and its problem codes"},
    {"name": "dashboard", "description": "The pages for people, and their files"},
]
_OWN = ("/v1/forecasts", "/v1/risks", "/v1/linked-risks", "/v1/history")
"""What is the member's own: for others without a key, there is no such resource."""
_KEY = {"type": "http", "scheme": "bearer", "description": "A key from `ledgerfed key reader NAME`"}
_ITSELF = {
    "tags": ["operation"],
    "summary": "This description",
    "description": "Every route of this server, in OpenAPI 3.1.",
    "operationId": "getDescription",
    "responses": {
        "200": {
            "description": "The description",
            "content": {"application/json": {"schema": {"type": "object"}}},
        }
    },
}
_EVERYWHERE = {"500": "The server failed", "503": "The store cannot be read"}
_OF_THE_SITE = {
    "403": "The person has not the role",
    "404": "There is no such resource, or the node has no site.toml",
    "409": "The study or draft is in another state",
    "429": "Too many requests",
}
_PAGED = {"410": "The list has changed under the cursor, as by a fork"}
_PROBLEMS = {"404": "There is no such resource", "422": "The request is malformed"}


def describe(app: FastAPI) -> None:
    """Let the application describe its errors as what they are: problem documents."""

    def openapi() -> dict[str, Any]:
        if app.openapi_schema is None:
            app.openapi_schema = _document(app)
        return app.openapi_schema

    app.openapi = openapi  # type: ignore[method-assign]  # the way that FastAPI documents


def rendered(app: FastAPI) -> str:
    """Return the description as it is committed."""
    return json.dumps(app.openapi(), indent=1, ensure_ascii=False) + "\n"


def _shipped(name: str) -> str:
    return files("ledgerfed_api").joinpath(name).read_text(encoding="utf-8")


def _document(app: FastAPI) -> dict[str, Any]:
    document = get_openapi(
        title=app.title,
        version=app.version,
        description=app.description,
        routes=app.routes,
        tags=app.openapi_tags,
        license_info={"name": "Apache-2.0", "identifier": "Apache-2.0"},
    )
    schemas = document["components"]["schemas"]
    problem = Problem.model_json_schema(ref_template="#/components/schemas/{model}")
    schemas |= problem.pop("$defs") | {"Problem": problem}
    for name in ("HTTPValidationError", "ValidationError"):
        schemas.pop(name, None)
    examples = json.loads(_shipped("examples.json"))
    for path, operations in document["paths"].items():
        for operation in operations.values():
            _describe_filters(operation)
            _describe_problems(operation, path)
            content = operation["responses"].get("200", {}).get("content", {}).get("application/json")
            if content is not None and operation["operationId"] in examples:
                content["example"] = examples[operation["operationId"]]
            elif content is not None and operation["tags"] == ["site"]:
                schema = content["schema"]["$ref"].rpartition("/")[2]
                content["example"] = {**EXAMPLES, **DRAFT_EXAMPLES, **OUTPUT_EXAMPLES, **WITHDRAWAL_EXAMPLES}[
                    schema
                ]
    document["paths"][app.openapi_url] = {"get": _ITSELF}
    document["components"]["securitySchemes"] = {"readerKey": _KEY}
    document["components"]["schemas"] = dict(sorted(schemas.items()))
    return document


def _describe_filters(operation: dict[str, Any]) -> None:
    """Let each filter take one value or a list; given only a list, generated clients split a text."""
    for parameter in operation.get("parameters", ()):
        if parameter.get("description", "").endswith(REPEATABLE):
            value = parameter["schema"]["items"]
            kinds = [value, {"type": "array", "items": value}, {"type": "null"}]
            parameter["schema"] = {"anyOf": kinds, "description": parameter["description"]}


def _describe_problems(operation: dict[str, Any], path: str) -> None:
    responses = operation["responses"]
    had_parameters = responses.pop("422", None) is not None or "parameters" in operation
    wanted = _PROBLEMS if had_parameters else {}
    if any(parameter["name"] == "cursor" for parameter in operation.get("parameters", ())):
        wanted = wanted | _PAGED
    if "requestBody" in operation:
        disagreeing = {"409": "Query and body disagree"} if path == "/v1/risks" else {}
        wanted = wanted | disagreeing | {"413": "The request is too large"}
    if path.startswith(_OWN) or operation["tags"] == ["dashboard"]:
        wanted = wanted | {"404": _PROBLEMS["404"]} | _EVERYWHERE
    if "{federation}" in path:
        wanted = wanted | {"409": "Several federations here have this name or address"}
    if not is_open(path):
        operation["security"] = [{}, {"readerKey": []}]
        wanted = wanted | {
            "401": "The directory is private, and no reader key was given",
            "403": "The key is for other studies, or its role does not get this",
        }
    if operation["tags"] == ["site"]:
        wanted = wanted | _EVERYWHERE | _OF_THE_SITE
    elif path.startswith(("/v1/federations", "/v1/studies")):
        wanted = wanted | _EVERYWHERE
        responses["304"] = {"description": "The copy that If-None-Match names still stands"}
    reference = {"schema": {"$ref": "#/components/schemas/Problem"}}
    for status, text in wanted.items():
        responses.setdefault(status, {"description": text, "content": {MEDIA_TYPE: reference}})
