"""Parameters of a function as text, and whether a function takes every call that a released one took."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from inspect import Parameter, Signature
from typing import Any

_POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
_BY_NAME = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)
_ANY = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def signature_of(function: Any) -> str:
    """Return the parameters as Python spells them, without types, and with `...` for each default."""
    if inspect.isclass(function) and issubclass(function, BaseException) and _is_plain(function):
        return "(*args)"
    parameters = _parameters(function)
    plain = (Parameter(p.name, p.kind, default=p.empty if p.default is p.empty else ...) for p in parameters)
    return str(Signature(list(plain))).replace("Ellipsis", "...")


def refused_calls(released: str, today: str) -> Iterator[str]:
    """Yield each way in which a call that `released` took is refused by `today`, or means something else."""
    old, new = _parse(released), _parse(today)
    kinds, by_name = {p.kind for p in new}, {p.name: p for p in new if p.kind in _BY_NAME}
    places = [p for p in new if p.kind in _POSITIONAL]
    for at, p in enumerate(old):
        if p.kind in _ANY and p.kind not in kinds:
            yield f"{p} is gone"
        elif p.kind in _BY_NAME and p.name not in by_name and Parameter.VAR_KEYWORD not in kinds:
            yield f"the parameter {p.name} is gone"
        elif p.kind in _POSITIONAL and not _keeps_place(p, at, places, kinds):
            yield f"{p.name} is no longer at position {at + 1}"
    given = {p.name for p in old if _is_required(p)}
    given |= {
        n.name for p, n in zip(old, places, strict=False) if p.kind is p.POSITIONAL_ONLY and p.name in given
    }
    yield from (f"{p.name} is required now" for p in new if _is_required(p) and p.name not in given)


def _keeps_place(old: Parameter, at: int, places: list[Parameter], kinds: set[Any]) -> bool:
    if at >= len(places):
        return Parameter.VAR_POSITIONAL in kinds
    return old.kind is old.POSITIONAL_ONLY or places[at].name == old.name


def _is_required(parameter: Parameter) -> bool:
    return parameter.default is parameter.empty and parameter.kind not in _ANY


def _is_plain(error: type[BaseException]) -> bool:
    return not inspect.isfunction(error.__init__)


def _parameters(function: Any) -> list[Parameter]:
    """Return a wrapper's own parameters if it names any, else those of what it passes its arguments to."""
    own = list(inspect.signature(function, follow_wrapped=False).parameters.values())
    if all(p.kind in _ANY for p in own):
        return list(inspect.signature(function).parameters.values())
    return own


def _parse(text: str) -> list[Parameter]:
    return list(inspect.signature(eval(f"lambda {text[1:-1]}: None", {})).parameters.values())
