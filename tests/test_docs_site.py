"""The site's generated references describe the whole package and API. `make docs` checks the rest of it."""

from __future__ import annotations

import json
from pkgutil import resolve_name

import pytest
from docs_site.python_names import homes
from docs_site.rest_fields import DOCUMENT, sections, type_of

import ledgerfed as lf


def test_the_python_reference_has_every_exported_name():
    assert sorted(homes()) == dir(lf)


def test_each_entry_describes_the_object_that_its_name_gives():
    for name, home in homes().items():
        described, exported = resolve_name(home), getattr(lf, name)
        # Not `is`: an adapter for released calls may stand in for a function, under its name.
        assert described.__module__ == exported.__module__, name
        assert described.__qualname__ == exported.__qualname__, name


def test_the_rest_reference_has_every_parameter_and_field_under_its_heading() -> None:
    document = json.loads(DOCUMENT.read_text("utf-8"))
    found = dict(section.split("\n", 1) for section in sections(document).split("\n### ")[1:])
    expected = {
        name: schema.get("properties", {}) for name, schema in document["components"]["schemas"].items()
    }
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            expected[f"`{method.upper()} {path}`"] = [one["name"] for one in operation.get("parameters", [])]
    assert found.keys() == expected.keys()
    for heading, names in expected.items():
        assert [name for name in names if f"\n| `{name}`" not in found[heading]] == [], heading


@pytest.mark.parametrize(
    ("schema", "words"),
    [
        ({"type": "integer", "minimum": 0, "maximum": 4294967295.0}, "integer ≥ 0, ≤ 4294967295"),
        ({"anyOf": [{"$ref": "#/components/schemas/Fit"}, {"type": "null"}]}, "[Fit](#fit) or null"),
        ({"items": {"anyOf": [{"type": "number"}, {"type": "null"}]}}, "list of (number or null)"),
        ({"additionalProperties": {"enum": ["fit", "evaluate"]}}, "map of `fit`, `evaluate`"),
    ],
)
def test_a_schema_is_given_in_words(schema: dict[str, object], words: str) -> None:
    assert type_of(schema) == words
