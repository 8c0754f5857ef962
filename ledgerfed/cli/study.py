"""`ledgerfed study`: propose a consortium's studies, read them, and answer them.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Unpack

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import with_flags
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.commands.keywords import ApproveKeywords, ProposeKeywords

if TYPE_CHECKING:
    from ledgerfed.membership.studies.record import StudyRecord

study_app = typer.Typer(no_args_is_help=True, help="Propose a consortium's studies, and answer proposals.")
Name = Annotated[str, typer.Argument(help="The study's name, as `ledgerfed study list` has it.")]
Table = Annotated[
    str, typer.Argument(help="Your table: CSV, Excel, Parquet or a database URL.", show_default=False)
]
Reason = Annotated[str, typer.Option(help="Why; all members can read it.", show_default=False)]


def _tell(record: StudyRecord, *, as_json: bool) -> None:
    document = {"name": record.name, "stage": record.stage, "task": record.proposal.task}
    emit(document, as_json=as_json, lines=[f"{record.name}: {record.stage}"])


@study_app.command("propose")
@with_flags("name table purpose")
def study_propose(
    name: Name,
    table: Table = "",
    purpose: Annotated[str, typer.Option(help="What the study is to find out.")] = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    **given: Unpack[ProposeKeywords],
) -> None:
    """Propose a study, and approve it with your own files.

    Example: ledgerfed study propose riders north.csv --target riders --purpose "Plan the timetable"
    """
    from ledgerfed.commands.studies import propose

    _tell(propose(directory, name, table, purpose, given, TerminalReporter(as_json=False)), as_json=as_json)


@study_app.command("list")
def study_list(
    directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False
) -> None:
    """List the studies.

    Example: ledgerfed study list
    """
    from ledgerfed.membership.studies.book import StudyBook

    records = StudyBook(directory).read().values()
    rows = [{"name": one.name, "stage": one.stage, "task": one.proposal.task} for one in records]
    emit({"studies": rows}, as_json=as_json, lines=(f"{one.name}: {one.stage}" for one in records))


@study_app.command("show")
def study_show(
    name: Name, directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False
) -> None:
    """Show a study.

    Example: ledgerfed study show sepsis
    """
    from ledgerfed.membership.studies.book import StudyBook

    _tell(StudyBook(directory).named(name), as_json=as_json)


@study_app.command("approve")
@with_flags("name table data")
def study_approve(
    name: Name,
    table: Table = "",
    data: Annotated[str | None, typer.Option(help="Your table, if it is not given as TABLE.")] = None,
    yes: Annotated[bool, typer.Option("--yes", help="You have read the study; do not ask.")] = False,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    **given: Unpack[ApproveKeywords],
) -> None:
    """Take part in a study with your own files.

    Example: ledgerfed study approve sepsis outcomes.csv --yes
    """
    from ledgerfed.commands.studies import contribution_of
    from ledgerfed.errors import ConfigurationError
    from ledgerfed.runtime.studies.answering import approve_study

    if not yes:
        raise ConfigurationError(f"read `ledgerfed study show {name}`, and add --yes")
    brought = contribution_of(data or table, given)
    _tell(approve_study(directory, name, brought, TerminalReporter(as_json=False)), as_json=as_json)


def _answer(directory: Path, name: str, stance: str, reason: str, *, as_json: bool) -> None:
    from ledgerfed.protocol.charter import Stance
    from ledgerfed.runtime.studies.answering import answer_study

    _tell(answer_study(directory, name, Stance(stance), reason), as_json=as_json)


@study_app.command("decline")
def study_decline(
    name: Name,
    reason: Reason = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Take no part in a study.

    Example: ledgerfed study decline sepsis --reason "Our consent form does not cover it"
    """
    _answer(directory, name, "decline", reason, as_json=as_json)


@study_app.command("leave")
def study_leave(
    name: Name,
    reason: Reason = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Leave a study for good.

    Example: ledgerfed study leave sepsis
    """
    _answer(directory, name, "leave", reason, as_json=as_json)


@study_app.command("close")
def study_close(
    name: Name,
    reason: Reason = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Vote to end a study.

    Example: ledgerfed study close sepsis
    """
    _answer(directory, name, "close", reason, as_json=as_json)


@study_app.command("start")
def study_start(
    name: Name, directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False
) -> None:
    """Start your study with those who have approved so far.

    Example: ledgerfed study start sepsis
    """
    from ledgerfed.runtime.studies.answering import hurry_study

    _tell(hurry_study(directory, name), as_json=as_json)
