"""Describes the registered model families; one that does not load is described too, with its problem."""

from __future__ import annotations

import inspect
from dataclasses import dataclass
from importlib.metadata import entry_points
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.tasks.forecast.families.ar import AR, ARX
from ledgerfed.tasks.forecast.families.family import GROUP, Selectable, load_family

BUILT_IN: Final = "ledgerfed"


@dataclass(frozen=True, slots=True)
class Registered:
    """A family by its `name`, and the `package` that registers it.

    `description` is the first line of its docstring. Its `exchange_weight` is 1 if it sends exact statistics
    and 0 if it distils. `auto` says whether selection tries it. One that does not load has only a `problem`.
    """

    name: str
    package: str
    description: str = ""
    exchange_weight: float | None = None
    auto: bool = False
    problem: str | None = None


def registry() -> tuple[Registered, ...]:
    """Return all families: the built-in ones and then the plug-ins, each by name."""
    points = {(point.name, point.dist.name if point.dist else "") for point in entry_points(group=GROUP)}
    found = (_described(name, package) for name, package in points)
    return tuple(sorted(found, key=lambda one: (one.package != BUILT_IN, one.name, one.package)))


def _described(name: str, package: str) -> Registered:
    try:
        family = load_family(name)
        description = inspect.cleandoc(type(family).__doc__ or "").partition("\n")[0].removesuffix(".")
        weight = float(family.exchange_weight)
        auto = isinstance(family, Selectable) or type(family) in (AR, ARX)  # one of the two is always tried
        return Registered(name, package, description, weight, auto)
    except Exception as error:  # noqa: BLE001  a plug-in may raise anything, and the others are still listed
        kind = "" if isinstance(error, LedgerFedError) else f"{type(error).__name__}: "
        return Registered(name, package, problem=" ".join(f"{kind}{error}".split()))
