"""`ledgerfed study`: propose a consortium's studies, read them, and answer them."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Annotated, Any, Unpack

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import FoundingCommand, flag, value_of, with_flags
from ledgerfed.cli.output import emit, say
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.cli.simulations.table_flags import Ignored
from ledgerfed.cli.studies.text import NOT_TOLD, list_lines
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError, without_secrets
from ledgerfed.sdk.keywords import ApproveKeywords, ColumnKeywords, InitKeywords, OfPropose, all_of

study_app = typer.Typer(no_args_is_help=True, help="Propose a consortium's studies, and answer proposals.")
Name = Annotated[str, typer.Argument(help="The study's name, as `ledgerfed study list` has it.")]
Ethics = Annotated[str, typer.Option(help="An ethics reference, for the site's record.", show_default=False)]
Table = Annotated[
    str, typer.Argument(help="Your table: CSV, Excel, Parquet or a database URL.", show_default=False)
]
Data = Annotated[str, typer.Option(help="Your table, if it is not given as TABLE.", show_default=False)]
Reason = Annotated[str, typer.Option(help="Why; all members can read it.", show_default=False)]
Yes = Annotated[bool, typer.Option("--yes", help="Do not ask.")]


@study_app.command("propose", cls=FoundingCommand)
@with_flags(
    "name table purpose task privacy predecessor write file dry_run invite least days details directory "
    "as_json",
    ColumnKeywords,
    options.FIRST_OF_READING,
)
def study_propose(
    name: Annotated[str, typer.Argument(help="The new study's name: small letters, digits and -.")],
    table: Table = "",
    purpose: Annotated[str, typer.Option(help="What the study is to find out.", show_default=False)] = "",
    write: Annotated[
        Path | None, typer.Option(help="Write the settings into this file, and sign nothing.", dir_okay=False)
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Show the settings, and sign nothing.")] = False,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    details: Annotated[bool, typer.Option("--details", help="Print all settings and notes.")] = False,
    ethics: Ethics = "",
    **given: OfPropose,
) -> None:
    """Propose a study, and approve it with your files.

    The options for the task are those of `ledgerfed init`. All members see the settings. With --from, your
    files are by default those of that study; --predictors, --modality and a plan add to what it has.

    Example: ledgerfed study propose sepsis outcomes.csv --task risk --purpose "Find early signs of sepsis"

    Example: ledgerfed study propose table1 patients.csv --task statistics --write table1.toml

    Example: ledgerfed study propose table1 --file table1.toml --purpose "Describe the cohort"

    Example: ledgerfed study propose sepsis-2 --from sepsis --predictors lactate --purpose "Add lactate"
    """
    from ledgerfed.sdk.studies import draft, propose
    from ledgerfed.sdk.succession import superseded, way_in
    from ledgerfed.store.site_record import acting

    tell = TerminalReporter(as_json=False)
    if write is None and not dry_run:
        with acting(ethics=ethics):
            made = propose(directory, name, table, purpose, given, tell)
        lines = made.lines() if details else [*made.in_short, _the_rest(made.name)]
        lines = [*lines, *way_in(made.name, made.predecessor), *superseded(directory, made.name)]
        tell_signed(directory, made.name, f"you have proposed {made.name!r}", as_json, made.document(), lines)
        return
    made = draft(directory, name, table, given, write, tell)
    before = "" if made.predecessor is None else f" --from {made.predecessor}"
    status = "nothing is signed"
    if write:
        command = f"ledgerfed study propose {name} --file {shell_words(write)}{before} --purpose TEXT"
        status += f"; edit {write}, and run `{command}`"
    emit(made.document(), as_json=as_json, lines=[*made.lines(), status])


@study_app.command("list")
def study_list(
    directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False
) -> None:
    """List the studies, and what waits for this site.

    Example: ledgerfed study list
    """
    from ledgerfed.node.runtime.studies.overview import node_runs, study_overview

    studies, runs = study_overview(directory), node_runs(directory)
    behind = [] if runs else ["your node does not run, so this list may be behind; `ledgerfed up` starts it"]
    document = {"studies": [one.document() for one in studies], "node_runs": runs}
    emit(document, as_json=as_json, lines=[*list_lines(studies), *behind])


@study_app.command("show")
def study_show(
    name: Name,
    data: Annotated[
        str,
        typer.Option(
            help="Your table, to check it and find its patients in other studies.", show_default=False
        ),
    ] = "",
    modality: Annotated[list[str] | None, flag(InitKeywords, "modalities")] = None,
    series: options.SeriesColumn = None,
    query: Annotated[str | None, flag(ColumnKeywords, "query")] = None,
    sheet: options.Sheet = None,
    task: Annotated[str | None, flag(ApproveKeywords, "task")] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    time_format: options.TimeFormat = None,
    where: options.Where = None,
    ignore: Ignored = None,
) -> None:
    """Show a study, and what would leave this site.

    Example: ledgerfed study show sepsis --data outcomes.csv
    """
    from ledgerfed.membership.retired_rules import RETIRED
    from ledgerfed.node.runtime.studies.overview import Part
    from ledgerfed.node.runtime.studies.proposals.answering import Contribution
    from ledgerfed.sdk.study_view import study_view
    from ledgerfed.sdk.succession import approval_in_words
    from ledgerfed.sdk.values import source_of

    reading = {"sheet": sheet, "time_format": time_format, "where": all_of(where or ()), "ignore": ignore}
    source = source_of(data, {"series": series, "query": query, **reading})
    places = value_of(InitKeywords, "modalities", modality) or {}
    brought = Contribution(source=source, modalities=places, task=task) if data else None
    view = study_view(directory, name, TerminalReporter(as_json=False), brought=brought, task=task)
    answer = f"To answer: {approval_in_words(directory, name)}, or `ledgerfed study decline {name}`"
    lines = [*view.lines()]
    if view.summary.part is Part.ASKED and RETIRED not in view.summary.detail:
        lines.append(answer)
    emit(view.document(), as_json=as_json, lines=lines)


@study_app.command("approve")
@with_flags(
    "name table data modalities least expose yes directory as_json", ColumnKeywords, options.FIRST_OF_READING
)
def study_approve(
    name: Name,
    table: Table = "",
    data: Data = "",
    yes: Yes = False,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    ethics: Ethics = "",
    **given: Unpack[ApproveKeywords],
) -> None:
    """Take part in a study, or correct your files.

    It prints what would leave this site, and asks. The options for your files are those of `ledgerfed join`.
    Repeat it, also after the start, to name another place of a file, or to go on with fewer members; what you
    do not name stays.

    To admit a new member to the consortium, use `ledgerfed approve`.

    Example: ledgerfed study approve sepsis outcomes.csv --modality labs=labs.csv

    Example: ledgerfed study approve sepsis --modality labs=/new/place/labs.csv

    Example: ledgerfed study approve sepsis --least 3
    """
    from ledgerfed.node.runtime.studies.proposals.answering import approve_study, require_approvable
    from ledgerfed.sdk.own_files import validated_model
    from ledgerfed.sdk.studies import contribution_of
    from ledgerfed.sdk.study_view import study_view
    from ledgerfed.sdk.succession import superseded
    from ledgerfed.store.site_record import acting

    if table and data:
        raise ConfigurationError("name your table once: after the study's name, or with --data")
    tell, is_member = TerminalReporter(as_json=False), require_approvable(directory, name)
    brought = contribution_of(directory, name, table or data, given)
    if not (table or data or is_member or brought.keeps_rows) and brought.source.place:
        say(f"your table is {without_secrets(brought.source.place)}, as you have named it before")
    if not yes:
        # A lacking predictor does not stop a validation, so the member hears of it before it signs.
        has_model = validated_model(directory, name) is not None
        view = study_view(directory, name, tell, brought=brought, task=brought.task, checks_table=has_model)
        for line in (*view.brief_lines(), *(view.table.lines() if view.table else ()), _the_rest(name)):
            say(line)
        confirm(f"Use these files in {name!r}?" if is_member else f"Approve {name!r}?")
    with acting(ethics=ethics):
        approve_study(directory, name, brought, tell)
    view = study_view(directory, name, tell, task=brought.task)
    said = (
        f"your node uses these files for {name!r} from now on" if is_member else f"you have approved {name!r}"
    )
    if brought.least is not None:
        said += f", for {brought.least} members or more"
    own = view.summary.own
    said += f", with {len(own.rules)} rules from your cases" if own and own.rules and not is_member else ""
    if brought.expose:
        said += f", and you accept exposing {', '.join(brought.expose)}"
    unread = (*view.brief_lines(), _the_rest(name)) if yes else ()
    tell_signed(
        directory,
        name,
        said,
        as_json,
        {key: value for key, value in view.document().items() if key in ("site", "brief")},
        [*unread, *superseded(directory, name)],
        is_signed=not is_member or bool(brought.least),
    )


@study_app.command("decline")
def study_decline(
    name: Name,
    reason: Reason = "",
    expose: Annotated[
        str | None,
        typer.Option(
            metavar="MEMBER",
            help="Your own name, to allow that the difference from an earlier study shows your figures.",
        ),
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Take no part in a study.

    Until it starts, you can still approve it. Declining your own proposal withdraws it. After the start, use
    `ledgerfed study leave`.

    Example: ledgerfed study decline sepsis --reason "Our consent form does not cover it"
    """
    _keep_out(directory, name, reason, as_json, expose)


