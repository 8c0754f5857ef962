"""Gives `--study` to every command that concerns a study, and keeps the others out of a study's folder.

A study's folder is a node's directory, so such a command only gets another `directory`.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from functools import wraps
from inspect import Parameter, signature
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from ledgerfed.cli.exports import EXPORTS, record_exports
from ledgerfed.cli.help_layout import name_of
from ledgerfed.cli.options import DEFAULT_NODE
from ledgerfed.cli.output import about_study, say
from ledgerfed.display.remedies import OF_MEMBERS, OF_RESULTS, OF_RULES, in_study
from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.options import with_parameters

Command = Callable[..., None]
_LEFT_ALONE: Final = ("study", "policy", "withdraw", "devnet")
"""These find the consortium or its studies by themselves, or have no node."""
_DEFAULTS: Final = {
    **dict.fromkeys((*OF_RESULTS, *OF_RULES), "the only one"),
    **dict.fromkeys(OF_MEMBERS, "the consortium"),
}


def add_study_option(app: typer.Typer) -> None:
    """Wrap all commands of the program, once they are registered."""
    for words, info in _commands(app, ()):
        if (name := " ".join(words)) in EXPORTS:  # innermost, so that it gets the study's folder
            info.callback = record_exports(name, info.callback)
        if name in _DEFAULTS:
            info.callback = _with_study(name, info.callback)
        elif words[0] not in _LEFT_ALONE:
            info.callback = _of_consortium(info.callback)


def _commands(app: typer.Typer, above: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Any]]:
    if app.registered_callback is not None:
        yield above, app.registered_callback
    for command in app.registered_commands:
        yield (*above, name_of(command)), command
    for group in app.registered_groups:
        assert group.typer_instance is not None
        yield from _commands(group.typer_instance, (*above, str(group.name)))


def _of_consortium(command: Command) -> Command:
    @wraps(command)
    def run(**given: Any) -> None:
        if (directory := given.get("directory")) is not None:
            from ledgerfed.node.runtime.studies.choosing import require_no_study

            require_no_study(Path(directory))
        command(**given)

    return run


def _with_study(name: str, command: Command) -> Command:
    @wraps(command)
    def run(study: str | None, **given: Any) -> None:
        from ledgerfed.store.study_folders import is_study

        if subcommand := getattr(given.get("context"), "invoked_subcommand", None):
            if study is not None:
                raise ConfigurationError(f"write the options after `{subcommand}`")
            return command(**given)
        named = given["directory"] or DEFAULT_NODE
        directory = _directory_for(name, named, study, given)
        if study is not None or directory != named:
            given["directory"] = directory
        folder = Path(os.path.abspath(directory)).name if is_study(directory) else None
        try:
            with about_study(folder):
                if name in OF_RESULTS and not _has_other_source(given):
                    _warn_of_backlog(directory)
                return command(**given)
        except LedgerFedError as error:
            if folder is not None:
                error.args = (in_study(str(error), folder),)
            elif study is None and isinstance(error, NotFoundError):
                error.args = (f"{error}{_other_studies(name, directory)}",)
            raise

    option = typer.Option(metavar="NAME", help=f"The study, in a consortium; default: {_DEFAULTS[name]}.")
    added = Parameter("study", Parameter.KEYWORD_ONLY, default=None, annotation=Annotated[str | None, option])
    return with_parameters(run, [*signature(command, eval_str=True).parameters.values(), added])


def _has_other_source(given: Mapping[str, Any]) -> bool:
    return bool(given.get("bundle") or given.get("files"))


def _warn_of_backlog(directory: Path) -> None:
    if not directory.is_dir():
        return
    from ledgerfed.node.runtime.storage.backlog import read_backlog

    if (backlog := read_backlog(directory)) is not None:
        say(f"warning: {backlog.warning}", "yellow")


def _directory_for(name: str, directory: Path, study: str | None, given: Mapping[str, Any]) -> Path:
    has_other_source = _has_other_source(given)
    if study is not None and has_other_source:
        raise ConfigurationError("--study names a study of your node; leave it out, or the other source")
    if study is None and (name in OF_MEMBERS or has_other_source or not directory.is_dir()):
        return directory
    from ledgerfed.node.runtime.studies.choosing import named_directory, started_studies, usual_directory

    if study is not None:
        return named_directory(directory, study)
    count = len(started_studies(directory))
    lists_families = name == "models" and not any(given[key] for key in ("directory", "export", "series"))
    works_without = (name in OF_RULES and not count) or (lists_families and count != 1)
    return directory if works_without else usual_directory(directory)


def _other_studies(name: str, directory: Path) -> str:
    """Return what to add to an error that says what the root study lacks."""
    from ledgerfed.node.runtime.studies.choosing import started_studies

    others = ", ".join(folder.name for folder in started_studies(directory))
    return others and f". For one of the studies {others}, write `ledgerfed {name} --study NAME`"
