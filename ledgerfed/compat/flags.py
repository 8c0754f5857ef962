"""Gives one of today's commands the flags of an earlier release, without touching its function."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from functools import wraps
from typing import Any

import typer

Command = Callable[..., None]


def extend(app: typer.Typer, today: Command, adapter: Command) -> None:
    """Let `adapter` answer for the command of `app` whose function is `today`.

    `adapter(given, *, ...)` gets the values of today's parameters by name, and calls `today` or does what the
    old flags ask for. Its keyword-only parameters are the old flags; each says `hidden=True`.
    """
    present = inspect.signature(today, eval_str=True).parameters
    _, *old = inspect.signature(adapter, eval_str=True).parameters.values()

    @wraps(today)
    def command(**given: Any) -> None:
        flags = {parameter.name: given.pop(parameter.name) for parameter in old}
        adapter(given, **flags)

    parameters = [p.replace(kind=p.KEYWORD_ONLY) for p in (*present.values(), *old)]
    del command.__wrapped__
    command.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
    vars(command)["__signature__"] = inspect.Signature(parameters)
    (registered,) = (entry for entry in app.registered_commands if entry.callback is today)
    registered.callback = command
