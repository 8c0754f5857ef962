"""Declares a task's setting once, as a field of a dataclass: `least: int = setting(5, "The least ...")`.

Its flags, its Python keyword with an entry in `help()`, its line in `federation.toml` and its row in the
reference all follow from that field.
`--help` imports this module and each task's `options.py`, so they import nothing that takes long.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields
from enum import Flag, auto
from functools import cache, wraps
from inspect import Parameter, Signature, cleandoc, signature
from os import PathLike
from types import NoneType, UnionType
from typing import Any, Final, TypeVar, Union, cast, get_args, get_origin, get_type_hints

from ledgerfed.errors import ConfigurationError, InvalidValueError

Function = TypeVar("Function", bound=Callable[..., Any])
_KINDS: Final = {
    bool: "true or false",
    int: "a whole number",
    float: "a number",
    str: "a text",
    tuple: "a list of texts",
}
_TYPE_NAMES: Final[dict[Any, str]] = {tuple: "list", Sequence: "list", Mapping: "dict", PathLike: "path"}
"""What `help()` calls the types whose own names would not tell a caller what to pass."""
_PARAMETERS_SECTION: Final = re.compile(r"^Parameters\n-+(?:\n.+)*", re.MULTILINE)
_WRAPPED_LINE: Final = re.compile(r"\S.{0,96}(?=\s|$)|\S+")
"""Words that fill one line of a description; unlike `textwrap`, this adds no noticeable time to an import."""


class Scope(Flag):
    """Where a setting is offered: in `init` and `study propose`, in simulations, in `config propose`."""

    FOUNDING = auto()
    SIMULATION = auto()
    EPOCH = auto()


@dataclass(frozen=True, slots=True)
class Setting:
    """A declared setting. Its `kind` is one of bool, int, float, str and tuple, which holds texts."""

    name: str
    kind: type
    default: Any
    help: str
    scope: Scope
    least: int | None = None
    metavar: str | None = None

    @property
    def flag(self) -> str:
        """Its spelling on the command line."""
        return f"--{self.name.replace('_', '-')}"

    @property
    def comment(self) -> str:
        """Its help as a comment in `federation.toml`."""
        return self.help[0].lower() + self.help[1:].removesuffix(".")

    def read(self, value: Any) -> Any:
        """Return a user's value as its `kind`, which a text may spell; InvalidValueError: it is not."""
        found = value
        if self.kind is tuple and isinstance(value, Iterable):
            found = (value,) if isinstance(value, str) else tuple(value)
        elif self.kind is str and not isinstance(value, bool):
            found = str(value)
        elif self.kind in (int, float) and isinstance(value, str):
            with suppress(ValueError):  # refused below
                found = self.kind(value)
        kinds = (int, float) if self.kind is float else self.kind
        is_of_kind = isinstance(found, kinds) and isinstance(found, bool) == (self.kind is bool)
        if not is_of_kind or (self.least is not None and found < self.least):
            limit = "" if self.least is None else f" from {self.least} on"
            raise InvalidValueError(f"{self.name} is {_KINDS[self.kind]}{limit}, got {value!r:.80}")
        return found


def setting[Value](
    default: Value,
    help: str,  # noqa: A002 (as in argparse)
    *,
    scope: Scope = Scope.FOUNDING | Scope.SIMULATION,
    least: int | None = None,
    metavar: str | None = None,
) -> Value:
    """Return a dataclass's field that is a setting: a bool, int, float, str or tuple[str, ...], or also None.

    `help` is a sentence, `least` a number's lowest value, and `metavar` what `--help` calls the value.
    """
    declared = {"help": help, "scope": scope, "least": least, "metavar": metavar}
    return field(default=default, metadata={Setting: declared})


def settings_of(*groups: type, scope: Scope | None = None) -> dict[str, Setting]:
    """Return the settings that these dataclasses declare, by name: all, or those of a scope."""
    return {
        one.name: one for group in groups for one in _declared(group) if scope is None or scope & one.scope
    }


