"""A worker runs under its client's Python, so ruff must hold every file that it imports to the oldest one."""

import tomllib
from pathlib import Path

import grimp

from ledgerfed.tasks.network.clients.worker_main import OLDEST_PYTHON

ROOT = Path(__file__).parents[3]
CLIENTS = "ledgerfed.tasks.network.clients"


def expanded(pattern):
    before, brace, rest = pattern.partition("{")
    names, _, after = rest.partition("}")
    return [before + name + after for name in names.split(",")] if brace else [pattern]


def test_every_file_of_a_worker_is_linted_for_the_oldest_python():
    graph = grimp.build_graph("ledgerfed", exclude_type_checking_imports=True, cache_dir=None)
    entries = {f"{CLIENTS}.{name}" for name in ("worker_main", "torch_client", "scoring_metrics")}
    modules = entries.union(*map(graph.find_upstream_modules, entries))
    targets = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["ruff"]["per-file-target-version"]
    oldest = "py{}{}".format(*OLDEST_PYTHON)
    patterns = [one for pattern, target in targets.items() if target == oldest for one in expanded(pattern)]
    held = {path for pattern in patterns for path in ROOT.glob(pattern)}

    assert {ROOT / f"{module.replace('.', '/')}.py" for module in modules} - held == set()
