"""Gives a command a flag for each keyword that its `**given` names (`sdk.signature`)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import wraps
from inspect import Parameter, signature
from itertools import pairwise
from typing import Annotated, Any, Final

import typer
from typer.core import TyperCommand
from typer.main import get_command

from ledgerfed.options import Scope, with_parameters
from ledgerfed.sdk.signature import Option, declared, keyword_of, parameters_of, plug_in_settings
from ledgerfed.sdk.task_options import of_plug_in

Command = Callable[..., None]
FIRST_OF_CLIENT: Final = "client python time_limit options config public"
FIRST_OF_PLAN: Final = "rule top_k bits gossip_steps"
"""The keywords of two groups that programs may pass by position, so that later ones come last."""


def flag(group: type, keyword: str) -> Any:
    """Return the `typer.Option` of one keyword, for a command that takes it without its group."""
    return flag_of(keyword, *declared(group)[keyword])


def value_of(group: type, keyword: str, written: object) -> Any:
    """Return Python's value of what was written for a `flag`."""
    return _value(declared(group)[keyword][1], written)


def flag_of(keyword: str, kind: Any, option: Option) -> Any:
    """Return the `typer.Option` of a keyword."""
    spelling = option.flag
    if spelling is None and kind is bool:  # without a spelling, typer adds a flag --no-...
        spelling = f"--{keyword.replace('_', '-')}"
    spellings = [spelling] if spelling else []
    return typer.Option(*spellings, help=option.help, rich_help_panel=option.heading, **option.settings)


def with_flags(*order: str | type) -> Callable[[Command], Command]:
    """Give a command that ends with `**given` a flag for each keyword; it gets Python's values.

    `order` is that of `--help`: groups, and names of keywords or of the command's own parameters, with
    spaces between them. What it leaves out comes last.
    """

    def decorate(command: Command) -> Command:
        explicit, keywords, scope = parameters_of(command)
        parameters = {one.name: one for one in explicit}
        parameters |= {keyword: _parameter(keyword, *one) for keyword, one in keywords.items()}

        @wraps(command)
        def read(**written: Any) -> None:
            given = {
                keyword: _value(option, written.pop(option.name or keyword))
                for keyword, (_, option) in keywords.items()
            }
            command(**written, **given)

        first = [parameters.pop(name) for name in _names(order)]
        return with_parameters(
            read, [*first, *parameters.values()], lambda given: of_plug_in(given.get("task"), scope)
        )

    return decorate


class FoundingCommand(TyperCommand):
    """A command that also has the flags of the plug-in that its `--task` names."""

    def make_context(self, info_name: str | None, args: list[str], parent: Any = None, **extra: Any) -> Any:
        task, taken = _named_task(args), (str(one.name) for one in self.params)
        added = [
            _parameter(name, *keyword_of({f"The task {task}": one}))
            for name, one in plug_in_settings(task, Scope.FOUNDING, taken).items()
        ]
        return TyperCommand.make_context(
            self._with(added) if added else self, info_name, args, parent, **extra
        )

    def _with(self, added: Sequence[Parameter]) -> Any:
        """Return the same command with these parameters, in place of any of their names."""
        function, holder = (
            vars(self.callback)["__wrapped__"],
            typer.Typer(add_completion=False, rich_markup_mode=None),
        )
        parameters = {one.name: one for one in (*signature(function).parameters.values(), *added)}
        holder.command(self.name, cls=type(self))(with_parameters(function, [*parameters.values()]))
        return get_command(holder)


def _named_task(args: Sequence[str]) -> str | None:
    words = [word for arg in args for word in (arg.split("=", 1) if arg.startswith("--task=") else [arg])]
    return next((name for before, name in [*pairwise(words)][::-1] if before == "--task"), None)


def _parameter(keyword: str, kind: Any, option: Option) -> Parameter:
    return Parameter(
        option.name or keyword,
        Parameter.POSITIONAL_OR_KEYWORD,
        default=None if option.default == () else option.default,  # typer's repeated flags are lists or None
        annotation=Annotated[option.written or kind, flag_of(keyword, kind, option)],
    )


def _value(option: Option, written: object) -> object:
    if written in (None, []):
        return option.default
    return written if option.read is None else option.read(written)


def _names(order: tuple[str | type, ...]) -> Iterator[str]:
    for part in order:
        yield from part.split() if isinstance(part, str) else declared(part)
