"""What the federations of `ledgerfed demo` say of rejections, privacy and audit, and the next steps."""

from __future__ import annotations

import shlex
import shutil
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport

OPEN_UPDATES: Final = {
    "each update": "every member and auditor: updates are open, and reveal statistics of the rows",
    "the global model": "every member and auditor",
}
SECURE_AGGREGATION: Final = {
    "each clinic's sums": "that clinic alone, unless two clinics collude and combine their secret shares",
    "the exact totals": "every member and auditor; there is no differential privacy",
}


def refusals(report: AuditReport, names: Sequence[str]) -> Iterator[str]:
    """Say who was rejected, in which rounds and why, in a sentence for each reason."""
    from ledgerfed.protocol.manifest import Reason

    rounds: dict[tuple[int, Reason], list[str]] = {}
    for entry in report.rounds:
        for index, reason in entry.rejected:
            rounds.setdefault((index, Reason(reason)), []).append(str(entry.number))
    for (index, reason), numbers in sorted(rounds.items()):
        when = f"round{'s' * (len(numbers) > 1)} {', '.join(numbers)}"
        yield f"{names[index]} was rejected in {when}: it {reason.words}"


def readers(rows: str, shared: Mapping[str, str]) -> Iterator[str]:
    """Yield who could read a member's `rows`, and each thing that is `shared`, if members ran apart."""
    who = {f"a member's {rows}": "that member alone", **shared}
    yield "who could read what:"
    for what, reader in who.items():
        yield f"  {what:21}{reader}"


def proof(report: AuditReport, bundle: str | Path | None = None) -> str:
    """Return the line that says whether the rounds were verified, and from which `bundle`."""
    found = "replayed offline, bit for bit" if report.passed else "NOT VERIFIED, see above"
    source = "" if bundle is None else f" ({bundle})"
    return f"audit: {len(report.rounds)} rounds on the devnet, {found}{source}"


def next_steps(workspaces: Mapping[str, Path]) -> Iterator[str]:
    """Yield three commands to go on with; `workspaces` are those of the tasks shown, in their order."""
    (task, first), *others = ((task, shlex.quote(str(path))) for task, path in workspaces.items())
    yield ""
    if others:
        yield f"the other federations, for --dir: {', '.join(path for _, path in others)}"
    yield "next steps:"
    yield f"  1. open the dashboard     {program()} serve --dir {first} --open"
    yield f"  2. write an audit report  {program()} audit report --dir {first} -o report.pdf"
    own = {
        "forecast": f"{program()} simulate your-table.csv",
        "risk": f"{program()} simulate outcomes.csv --task risk --modality labs=labs.csv",
        "statistics": 'in Python: ledgerfed.simulate_statistics(df, member_col="site")',
    }
    yield f"  3. try your own data      {own[task]}"


def program() -> str:
    """Return how the user calls this program."""
    return "ledgerfed" if shutil.which("ledgerfed") else sys.argv[0]
