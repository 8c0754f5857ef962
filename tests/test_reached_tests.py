"""`make test-changed` chooses the tests that a change can reach, and `make test-near` the nearest."""

from __future__ import annotations

import pytest
from reached_tests import Tree, nearest_first, reached

FILES = {
    "pyproject.toml": """
[tool.pytest.ini_options]
pythonpath = ["tests"]
[project.entry-points."ledgerfed.tasks"]
risk = "ledgerfed.risk:TASK"
""",
    "ledgerfed/__init__.py": '_HOME = {\n    "simulate": "simulation.simulate",\n}',
    "ledgerfed/simulation.py": '"""Unlike ledgerfed.store."""\ndef simulate():\n    from .tables import read',
    "ledgerfed/tables.py": 'FILE = "holidays.csv"',
    "ledgerfed/registry.py": 'GROUP = "ledgerfed.tasks"',
    "ledgerfed/risk.py": "",
    "ledgerfed/store.py": "",
    "ledgerfed/cli.py": "import ledgerfed.gone",
    "tests/conftest.py": "from ledgerfed.store import Store\ndef url(): Store()\ndef store(url): pass",
    "tests/support/programs.py": 'MAIN = "from ledgerfed.cli import main"',
    "tests/test_simulate.py": "import ledgerfed as lf\nlf.simulate()",
    "tests/test_registry.py": "from ledgerfed import registry",
    "tests/test_process.py": "from support.programs import MAIN",
    "tests/test_pages.py": 'PAGES = ROOT / "tutorial"',
    "tests/index/conftest.py": "",
    "tests/index/test_index.py": "def test_it(store): pass",
}


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    root = tmp_path_factory.mktemp("tree")
    for name, text in FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return Tree(root, FILES)


@pytest.mark.parametrize(
    ("changed", "test"),
    [
        ("ledgerfed/tables.py", "tests/test_simulate.py"),
        ("ledgerfed/data/holidays.csv", "tests/test_simulate.py"),
        ("ledgerfed/risk.py", "tests/test_registry.py"),
        ("ledgerfed/cli.py", "tests/test_process.py"),
        ("ledgerfed/gone.py", "tests/test_process.py"),
        ("ledgerfed/store.py", "tests/index/test_index.py"),
        ("tests/index/conftest.py", "tests/index/test_index.py"),
        ("manual/tutorial/new.md", "tests/test_pages.py"),
        ("tests/test_pages.py", "tests/test_pages.py"),
    ],
)
def test_a_file_reaches_the_test_that_depends_on_it(tree, changed, test):
    assert reached(tree, [changed]) == [test]


def test_the_settings_reach_all_tests_and_no_change_reaches_none(tree):
    assert (len(reached(tree, ["pyproject.toml"])), reached(tree, [])) == (5, [])


BY_DISTANCE = [
    "tests/cli/test_read.py",
    "tests/data/test_units.py",
    "tests/data/tables/test_write.py",
    "tests/data/tables/test_dates.py",
    "tests/data/tables/test_read.py",
    "tests/api/pages/test_pages.py",
    "tests/test_docs.py",
]


@pytest.mark.parametrize(
    ("changed", "order"),
    [
        pytest.param(["ledgerfed/data/tables/read.py"], [4, 2, 3, 1, 0, 5, 6], id="folder, then name"),
        pytest.param(["api/ledgerfed_api/routes/models.py"], [5, 0, 1, 2, 3, 4, 6], id="the API's folder"),
        pytest.param(["ledgerfed/store/tables/rows.py"], [0, 1, 2, 3, 4, 5, 6], id="another parent"),
        pytest.param(["tests/test_docs.py"], [6, 0, 1, 2, 3, 4, 5], id="a changed test"),
        pytest.param(
            ["ledgerfed/data/tables/read.py", "ledgerfed/cli/up.py"], [0, 4, 1, 2, 3, 5, 6], id="turns"
        ),
    ],
)
def test_the_nearest_tests_come_first_and_none_is_lost(changed, order):
    assert nearest_first(BY_DISTANCE, changed) == [BY_DISTANCE[place] for place in order]
