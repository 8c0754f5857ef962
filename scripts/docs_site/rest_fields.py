"""A MkDocs hook that appends the REST API's parameters and fields to a page, from its OpenAPI document."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from mkdocs.structure.pages import Page

type Json = Mapping[str, Any]

PAGE: Final = "interfaces/rest-fields.md"
DOCUMENT: Final = Path(__file__).parents[2] / "api" / "ledgerfed_api" / "openapi.json"
BOUNDS: Final = {"minimum": "≥", "exclusiveMinimum": ">", "maximum": "≤", "exclusiveMaximum": "<"}


def type_of(schema: Json) -> str:
    """Return a JSON schema's type in words, with its values or bounds; a named schema is a link."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return f"[{name}](#{name.lower()})"
    if "anyOf" in schema:
        return " or ".join(map(type_of, schema["anyOf"]))
    if "const" in schema or "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema.get("enum") or [schema["const"]])
    if "items" in schema:
        return f"list of {_element(schema['items'])}"
    if isinstance(values := schema.get("additionalProperties"), Mapping):
        return f"map of {_element(values)}"
    bounds = ", ".join(f"{sign} {schema[key]:.15g}" for key, sign in BOUNDS.items() if key in schema)
    return f"{schema.get('type', 'any')} {bounds}".strip()


def _element(schema: Json) -> str:
    return f"({type_of(schema)})" if "anyOf" in schema else type_of(schema)


def _table(heading: str, rows: list[tuple[str, Json]]) -> str:
    """Return a table of named schemas with their types and descriptions; nothing if there are none."""
    lines = [f"| {heading} | type | meaning |", "|---|---|---|"]
    for name, schema in rows:
        default = (
            "" if schema.get("default") in (None, "") else f"; default `{json.dumps(schema['default'])}`"
        )
        meaning = " ".join(schema.get("description", "").split()).replace("|", r"\|")
        lines.append(f"| {name} | {type_of(schema)}{default} | {meaning} |")
    return "\n".join(lines) if rows else ""


def _content(body: Json) -> str:
    """Return the schemas of a request's or an answer's body, or the media types of those without a name."""
    return " or ".join(
        type_of(media["schema"]) if "$ref" in media.get("schema", {}) else f"`{kind}`"
        for kind, media in body.get("content", {}).items()
    )


def _request(method: str, path: str, operation: Json) -> Iterator[str]:
    yield f"### `{method.upper()} {path}`"
    yield operation.get("description", "")
    if "requestBody" in operation:
        yield f"Body: {_content(operation['requestBody'])}."
    responses = operation["responses"]
    if answer := _content(responses[min(responses)]):
        yield f"Answer: {answer}."
    yield _table("parameter", [(_parameter(one), one["schema"]) for one in operation.get("parameters", [])])


def _parameter(parameter: Json) -> str:
    if parameter["in"] != "query":
        return f"`{parameter['name']}` ({parameter['in']})"
    return f"`{parameter['name']}`" + (" (required)" if parameter.get("required") else "")


def _blocks(document: Json) -> Iterator[str]:
    for tag in document["tags"]:
        yield f"## Requests: {tag['name']}"
        yield f"{tag['description']}."
        for path, operations in document["paths"].items():
            for method, operation in operations.items():
                if tag["name"] in operation["tags"]:
                    yield from _request(method, path, operation)
    yield "## Schemas"
    for name, schema in document["components"]["schemas"].items():
        yield f"### {name}"
        yield schema.get("description", "")
        fields = [(f"`{field}`", inner) for field, inner in schema.get("properties", {}).items()]
        yield _table("field", fields) or type_of(schema)


def sections(document: Json) -> str:
    """Return Markdown with a section for each request of an OpenAPI document, by tag, and for each schema."""
    return "\n\n".join(filter(None, _blocks(document)))


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Return the page of parameters and fields with its sections, and any other page as it is."""
    if page.file.src_uri != PAGE:
        return markdown
    return f"{markdown}\n\n{sections(json.loads(DOCUMENT.read_text('utf-8')))}"
