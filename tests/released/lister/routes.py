"""Facts about the web server: every route with its query parameters, described fields, and its variables."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

from fastapi import FastAPI, routing
from ledgerfed_api import Settings
from ledgerfed_api.problems import CATALOGUE
from pydantic_settings import EnvSettingsSource
from released.lister.facts import Facts, add, requires


def route_facts(app: FastAPI) -> Facts:
    """Return the routes, also those that OpenAPI leaves out, and the fields of those that it describes."""
    facts: Facts = {}
    for route in getattr(routing, "iter_route_contexts", iter)(app.routes):  # older FastAPI has a flat list
        queries = list(_queries(getattr(route, "dependant", None)))
        for name in (_name(method, route.path) for method in route.methods):
            facts[f"route {name}"] = requires({q.alias for q in queries if q.field_info.is_required()})
            facts |= {f"query {name} {query.alias}": "" for query in queries}
    described = app.openapi()
    for path, methods in described["paths"].items():
        for method, operation in methods.items():
            for body in operation["responses"].get("200", {}).get("content", {}).values():
                place = f"field {_name(method, path)} $"
                _fields(facts, place, body.get("schema", {}), described["components"]["schemas"])
            if body := operation.get("requestBody", {}).get("content", {}).get("application/json"):
                place = f"body {_name(method, path)} $"
                facts |= _body_facts(place, body["schema"], described["components"]["schemas"])
    return facts


def problem_facts() -> Facts:
    """Return the status code of each kind of problem document."""
    return {f"problem {code}": str(kind.status) for code, kind in CATALOGUE.items()}


def server_variables() -> Facts:
    """Return the environment variables that reach the server's settings."""
    names = [f"LEDGERFED_{field.upper()}" for field in Settings.model_fields]
    with patch.dict(os.environ, {name: name for name in names}):
        return {f"variable {name}": "" for name in EnvSettingsSource(Settings)().values()}


def _name(method: str, path: str) -> str:
    """A client never sees what a part of the path is called."""
    return f"{method.upper()} {re.sub(r'{[^}]*}', '{}', path)}"


def _queries(dependant: Any) -> Iterator[Any]:
    if dependant is not None:
        yield from dependant.query_params
        for inner in dependant.dependencies:
            yield from _queries(inner)


def _body_facts(place: str, schema: dict[str, Any], named: dict[str, Any]) -> Facts:
    """Return the fields that a request may have, and for each object those that it must have."""
    if "$ref" in schema:
        schema = named[schema["$ref"].rpartition("/")[2]]
    facts = {place: requires(schema.get("required", []))}
    for choice in schema.get("anyOf", []):
        if choice.get("type") != "null":
            facts |= _body_facts(place, choice, named)
    if "items" in schema:
        facts |= _body_facts(f"{place}[]", schema["items"], named)
    for key, inner in schema.get("properties", {}).items():
        facts |= _body_facts(f"{place}.{key}", inner, named)
    return facts


def _fields(
    facts: Facts, place: str, schema: dict[str, Any], named: dict[str, Any], within: tuple[str, ...] = ()
) -> None:
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        if name not in within:
            _fields(facts, place, named[name], named, (*within, name))
        return
    add(facts, place, *filter(None, [schema.get("type")]))
    items = [*filter(None, [schema.get("items")]), *schema.get("prefixItems", [])]
    inner = [
        *((place, choice) for word in ("anyOf", "oneOf", "allOf") for choice in schema.get(word, [])),
        *((f"{place}[]", item) for item in items),
        *((f"{place}.{key}", value) for key, value in schema.get("properties", {}).items()),
    ]
    if isinstance(schema.get("additionalProperties"), dict):
        inner.append((f"{place}.*", schema["additionalProperties"]))
    for at, part in inner:
        _fields(facts, at, part, named, within)
