"""Gives a command a flag for each keyword of a group in `commands.keywords`.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import wraps
from inspect import Parameter
from typing import Annotated, Any, Final

import typer

from ledgerfed.commands.signature import Option, declared, parameters_of, with_parameters

Command = Callable[..., None]
FIRST_OF_CLIENT: Final = "client python time_limit options config public"
FIRST_OF_PLAN: Final = "rule top_k bits gossip_steps"
"""The keywords of two groups that programs may pass by position, so that later ones come last."""


def flag(group: type, keyword: str) -> Any:
    """Return the `typer.Option` of one keyword, for a command that takes it without its group."""
    kind, option = declared(group)[keyword]
    if option.flag is None and kind is bool:  # without a spelling, typer adds a flag --no-...
        return typer.Option(f"--{keyword.replace('_', '-')}", help=option.help)
    spellings = [option.flag] if option.flag else []
    return typer.Option(*spellings, help=option.help, **option.settings)


def with_flags(*order: str | type) -> Callable[[Command], Command]:
    """Give a command that takes `**given: Unpack[SomeKeywords]` their flags; it gets Python's values.

    `order` is that of `--help`: groups, and names of keywords or of the command's own parameters, with
    spaces between them. What it leaves out comes last.
    """

    def decorate(command: Command) -> Command:
        explicit, group = parameters_of(command)
        options = {keyword: option for keyword, (_, option) in declared(group).items()}
        parameters = {one.name: one for one in explicit}
        parameters |= {keyword: _parameter(group, keyword) for keyword in options}

        @wraps(command)
        def read(**written: Any) -> None:
            given = {
                keyword: _value(option, written.pop(option.name or keyword))
                for keyword, option in options.items()
            }
            command(**written, **given)

        first = [parameters.pop(name) for name in _names(order)]
        return with_parameters(read, [*first, *parameters.values()])

    return decorate


def _parameter(group: type, keyword: str) -> Parameter:
    kind, option = declared(group)[keyword]
    return Parameter(
        option.name or keyword,
        Parameter.POSITIONAL_OR_KEYWORD,
        default=None if option.default == () else option.default,  # typer's repeated flags are lists or None
        annotation=Annotated[option.written or kind, flag(group, keyword)],
    )


def _value(option: Option, written: object) -> object:
    if written in (None, []):
        return option.default
    return written if option.read is None else option.read(written)


def _names(order: tuple[str | type, ...]) -> Iterator[str]:
    for part in order:
        yield from part.split() if isinstance(part, str) else declared(part)
