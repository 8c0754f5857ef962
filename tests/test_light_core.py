"""A node imports the code of a task, and of secure sums, only when its federation needs it."""

from __future__ import annotations

import subprocess
import sys

import pytest

pytestmark = pytest.mark.integration
OF_TASKS = ("tasks", "data.regression", "data.modalities", "data.series")
OF_SECURE_SUMS = ("node.rounds.secure", "consensus.secagg.hpke")


def loaded_by(*modules: str) -> set[str]:
    """Return the modules of ledgerfed that a new interpreter has after these imports."""
    imports = ", ".join(f"ledgerfed.{module}" for module in modules)
    program = f"import sys, {imports}; print(*sys.modules)"
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    return {name.removeprefix("ledgerfed.") for name in ran.stdout.split() if name.startswith("ledgerfed.")}


def within(loaded: set[str], *packages: str) -> set[str]:
    return {name for name in loaded for package in packages if f"{name}.".startswith(f"{package}.")}


def test_the_running_node_imports_no_task_no_method_and_no_secure_sum() -> None:
    loaded = loaded_by("node.runtime.node")
    assert "node.rounds.agent" in loaded
    assert within(loaded, *OF_TASKS, *OF_SECURE_SUMS) == set()
    assert within(loaded, "data.tables") <= {"data.tables", "data.tables.source"}


def test_tasks_import_secure_sums_only_when_they_are_asked_for_summands() -> None:
    loaded = loaded_by("node.runtime.node", "tasks.forecast.node", "tasks.risk.node", "tasks.network.learner")
    assert within(loaded, *OF_SECURE_SUMS) == set()
