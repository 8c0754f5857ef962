"""`ledgerfed study cross-site`: a member's part in a cross-site evaluation, and its result."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Annotated, Unpack, cast

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import flag, value_of, with_flags
from ledgerfed.cli.output import emit, say
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.cli.studies.study import Ethics, Name, Yes, confirm
from ledgerfed.errors import ConfigurationError
from ledgerfed.sdk.keywords import ApproveKeywords, ClientKeywords, TableKeywords
from ledgerfed.sdk.signature import declared


class CrossSiteKeywords(TableKeywords, ClientKeywords, total=False):
    """Those keywords of `study approve` that name a client and its data."""


class _DeclinedError(ConfigurationError):
    """The operator has not agreed to what would leave the site."""


@with_flags("name folder again yes data modality ethics directory as_json")
def study_cross_site(
    name: Name,
    folder: Annotated[Path, typer.Argument(help="The folder whose files the members exchange.")],
    again: Annotated[bool, typer.Option("--again", help="Train and score anew, after a correction.")] = False,
    yes: Yes = False,
    data: Annotated[str, typer.Option(help="Your table, for the Transformer.", show_default=False)] = "",
    modality: Annotated[list[str] | None, flag(ApproveKeywords, "modalities")] = None,
    ethics: Ethics = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    **given: Unpack[CrossSiteKeywords],
) -> None:
    """Look for reversed labels before a network trains.

    Each site trains a model alone, and the others evaluate it. Such a model discloses more than an update, so
    the command says what would leave this site, and asks. The result only warns.

    The proposer runs it first, and the others before `ledgerfed study approve`, with the same options for
    their clients. Repeat it when the others' files have arrived.

    After the rounds it first asks, apart from that, to share how well the last model works at this site.

    Example: ledgerfed study cross-site net exchange --client client.py:make
    """
    from ledgerfed.membership.studies.book import StudyBook
    from ledgerfed.node.runtime.storage.directory import require_founded
    from ledgerfed.sdk.studies import contribution_of
    from ledgerfed.store.site_record import acting
    from ledgerfed.tasks.network.cross_site.member import CrossSiteMember

    def consent(disclosure: list[str]) -> None:
        for line in disclosure:
            say(line)
        try:
            if not yes:
                confirm("Share that?")
        except ConfigurationError as refusal:
            raise _DeclinedError(str(refusal)) from None

    book = StudyBook(directory)
    require_founded(book.home)
    record = book.named(name)
    member = CrossSiteMember(record, folder)
    defaults = {keyword: option.default for keyword, (_, option) in declared(ApproveKeywords).items()}
    keywords = {**defaults, **given, "modalities": value_of(ApproveKeywords, "modalities", modality)}
    brought = contribution_of(directory, name, data, cast("ApproveKeywords", keywords))
    site = brought.site(record.folder, TerminalReporter(as_json=False))
    with acting(ethics=ethics):
        member.score_last_model(site, consent, again=again)
        last_model = member.last_model_check()
        # A site may want that check without sharing a model of its own.
        with suppress(_DeclinedError) if last_model else nullcontext():
            member.contribute(site, consent, again=again)
    state = member.state()
    has_models = last_model is None or member.has_models()
    lines = state.result.lines() if has_models else []
    if has_models and state.awaited:
        lines.append(
            f"not complete: it waits for {', '.join(state.awaited)} to run this command with the files now "
            f"in {folder}; then repeat it here"
        )
    document = {**state.result.document(), "awaited": [*state.awaited]}
    if last_model is not None:
        lines += last_model.lines()
        document["last_model"] = last_model.document()
    emit(document, as_json=as_json, lines=lines)
