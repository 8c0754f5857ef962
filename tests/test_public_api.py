"""The public API is one screen, and asking for a name loads it."""

import ast
import re
from importlib import import_module
from pathlib import Path

import pytest
from released.lister import facts
from released.lister.imports import PUBLIC, public_names

import ledgerfed
from ledgerfed.compat.modules import today

MARK = "Internal: it may change in any release."


def test_every_public_name_exists_and_nothing_else_is_offered():
    assert all(getattr(ledgerfed, name) is not None for name in dir(ledgerfed))
    assert not hasattr(ledgerfed, "Device")


def test_a_star_import_gives_every_name_but_those_that_would_hide_others():
    hiding = {"approve", "consortium", "init", "invite", "join", "open", "up"}
    assert set(dir(ledgerfed)) - set(ledgerfed.__all__) == hiding


def modules(package):
    """Return for each module whether its docstring, or that of a package above it, has the MARK."""
    root = Path(import_module(package).__path__[0])
    marked = {}
    for file in sorted(root.rglob("*.py"), key=lambda path: (len(path.parts), path.stem != "__init__")):
        parts = [part for part in file.relative_to(root).with_suffix("").parts if part != "__init__"]
        name = ".".join([package, *parts])
        is_private = any(part.startswith("_") for part in parts)
        has_mark = MARK in (ast.get_docstring(ast.parse(file.read_bytes())) or "")
        marked[name] = is_private or has_mark or marked.get(name.rpartition(".")[0], False)
    return marked


@pytest.mark.parametrize("package", ["ledgerfed", "ledgerfed_api", "chain_devnet"])
def test_a_module_is_released_or_documented_or_else_marked_as_internal(package):
    public = {*PUBLIC, "ledgerfed.tasks"}
    for release in facts.releases():
        public |= {*facts.subjects(facts.read(facts.import_paths(release)), "import")}
    moved = {today(name).rsplit(".", up)[0] for name in public for up in range(today(name).count("."))}
    marks = modules(package).items()
    wrong = [
        name for name, is_marked in marks if (name in public if is_marked else name not in public | moved)
    ]
    assert not wrong, f"end the docstring of each new module, or of its new package, with {MARK!r}"


@pytest.mark.parametrize("module", PUBLIC)
def test_the_documentation_lists_every_public_name(module):
    page = (Path(__file__).parents[1] / "docs" / "reference" / "python.md").read_text("utf-8")
    section = page.partition("## What is public")[2]
    assert {*public_names(module)} - {*re.findall(r"`(\w+)`", section)} == set()
