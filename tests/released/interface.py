"""Lists what the manual and `--help` show of today's code, one fact a line.

At a release: `PYTHONPATH=tests python -m released.interface > tests/released/interface-VERSION.txt`.
Hidden commands and flags are left out, and so are the members of a class that the manual does not name.
"""

import dataclasses
import inspect
import json
import re
from importlib import import_module
from pathlib import Path

from typer.main import get_command

from ledgerfed.cli.app import app

ROOT = Path(__file__).parents[2]
HISTORY = {"adr", "upgrade.md"}
"""The folders and pages of docs/ that promise nothing about today's names."""


def commands_and_flags():
    return set(_command_facts(get_command(app), "ledgerfed"))


def _command_facts(command, name):
    if command.hidden:
        return
    yield f"command {name}"
    for parameter in command.params:
        if not getattr(parameter, "hidden", False):
            yield from (f"flag {name} {word}" for word in parameter.opts if word.startswith("--"))
    for word, subcommand in getattr(command, "commands", {}).items():
        yield from _command_facts(subcommand, f"{name} {word}")


def routes_and_fields():
    description = json.loads((ROOT / "api" / "ledgerfed_api" / "openapi.json").read_text("utf-8"))
    schemas = description["components"]["schemas"]
    facts = set()
    for path, operations in description["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {re.sub(r'{[^}]*}', '{}', path)}"
            facts.add(f"route {route}")
            for parameter in operation.get("parameters", []):
                if parameter["in"] == "query":
                    facts.add(f"query {route} {parameter['name']}")
            for body in operation["responses"].get("200", {}).get("content", {}).values():
                facts.update(_field_facts(body.get("schema", {}), f"{route} $", schemas))
    return facts


def _field_facts(schema, name, schemas, parents=()):
    if "$ref" in schema:
        target = schema["$ref"].rpartition("/")[2]
        if target not in parents:  # a schema may contain itself
            yield from _field_facts(schemas[target], name, schemas, (*parents, target))
    for alternative in schema.get("anyOf", []) + schema.get("oneOf", []) + schema.get("allOf", []):
        yield from _field_facts(alternative, name, schemas, parents)
    if "items" in schema:
        yield from _field_facts(schema["items"], f"{name}[]", schemas, parents)
    for key, field in schema.get("properties", {}).items():
        yield f"field {name}.{key}"
        yield from _field_facts(field, f"{name}.{key}", schemas, parents)


def has_python_name(path):
    """Return whether `module:name` or `module:Class.member` exists."""
    module, _, names = path.partition(":")
    name, _, member = names.partition(".")
    thing = getattr(import_module(module), name, None)
    if thing is None:
        return False
    return not member or member in _members(thing)


def _members(kind):
    members = set()
    for base in kind.__mro__:
        if base.__module__.startswith("ledgerfed."):
            members.update(vars(base))
    if dataclasses.is_dataclass(kind):
        members.update(field.name for field in dataclasses.fields(kind))
    return {member for member in members if not member.startswith("_")}


def public_names():
    """Return the names that the table "What is public" lists, by module."""
    page = (ROOT / "docs" / "interfaces" / "python.md").read_text("utf-8")
    names = {}
    for row in page.partition("## What is public")[2].splitlines():
        cells = row.split("|")
        if len(cells) != 5 or "`" not in cells[3]:
            continue
        if module := cells[1].strip(" `"):  # an empty cell continues the row above
            of_module = names[module] = []
        of_module += re.findall(r"`(\w+)`", cells[3])
    return names


def python_names():
    pages = [page for page in (ROOT / "docs").rglob("*.md") if not HISTORY.intersection(page.parts)]
    manual = " ".join(page.read_text("utf-8") for page in pages)
    code = " ".join(re.findall(r"```.*?```|`[^`\n]+`", manual, re.DOTALL))
    shown = set(re.findall(r"\w+", code))
    facts = set()
    for module, names in public_names().items():
        for name in names:
            facts.add(f"python {module}:{name}")
            thing = getattr(import_module(module), name)
            if inspect.isclass(thing):
                facts.update(f"python {module}:{name}.{member}" for member in _members(thing) & shown)
    return facts


if __name__ == "__main__":
    print(*sorted(commands_and_flags() | routes_and_fields() | python_names()), sep="\n")  # noqa: T201
