"""Facts about the command line: commands, options, arguments by position, and what each command requires."""

from __future__ import annotations

from typing import Any

from released.lister.facts import Facts, requires
from typer.main import get_command

from ledgerfed.cli.app import app


def command_facts() -> Facts:
    """Return the facts, of hidden commands and options too."""
    return _of(get_command(app), "ledgerfed")


def _of(command: Any, name: str) -> Facts:
    facts, required = {}, []
    arguments = [p for p in command.params if p.param_type_name == "argument"]
    for position, argument in enumerate(arguments, 1):
        facts[f"argument {name} #{position}"] = "value" if argument.nargs == 1 else "value repeatable"
        required += [f"#{position}"] * argument.required
    for option in (p for p in command.params if p.param_type_name == "option"):
        takes = "switch" if option.is_flag or option.count else "value" + " repeatable" * option.multiple
        facts |= {f"option {name} {spelling}": takes for spelling in (*option.opts, *option.secondary_opts)}
        required += ["|".join(option.opts)] * option.required
        variables = [option.envvar] if isinstance(option.envvar, str) else option.envvar or []
        facts |= {f"variable {variable}": "" for variable in variables}
    if not hasattr(command, "commands") or command.invoke_without_command:
        facts[f"command {name}"] = requires(required)
    for word, inner in getattr(command, "commands", {}).items():
        facts |= _of(inner, f"{name} {word}")
    return facts
