"""`ledgerfed withdraw`: takes a patient or machine out of a member's training and predictions.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.tasks.withdrawal import WAIT_SECONDS, Withdrawal, require_withdrawals


def withdraw(
    ids: Annotated[
        list[str] | None,
        typer.Argument(metavar="[ID]...", help="Patients or machines; default: list the withdrawals."),
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    wait: Annotated[
        float, typer.Option(min=0, help="Seconds to wait for the first model without them, if the node runs.")
    ] = WAIT_SECONDS,
    as_json: options.AsJson = False,
) -> None:
    """Withdraw a patient or machine for good.

    It is kept out of the training and predictions of a risk federation, and its cached encodings are
    erased. Your files are not changed. The answer names the first model without it, and what remains in the
    history; the same command gives its state later.

    Example: ledgerfed withdraw P023
    """
    from ledgerfed.tasks.any_risk import open_any_risk

    require_withdrawals(directory)
    member = open_any_risk(directory, TerminalReporter(as_json=as_json))
    found = member.withdraw(*ids, wait=wait) if ids else member.withdrawals()
    lines = [line for one in found for line in _lines(one)] or ["nobody has been withdrawn"]
    emit({"withdrawals": [*map(asdict, found)]}, as_json=as_json, lines=lines)


def _lines(one: Withdrawal) -> Iterator[str]:
    name = f"withdrawal {one.reference}" if one.id is None else f"{one.id} (withdrawal {one.reference})"
    yield f"{name}, since {one.withdrawn_at}: {one.state}"
    yield f"  {one.summary}"
    yield from (f"  remains: {line}" for line in one.remains)
    yield from (f"  {line}" for line in one.notes)
