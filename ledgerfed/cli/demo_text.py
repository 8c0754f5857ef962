"""What both federations of `ledgerfed demo` say of their refusals and their audit."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport


def refusals(report: AuditReport, names: Sequence[str]) -> Iterator[str]:
    """Say who was refused, in which rounds and why, in a sentence for each reason."""
    from ledgerfed.protocol.manifest import Reason

    rounds: dict[tuple[int, Reason], list[str]] = {}
    for entry in report.rounds:
        for index, reason in entry.rejected:
            rounds.setdefault((index, Reason(reason)), []).append(str(entry.number))
    for (index, reason), numbers in sorted(rounds.items()):
        yield f"{names[index]} was refused in round {', '.join(numbers)}: it {reason.words}"


def proof(report: AuditReport) -> str:
    """Return the line that says whether the rounds were verified."""
    found = (
        "replayed offline, with the same models bit for bit" if report.passed else "NOT VERIFIED, see above"
    )
    return f"{len(report.rounds)} rounds on a real chain, {found}"


def program() -> str:
    """Return how the user calls this program."""
    return "ledgerfed" if shutil.which("ledgerfed") else sys.argv[0]