@cache
def _declared(group: Any) -> tuple[Setting, ...]:
    declared = [one for one in fields(group) if Setting in one.metadata]
    hints = get_type_hints(group) if declared else {}
    return tuple(
        Setting(one.name, _kind(one.name, hints[one.name]), one.default, **one.metadata[Setting])
        for one in declared
    )


def _kind(name: str, hint: Any) -> type:
    plain = get_args(hint)[0] if get_args(hint)[1:] == (NoneType,) else hint
    if (kind := get_origin(plain) or plain) not in _KINDS:
        raise ConfigurationError(
            f"the setting {name} has the type {hint}; make it a bool, int, float, str or tuple[str, ...]"
        )
    return cast(type, kind)


def given_for(group: type, given: Mapping[str, Any]) -> dict[str, Any]:
    """Return those of the values that are settings of a dataclass."""
    return {name: given[name] for name in settings_of(group) if name in given}


def with_parameters[Function: Callable[..., Any]](
    function: Function,
    parameters: Sequence[Parameter],
    further: Callable[[Mapping[str, Any]], Iterable[str]] = lambda _: (),
) -> Function:
    """Return a function with these parameters, which calls `function` with all of them by name.

    `further` gets a call's keywords, and names those that it takes besides.
    """
    returned = signature(function).return_annotation
    shown = Signature(parameters, return_annotation=returned)

    @wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        unknown = kwargs.keys() - shown.parameters.keys()
        besides = {name: kwargs.pop(name) for name in (further(kwargs) if unknown else ()) if name in unknown}
        try:
            bound = shown.bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{function.__name__}() {error}") from None
        bound.apply_defaults()
        return function(**bound.arguments, **besides)

    vars(call)["__signature__"] = shown
    call.__annotations__ = {one.name: one.annotation for one in parameters} | {"return": returned}
    return cast(Function, call)


def describe_type(kind: Any, default: object) -> str:
    """Return a keyword's type as numpydoc writes it, such as "str or path, optional" or "int, default 4"."""
    alternatives = get_args(kind) if get_origin(kind) in (Union, UnionType) else (kind,)
    classes = [get_origin(hint) or hint for hint in alternatives if hint is not NoneType]
    names = " or ".join(_TYPE_NAMES.get(cls, cls.__name__) for cls in classes)
    if default in (None, "", ()):
        return f"{names}, optional"
    if isinstance(default, str | PathLike):
        return f'{names}, default "{default}"'
    return f"{names}, default {default}"


def document_parameters(function: Callable[..., Any], entries: Mapping[str, tuple[str, str]]) -> None:
    """Append entries, each a type and a description by name, to `Parameters` in a function's docstring.

    An entry that the docstring has already stays as it is. So does a docstring without that numpydoc section.
    """
    docstring = cleandoc(function.__doc__ or "")
    section = _PARAMETERS_SECTION.search(docstring)
    if section is None:
        return
    lines = [section[0]]
    for name, (kind, description) in entries.items():
        if f"\n{name} : " not in section[0]:
            lines.append(f"{name} : {kind}")
            lines += [f"    {line}" for line in _WRAPPED_LINE.findall(description)]
    function.__doc__ = docstring[: section.start()] + "\n".join(lines) + docstring[section.end() :]


def simulates(*groups: type, without: Collection[str] = ()) -> Callable[[Function], Function]:
    """Give a function that ends with `**settings` a documented keyword for each setting of simulations."""

    def decorate(function: Function) -> Function:
        *own, _ = signature(function).parameters.values()
        taken = {*without, *(parameter.name for parameter in own)}
        keywords, entries = [], {}
        for name, declared in settings_of(*groups, scope=Scope.SIMULATION).items():
            if name not in taken:
                keywords.append(Parameter(name, Parameter.KEYWORD_ONLY, default=declared.default))
                entries[name] = describe_type(declared.kind, declared.default), declared.help
        document_parameters(function, entries)
        return with_parameters(function, [*own, *keywords])

    return decorate
