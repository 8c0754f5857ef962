"""`ledgerfed site record`: whether the site's record is intact."""

from __future__ import annotations

from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import VerificationError


def site_record(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    head: Annotated[
        str | None, typer.Option(help="A head from an earlier check, which the record must still have.")
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Check the site's record for tampering.

    It names the lines that were changed, removed, reordered or cut off, and then exits with 3. Whoever can
    write to the directory can compute all hashes anew: only a head that you keep elsewhere shows that.

    Example: ledgerfed site record --dir ledgerfed-node
    """
    from ledgerfed.store.site_record import check_record

    integrity = check_record(directory, head)
    advice = "Keep the head on another machine: only a check with --head shows a record that was hashed anew."
    if integrity.breaks:
        advice = "Leave record.jsonl as it is, and compare it with the one in a backup."
    lines = [integrity.verdict, *map(str, integrity.breaks), f"head: {integrity.head}", advice]
    emit(integrity.document(), as_json=as_json, lines=lines)
    if integrity.breaks:
        raise typer.Exit(VerificationError.exit_code)
