"""`ledgerfed study release`: a custodian reads why results wait, and releases them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.exports import note_export
from ledgerfed.cli.output import emit
from ledgerfed.display.shell import shell_words
from ledgerfed.display.text import visible
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    from pathlib import Path

    from ledgerfed.tasks.statistics.outputs import Output


def study_release(
    name: Annotated[str | None, typer.Argument(help="The study's name; default: all studies.")] = None,
    result: Annotated[str | None, typer.Argument(help="One analysis of its plan.")] = None,
    digest: Annotated[
        str | None,
        typer.Option(help="Release that result; without this option, the command prints its digest."),
    ] = None,
    refuse: Annotated[bool, typer.Option("--refuse", help="With --digest: keep it held instead.")] = False,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Check the results that wait for a custodian.

    Keys, reports and `results --release` get some statistics only after a release: those with nearly the rows
    of another result, and those of a plan that redacts less than usual. This command shows each with its
    reasons, and the command that releases it. The site's record says who did.

    Example: ledgerfed study release  # All that wait, and why

    Example: ledgerfed study release aspirin odds  # One of them
    """
    from ledgerfed.node.runtime.storage.directory import require_founded
    from ledgerfed.store.site_record import EXPORT
    from ledgerfed.tasks.statistics.outputs import decide_output, output_named, site_outputs

    require_founded(directory)
    if refuse and digest is None:
        raise InvalidValueError("--refuse needs --digest; without both, the command prints the digests")
    if name is None or result is None:
        if digest is not None:
            raise InvalidValueError(
                f"--digest {digest!r:.80} is of one result; name the study and the result"
            )
        outputs = site_outputs(directory, name)
    elif digest is None:
        outputs = [output_named(directory, name, result)]
    else:
        outputs = [decide_output(directory, name, result, digest, releases=not refuse)]
    if outputs and digest is None:  # the reasons have exact counts
        what = "exact counts of output checking, to the terminal"
        note_export(directory, EXPORT, name or "", what, is_exact=True)
    lines = []
    for output in outputs:
        state = f"is {output.state} by {output.decision.person}" if output.decision else "waits for a release"
        if output.state == "refused":
            state += ", so it was not released"
        lines.append(f"{output.result.name!r} of {output.study} {state}.")
        if digest is None and (result is not None or output.decision is None):
            lines += _review(output, directory)
    document = {"outputs": [output.document() for output in outputs]}
    emit(document, as_json=as_json, lines=[*map(visible, lines)] or ["No result waits for a release."])


def _review(output: Output, directory: Path) -> Iterator[str]:
    yield from (f"  {reason}" for reason in output.reasons)
    yield "Researchers and readers would get:"
    yield from (f"  {line}" for line in output.preview.lines())
    yield "They may have read the others already. To release this one, or with --refuse to keep it held:"
    names = [output.study, output.result.name]
    flags = ["--dir", str(directory), "--digest", output.digest]
    words = [*flags, "--", *names] if output.result.name.startswith("-") else [*names, *flags]
    yield f"  ledgerfed study release {shell_words(*words)}"
