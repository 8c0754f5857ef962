"""`ledgerfed study validate` and `ledgerfed validate`: a risk model in its consortium, or on one table."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Unpack

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import with_flags
from ledgerfed.cli.output import emit, say
from ledgerfed.cli.studies.study import Ethics, Yes, confirm, tell_signed
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.sdk.validation_keywords import LocalValidationKeywords, ValidationKeywords


@with_flags("study table by against thresholds subset columns model name purpose write dry_run yes")
def study_validate(
    study: Annotated[str, typer.Argument(help="The risk study, as `ledgerfed study list` has it.")],
    table: Annotated[
        str, typer.Argument(help="Your outcomes; default: those of that study.", show_default=False)
    ] = "",
    write: Annotated[
        Path | None, typer.Option(help="Write the settings into this file, and sign nothing.", dir_okay=False)
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Check your files, and sign nothing.")] = False,
    yes: Yes = False,
    ethics: Ethics = "",
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    **given: Unpack[ValidationKeywords],
) -> None:
    """Propose the validation of a risk study's model.

    Each site computes the certified model's risks on its own patients, also one that did not train. The
    proposal shows the model to the whole consortium, so the command says what it discloses, and asks.

    Example: ledgerfed study validate stroke

    Example: ledgerfed study validate stroke later.csv --by sex=F,M --against nihss=0..42
    """
    from ledgerfed.node.runtime.progress import NodeEvent
    from ledgerfed.node.runtime.storage.inputs import node_inputs
    from ledgerfed.sdk.consortium import Consortium
    from ledgerfed.sdk.validation_proposal import validation_proposal

    if write is not None:
        require_spared(node_inputs(directory), [write])
    events: list[NodeEvent] = []
    site = Consortium(directory, on_event=events.append)
    with validation_proposal(site.directory, study, table, None, given) as proposal:
        name, keywords = proposal.name, proposal.keywords
        review = site.review(name, proposal.table, purpose=proposal.purpose, **keywords)
        if review.problem is not None:
            raise ConfigurationError(review.problem)
        notes = [event.detail for event in events if event.name == "table"]
        document = {"name": name, "brief": dict(review.brief), "notes": notes}
        lines = [*(f"{question}: {answer}" for question, answer in review.brief.items()), *notes]
        if write is not None:
            site.draft(name, proposal.table, write=write, **keywords)
            lines.append(
                f"edit {write}, and run "
                f"`ledgerfed study propose {name} --file {shell_words(write)} --purpose TEXT`"
            )
        if dry_run or write is not None:
            emit(document, as_json=as_json, lines=[*lines, "nothing is signed"])
            return
        if not yes:
            for line in lines:
                say(line)
            confirm(f"Propose {name!r}?")
        name = site.propose(
            name, proposal.table, purpose=proposal.purpose, ethics=ethics, checked=review.checked, **keywords
        ).name
    said = (
        f"you have proposed {name!r}. A member of {study!r} brings the same files with `ledgerfed study "
        f"approve {name}`; any other adds its table"
    )
    tell_signed(directory, name, said, as_json, document, lines if yes else ())


@with_flags("model table by against thresholds subset columns")
def validate(
    model: Annotated[Path, typer.Argument(help="The file of `ledgerfed models --export`.")],
    table: Annotated[str, typer.Argument(help="Your outcomes, as a risk study takes them.")],
    folder: Annotated[
        Path | None, typer.Option("--csv", help="Write the tables into this folder.", file_okay=False)
    ] = None,
    release: Annotated[
        bool, typer.Option("--release", help="Redact small counts, and round others.")
    ] = False,
    as_json: options.AsJson = False,
    details: options.Details = False,
    **given: Unpack[LocalValidationKeywords],
) -> None:
    """Validate an exported risk model on a table.

    It gives the AUROC, calibration and net benefit, needs no node, and sends nothing. To validate across
    sites, use `ledgerfed study validate`.

    Example: ledgerfed validate model.json patients.csv --by sex --against nihss

    Example: ledgerfed validate model.json outcomes.csv --modality labs=labs.csv --csv tables
    """
    from ledgerfed.cli.results import write_tables
    from ledgerfed.results.statistics.disclosure.release import release_analysis
    from ledgerfed.results.statistics.tables import table_of
    from ledgerfed.sdk.local_validation import local_validation

    shown = local_validation(model, table, given)
    result = table_of(release_analysis(shown) if release else shown)
    document, lines = result.document(), result.lines(has_all_notes=details or release)
    if folder is not None:
        inputs = [model, *map(Path, (table, *(given["modalities"] or {}).values()))]
        document["files"], said = write_tables({result.name: result}, folder, inputs, release=release)
        lines = [*lines, "", *said]
    emit(document, as_json=as_json, lines=lines)
