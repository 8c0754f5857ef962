"""Facts about Python: exported names with their parameters and members, model families, exit codes.

A deprecated name is in no `__all__`. So today's program is asked for each released name, and not for a list.
"""

from __future__ import annotations

import dis
import inspect
import warnings
from collections.abc import Iterable
from importlib import import_module
from importlib.metadata import entry_points
from typing import Any

from released.lister.facts import Facts, requires
from released.lister.signatures import signature_of

import ledgerfed
from ledgerfed import errors

MISSING: Any = object()
PLUG_IN = (
    "ledgerfed.exchange:Basis",
    "ledgerfed.exchange.design:Design",
    "ledgerfed.models.family:Family",
    "ledgerfed.models.family:Fitted",
    "ledgerfed.models.family:Iterated",
)
"""What a model family in another package is written against."""
TASKS = "ledgerfed.tasks.interface"
"""What a task in another package is written against."""
_OPERATORS = frozenset(
    f"__{name}__" for name in ("call", "contains", "enter", "exit", "getitem", "iter", "len")
)


def exported() -> list[str]:
    """Return what this program exports, each as MODULE:NAME."""
    names = {*ledgerfed.__all__, *dir(ledgerfed)}
    of_tasks = (f"{TASKS}:{name}" for name in getattr(find(TASKS), "__all__", ()))
    return [*(f"ledgerfed:{name}" for name in sorted(names) if name[0] != "_"), *PLUG_IN, *of_tasks]


def find(path: str) -> Any:
    """Return what `from MODULE import NAME` gives, or the module; MISSING if there is none."""
    module, _, name = path.partition(":")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", FutureWarning)
        warnings.simplefilter("ignore", DeprecationWarning)
        try:
            found = import_module(module)
        except ModuleNotFoundError as error:
            if not f"{module}.".startswith(f"{error.name}."):
                raise
            return MISSING
        return getattr(found, name, MISSING) if name else found


def python_facts(paths: Iterable[str]) -> Facts:
    """Return the facts about those of the names that exist."""
    facts: Facts = {}
    for path in paths:
        found = find(path)
        if found is MISSING:
            continue
        facts[f"python {path}"] = signature_of(found) if callable(found) else ""
        if inspect.isclass(found):
            facts |= _class_facts(path, found)
    return facts


def family_facts() -> Facts:
    """Return the registered model families that load."""
    return {f"family {point.load()().name}": "" for point in entry_points(group="ledgerfed.models")}


def error_names() -> list[str]:
    return [name for name, found in vars(errors).items() if hasattr(found, "exit_code")]


def error_facts(names: Iterable[str]) -> Facts:
    """Return the exit code of each error class, and the classes that catch it."""
    facts = {}
    for name in names:
        found = find(f"ledgerfed.errors:{name}")
        if found is not MISSING:
            facts[f"exit {name}"] = str(found.exit_code)
            facts[f"caught {name}"] = " ".join(sorted(base.__name__ for base in found.__mro__[1:-1]))
    return facts


def _class_facts(path: str, kind: type) -> Facts:
    members = _members(kind)
    facts = {f"member {path}.{name}": _member(kind, name) for name in members}
    if getattr(kind, "_is_protocol", False):
        facts[f"protocol {path}"] = requires(name for name in members if _is_demanded(kind, name))
    return facts


def _is_demanded(protocol: type, name: str) -> bool:
    """Whether a member is a method, property or annotation; another descriptor marks an optional one."""
    found = inspect.getattr_static(protocol, name, None)
    is_declared = inspect.isfunction(found) or isinstance(found, property | staticmethod | classmethod)
    return is_declared or not hasattr(found, "__get__")


def _members(kind: type) -> set[str]:
    """Return public methods, properties and fields, also inherited ones and those that `__init__` sets."""
    names: set[str] = set()
    for base in kind.__mro__:
        if base.__module__.startswith("ledgerfed"):
            names |= {*vars(base), *inspect.get_annotations(base)}
            made = vars(base).get("__init__")
            for step in (f for f in (made, inspect.unwrap(made)) if inspect.isfunction(f)):
                names |= {i.argval for i in dis.get_instructions(step) if i.opname == "STORE_ATTR"}
    return {name for name in names if name[0] != "_" or name in _OPERATORS}


def _member(kind: type, name: str) -> str:
    found = inspect.getattr_static(kind, name, None)
    if isinstance(found, staticmethod | classmethod):
        return signature_of(getattr(kind, name))
    if inspect.isfunction(found):
        return signature_of(found.__get__(MISSING))
    return "attribute"