@study_app.command("leave")
def study_leave(
    name: Name,
    reason: Reason = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Leave a study for good.

    Your node sends nothing more. What it has sent stays in the study's results.

    Before the start, use `ledgerfed study decline`. `ledgerfed study close` ends the study for all.

    Example: ledgerfed study leave sepsis --reason "Our ethics approval has ended"
    """
    _keep_out(directory, name, reason, as_json)


@study_app.command("start")
def study_start(
    name: Name, directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False
) -> None:
    """Start a study with those who have approved it.

    A study starts by itself once all have answered, or its days are over. Any member that has approved it can
    start it sooner, or while the proposer's node is away. Nobody can enter it later.

    Example: ledgerfed study start sepsis
    """
    from ledgerfed.node.runtime.studies.proposals.answering import hurry_study

    hurry_study(directory, name)
    tell_signed(directory, name, f"{name!r} waits for no further answer", as_json)


@study_app.command("invite")
def study_invite(
    name: Name,
    members: Annotated[list[str], typer.Argument(help="Members of the consortium, by name.")],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Invite further members to a study that has not started.

    They will read its sums, so they take part only if every approver has run this command. To invite a new
    member to the consortium, use `ledgerfed invite`.

    Example: ledgerfed study invite sepsis centre
    """
    from ledgerfed.node.runtime.studies.proposals.answering import invite_to_study

    invite_to_study(directory, name, members)
    tell_signed(directory, name, f"your approval of {name!r} also holds with {', '.join(members)}", as_json)


@study_app.command("close")
def study_close(
    name: Name,
    reason: Reason = "",
    output: Annotated[
        Path | None,
        typer.Option("--output", "-o", help="Copy the final bundle to this file.", dir_okay=False),
    ] = None,
    erase: Annotated[bool, typer.Option("--erase", help="Erase what this site holds of the study.")] = False,
    yes: Yes = False,
    rpc: options.ChainFound = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """End a study with a final bundle, or vote for it.

    A quorum closes a study for all; a finished one closes at once for you. Before the start, its proposer
    withdraws it so. To end only your own part, use `ledgerfed study leave`.

    Example: ledgerfed study close sepsis -o sepsis.zip --erase
    """
    from ledgerfed.node.runtime.studies.ending.closing import (
        close_study,
        erasure_question,
        require_output_fit,
    )
    from ledgerfed.node.runtime.studies.overview import node_runs, summary_named

    if output is not None:  # before the member is asked
        require_output_fit(output, directory)
    summary_named(directory, name)
    if erase and not yes:
        confirm(erasure_question(directory, name))
    closing = close_study(directory, name, reason=reason, erase=erase, output=output, rpc=rpc)
    runs = node_runs(directory)
    lines = [*closing.lines()]
    if not runs and closing.state not in ("root", "no part"):
        lines.append(NOT_TOLD)
    emit(closing.document() | {"node_runs": runs}, as_json=as_json, lines=lines)


def _the_rest(name: str) -> str:
    return f"`ledgerfed study show {name}` has the settings, who can read what, and the limits"


def _keep_out(directory: Path, name: str, reason: str, as_json: bool, expose: str | None = None) -> None:
    from ledgerfed.membership.studies.record import Stage
    from ledgerfed.node.runtime.studies.overview import Part, summary_named
    from ledgerfed.node.runtime.studies.proposals.answering import answer_study
    from ledgerfed.protocol.charter import Stance

    record = answer_study(directory, name, Stance.DECLINE, reason, [*filter(None, [expose])])
    if summary_named(directory, name).part is Part.LEFT:
        said = f"you have left {name!r}; your node sends nothing more, and what it has sent stays"
    else:
        said = f"you have declined {name!r}"
        if record.stage is not Stage.WITHDRAWN:
            said += ", and nothing runs on your data"
    tell_signed(directory, name, said, as_json)


def tell_signed(
    directory: Path,
    name: str,
    said: str,
    as_json: bool,
    more: Mapping[str, Any] | None = None,
    before: Iterable[str] = (),
    *,
    is_signed: bool = True,
) -> None:
    """Print what was done, and after a signature how the study stands and whether the others hear of it."""
    from ledgerfed.node.runtime.studies.overview import node_runs, summary_named

    study, runs = summary_named(directory, name), node_runs(directory)
    lines = [*before, said]
    if is_signed:
        lines.append(f"{name}: {study.state}; {study.detail}")
        if not runs:
            lines.append(NOT_TOLD)
    emit({**(more or {}), **study.document(), "node_runs": runs}, as_json=as_json, lines=lines)


def confirm(question: str) -> None:
    """Ask at the terminal; ConfigurationError: there is none, or the answer is no."""
    if sys.stdin is None or not sys.stdin.isatty():
        raise ConfigurationError(f"{question} There is no terminal to ask at; add --yes if you agree")
    sys.stderr.write(f"{question} [y/N] ")
    sys.stderr.flush()
    if sys.stdin.readline().strip().lower() not in ("y", "yes"):
        raise ConfigurationError("nothing was signed or changed")
