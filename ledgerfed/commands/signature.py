"""Gives a function that takes `**given: Unpack[SomeKeywords]` a parameter for each of these keywords.

Rules:
- a group of keywords is a TypedDict, and each of its keys is annotated with an `Option`;
- type checkers read the TypedDict, while `inspect.signature` and `help` show the parameters one by one;
- the function gets every keyword, given or by default; one that it does not have raises TypeError.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import wraps
from inspect import Parameter, Signature, signature
from typing import Any, TypeVar, cast, get_args

Function = TypeVar("Function", bound=Callable[..., Any])


@dataclass(frozen=True, slots=True)
class Option:
    """The help and the default of a keyword, and how the command line takes it.

    `name` is its parameter there, if that is not the keyword, and `flag` its spelling, if that does not
    follow from the name. `written` is its type there, if that is not Python's, and `read` turns such a value
    into Python's. `settings` are further arguments of `typer.Option`.
    """

    help: str
    default: object = None
    name: str | None = None
    flag: str | None = None
    written: Any = None
    read: Callable[[Any], object] | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)


def declared(group: type) -> dict[str, tuple[Any, Option]]:
    """Return the type and the option of each keyword of a group, those of its bases first."""
    return {keyword: get_args(hint) for keyword, hint in group.__annotations__.items()}


def parameters_of(function: Callable[..., Any]) -> tuple[list[Parameter], type]:
    """Return a function's own parameters, and the group of keywords that its last one unpacks."""
    *explicit, last = signature(function, eval_str=True).parameters.values()
    (group,) = get_args(last.annotation)
    return explicit, group


def with_parameters(function: Function, parameters: Sequence[Parameter]) -> Function:
    """Return a function with these parameters, which calls `function` with all of them by name."""
    returned = signature(function, eval_str=True).return_annotation
    shown = Signature(parameters, return_annotation=returned)

    @wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        try:
            bound = shown.bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{function.__name__}() {error}") from None
        bound.apply_defaults()
        return function(**bound.arguments)

    vars(call)["__signature__"] = shown
    call.__annotations__ = {one.name: one.annotation for one in parameters} | {"return": returned}
    return cast(Function, call)


def with_keywords(function: Function) -> Function:
    """Return the function with a keyword-only parameter for each keyword of its group."""
    explicit, group = parameters_of(function)
    keywords = [
        Parameter(keyword, Parameter.KEYWORD_ONLY, default=option.default, annotation=kind)
        for keyword, (kind, option) in declared(group).items()
    ]
    return with_parameters(function, [*explicit, *keywords])
