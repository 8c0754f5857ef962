"""Facts about import paths: public modules, and the public names at the top of each."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from importlib.util import find_spec
from pathlib import Path

from released.lister.facts import Facts
from released.lister.names import MISSING, exported, find

from ledgerfed.errors import LedgerFedError

PUBLIC = ("ledgerfed", "ledgerfed.tasks.interface")
"""The modules whose names docs/reference/python.md lists."""


def import_facts(paths: Iterable[str]) -> Facts:
    """Return those of the paths, MODULE or MODULE:NAME, that can be imported."""
    return {f"import {path}": "" for path in paths if _exists(path)}


def all_paths() -> Iterator[str]:
    """Yield the documented modules and their names; the snapshots of earlier releases keep their own."""
    for module in PUBLIC:
        yield module
        yield from (f"{module}:{name}" for name in public_names(module))


def public_names(module: str) -> list[str]:
    """Return what a documented module offers."""
    return dir(find(module)) if module == "ledgerfed" else list(find(module).__all__)


def home_paths() -> Iterator[str]:
    """Yield each exported name in the first package below `ledgerfed` that has it."""
    for path in exported():
        module, _, name = path.partition(":")
        if module == "ledgerfed":
            found = find(path)
            parts = found.__module__.split(".")
            homes = (f"{'.'.join(parts[:depth])}:{name}" for depth in range(2, len(parts) + 1))
            yield next(home for home in homes if find(home) is found)


def _exists(path: str) -> bool:
    """Without PyTorch, a module that needs it is read and not imported."""
    module, _, name = path.partition(":")
    if not _lacks_torch(module):
        return find(path) is not MISSING
    tree = ast.parse(Path(find_spec(module).origin).read_bytes())
    imported = (a.asname or a.name for one in tree.body if isinstance(one, ast.ImportFrom) for a in one.names)
    return not name or name in {*_defined(tree), *imported}


def _lacks_torch(module: str) -> bool:
    try:
        find(module)
    except (LedgerFedError, ModuleNotFoundError) as error:
        if getattr(error.__cause__ or error, "name", None) != "torch":
            raise
        return True
    return False


def _defined(node: ast.AST) -> Iterator[str]:
    for inner in ast.iter_child_nodes(node):
        if isinstance(inner, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield inner.name
        elif isinstance(inner, ast.Assign | ast.AnnAssign):
            stored = (
                part
                for target in getattr(inner, "targets", None) or [inner.target]
                for part in ast.walk(target)
            )
            yield from (
                part.id for part in stored if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)
            )
        elif isinstance(inner, ast.If | ast.Try | ast.With):
            yield from _defined(inner)
