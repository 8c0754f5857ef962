"""What the pages link to and name exists: files, headings, modules, tests, make targets, decision records."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.harness.doc_references import Repository

ROOT = Path(__file__).parent.parent
PROJECT = Repository(ROOT)
SOURCES = [
    "ledgerfed",
    "api",
    "chain_devnet",
    "contracts",
    "migrations",
    "experiments",
    "benchmarks",
    "scripts",
    "tests",
]
WITH_MADE_UP_CITATIONS = {"tests/test_docs.py"}


@pytest.mark.parametrize("page", PROJECT.pages)
def test_all_that_a_page_links_to_and_names_exists(page):
    faults = PROJECT.faults_of_page(page)
    assert not faults, "\n".join(["", *faults])


@pytest.mark.parametrize("directory", SOURCES)
def test_the_pages_and_decision_records_that_code_cites_exist(directory):
    files = [name for name in PROJECT.sources(directory) if name not in WITH_MADE_UP_CITATIONS]
    faults = [fault for name in files for fault in PROJECT.dead_citations(name)]
    assert files
    assert not faults, "\n".join(["", *faults])


def test_every_page_is_linked_from_the_readme_or_an_index():
    assert PROJECT.unlinked_pages() == []


SMALL = {
    "Makefile": "VENV ?= .venv\ndemo test: lint\n\ttrue\n",
    "README.md": "[guide](docs/guide.md) [decisions](docs/adr/README.md)\n",
    "docs/guide.md": "# A guide\n## `decide()`, and *why*\n## Twice\n## Twice\n```sh\n# No heading\n```\n",
    "docs/picture.png": "",
    "docs/adr/README.md": "[1](0001-first.md)\n",
    "docs/adr/0001-first.md": "# First\n",
    "ledgerfed/__init__.py": "",
    "ledgerfed/__init__.pyi": "from ledgerfed.consensus.weights import weigh as weigh\n",
    "ledgerfed/consensus/__init__.py": "",
    "ledgerfed/consensus/weights.py": "LIMIT: int = 3\ndef weigh(): ...\nclass Weights:\n    total: int\n",
    "tests/test_weights.py": "def test_they_add_up(): ...\n",
}


def small_project(directory, **pages):
    for name, text in (SMALL | pages).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text, "utf-8")
    return Repository(directory)


@pytest.mark.parametrize(
    ("sound", "value", "broken"),
    [
        ("[a]({})", "guide.md", "guides.md"),
        ("[a\nb]({})", "../README.md", "README.md"),
        ("![a]({})", "picture.png", "photo.png"),
        ('<img src="{}">', "picture.png", "photo.png"),
        ("[a]: {}", "guide.md", "guides.md"),
        ("[a]({})", "guide.md#decide-and-why", "guide.md#decide"),
        ("[a]({})", "guide.md#twice-1", "guide.md#twice-2"),
        ("[a]({})", "guide.md#a-guide", "guide.md#no-heading"),
        ("[a]({})", "#page", "#pages"),
        ("`{}`", "ledgerfed/consensus/weights.py", "ledgerfed/consensus/standing.py"),
        ("`{}`", "consensus/weights.py", "consensus/old.py"),
        ("`{}`", "consensus/", "consensus/fusion/"),
        ("`{}`", "tests/test_*.py", "tests/check_*.py"),
        ("`{}`", "tests/test_weights.py::test_they_add_up", "tests/test_weights.py::test_they_add"),
        ("`{}`", "consensus.weights", "consensus.standing"),
        ("`{}`", "consensus.weights.LIMIT", "consensus.weights.BANDS"),
        ("`{}(x)`", "ledgerfed.consensus.weights.weigh", "ledgerfed.consensus.weights.weight"),
        ("`{}`", "consensus.weights.Weights.total", "consensus.weights.Weights.sum"),
        ("`{}`", "lf.weigh", "lf.weight"),
        ("```sh\npython -m {}\n```", "ledgerfed.consensus.weights", "ledgerfed.consensus"),
        ("```sh\npytest -q {}\n```", "tests/test_weights.py", "tests/test_weight.py"),
        ("```sh\nmake VENV=x {}  # all of it\n```", "test", "tests"),
        ("`make {}`", "demo", "lint"),
        ("See {}.", "ADR 1", "ADR 2"),
        ("See ADRs 1 and {}.", "0001", "0003"),
        ("See {}.", "docs/guide.md", "docs/tasks.md"),
    ],
)
def test_a_broken_reference_is_named_with_its_line(tmp_path, sound, value, broken):
    pages = {f"docs/{n}.md": "# Page\n\n" + sound.format(v) for n, v in (("good", value), ("bad", broken))}
    project = small_project(tmp_path, **pages)
    line = 3 + sound[: sound.index("{}")].count("\n")
    assert project.faults_of_page("docs/good.md") == []
    [fault] = project.faults_of_page("docs/bad.md")
    assert fault.startswith(f"docs/bad.md:{line}: ")
    assert broken in fault


def test_what_is_not_of_the_repository_is_left_alone(tmp_path):
    text = (
        "[a](https://example.org/docs/x.md#y) `/etc/x/y.py` `consensus.json` `1/min` `fed.model` `x[0](y)` "
        "`tests/NAME.py` `if consensus.reached:`, make it"
    )
    assert small_project(tmp_path, **{"docs/page.md": text}).faults_of_page("docs/page.md") == []


def test_only_the_pages_about_upgrades_may_say_that_a_module_is_gone(tmp_path):
    text = "`consensus.lost`\n`consensus.old` is gone."
    project = small_project(tmp_path, **{"docs/operate/upgrade.md": text, "docs/page.md": text})
    assert len(project.faults_of_page("docs/page.md")) == 2
    [fault] = project.faults_of_page("docs/operate/upgrade.md")
    assert "consensus.lost" in fault


def test_a_dead_citation_in_code_and_a_page_outside_every_index_are_found(tmp_path):
    files = {
        "ledgerfed/a.py": "# ADR 1\n# docs/adr/0002\n",
        "docs/lost.md": "",
        "docs/guide.md": "[a](lost.md)",
    }
    project = small_project(tmp_path, **files)
    assert project.dead_citations("ledgerfed/a.py") == ["ledgerfed/a.py:2: no decision record: docs/adr/0002"]
    assert project.unlinked_pages() == ["docs/lost.md"]


@pytest.mark.parametrize("home", re.findall(r"`([\w/]+)/__init__.py`", PROJECT.text("docs/architecture.md")))
def test_the_files_of_a_route_exist(home):
    package = ROOT / "ledgerfed" / home
    named = re.findall(r"`([a-z0-9_/]+(?:/|\.py|\.vy))`", (package / "__init__.py").read_text("utf-8"))
    bases = (package, ROOT / "ledgerfed", ROOT)
    assert len(named) > 5
    assert [name for name in named if not any((base / name).exists() for base in bases)] == []
