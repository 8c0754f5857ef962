"""Imports each module of a dependency that ledgerfed uses, and prints it with the dependency's version.

`make lowest-imports` runs this with the oldest versions that pyproject.toml allows, and keeps the list.
tests/test_dependencies.py then tells without a network when code uses a module that was not seen there.
"""

from __future__ import annotations

import ast
import sys
import tomllib
from collections.abc import Iterator
from importlib import import_module
from importlib.metadata import distribution
from pathlib import Path

from packaging.requirements import Requirement

ROOT = Path(__file__).parents[1]
PACKAGES = ("ledgerfed", "api/ledgerfed_api", "chain_devnet", "migrations")


def declared(extra: str = "") -> list[Requirement]:
    """Return the dependencies that every installation has, or those of an extra."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    return [*map(Requirement, project["optional-dependencies"][extra] if extra else project["dependencies"])]


def imported() -> set[str]:
    """Return the dotted names that the packages import, within functions too."""
    names: set[str] = set()
    for file in (file for package in PACKAGES for file in (ROOT / package).rglob("*.py")):
        for node in ast.walk(ast.parse(file.read_bytes())):
            if isinstance(node, ast.Import):
                names.update(alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
                names.update([node.module], (f"{node.module}.{alias.name}" for alias in node.names))
    return names


def modules_of(name: str) -> set[str]:
    """Return the modules of an installed distribution."""
    files = (file for file in distribution(name).files or () if file.suffix in (".py", ".so", ".pyd"))
    paths = (".".join([*file.parts[:-1], file.name.partition(".")[0]]) for file in files)
    return {path.removesuffix(".__init__") for path in paths}


def used(names: set[str]) -> Iterator[tuple[Requirement, str]]:
    """Yield each dependency with each of its modules that is among the imported `names`."""
    for requirement in declared():
        for module in sorted(names & modules_of(requirement.name)):
            yield requirement, module


if __name__ == "__main__":
    lines = [
        "# The oldest versions in which these modules were seen. `make lowest-imports` writes this file.\n"
    ]
    for requirement, module in used(imported()):
        import_module(module)
        lines.append(f"{module} {distribution(requirement.name).version}\n")
    sys.stdout.writelines(lines)
