"""What the federations of `ledgerfed demo` say of rejections, privacy and audit, and the next steps."""

from __future__ import annotations

import re
import shlex
import shutil
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport

STEPS: Final = ("commit", "open", "score", "reveal", "certify")
"""What every node does in a round."""
OPEN_UPDATES: Final = (
    "Members keep their rows. Updates are open to members and auditors, and reveal statistics of the rows."
)
SECURE_AGGREGATION: Final = (
    "A clinic's sums are hidden unless two others collude. Totals are exact, without differential privacy."
)


def short(digest: bytes) -> str:
    """Return the beginning of a hash as pages show it."""
    return f"0x{digest[:4].hex()}…"


def with_short_hashes(line: str) -> str:
    """Return a line with each hash `short`."""
    return re.sub(r"0x([0-9a-f]{64})", lambda found: short(bytes.fromhex(found[1])), line)


def refusals(report: AuditReport, names: Sequence[str]) -> Iterator[str]:
    """Say who was rejected, in which rounds and why, in a sentence for each reason."""
    from ledgerfed.audit.conduct import is_refusal
    from ledgerfed.protocol.manifest import Reason

    rounds: dict[tuple[int, Reason], list[str]] = {}
    for entry in report.rounds:
        for index, reason in entry.rejected:
            rounds.setdefault((index, Reason(reason)), []).append(str(entry.number))
    for (index, reason), numbers in sorted(rounds.items()):
        when = f"round{'s' * (len(numbers) > 1)} {', '.join(numbers)}"
        fate = "rejected" if is_refusal(reason) else "left out"
        yield f"{names[index]} was {fate} in {when}: it {reason.words}"


def proof(report: AuditReport, bundle: str | Path | None = None) -> str:
    """Return the line that says whether the rounds were verified, and from which `bundle`."""
    source = "" if bundle is None else f" ({bundle})"
    if not report.passed:
        return f"NOT VERIFIED, see above{source}"
    count = len(report.rounds)
    return f"VERIFIED: {count} round{'s' * (count != 1)} replayed offline, bit for bit{source}"


def next_steps(workspaces: Mapping[str, Path], *, is_served: bool) -> Iterator[str]:
    """Yield the commands to go on with; `workspaces` are those of the tasks shown, in their order."""
    places = {task: f"--dir {shlex.quote(str(path))}" for task, path in workspaces.items()}
    task, first = next(iter(places.items()))
    uses = {
        "forecast": ("forecast as a member", "forecast"),
        "risk": ("rank a clinic's patients", "predict"),
        "statistics": ("see the study's tables", "results"),
    }
    steps = {
        **({} if is_served else {"open the dashboard": f"serve {first} --open"}),
        "write an audit report": f"audit report {first} -o report.pdf",
        **{uses[name][0]: f"{uses[name][1]} {place}" for name, place in places.items()},
    }
    own = {
        "forecast": f"{program()} simulate your-table.csv",
        "risk": f"{program()} simulate outcomes.csv --task risk --modality labs=labs.csv",
        "statistics": 'in Python: ledgerfed.simulate_statistics(df, member_col="site")',
    }
    yield "== Next steps =="
    yield from (f"{what:26}{program()} {command}" for what, command in steps.items())
    yield f"{'try your own data':26}{own[task]}"


def program() -> str:
    """Return how the user calls this program."""
    return "ledgerfed" if shutil.which("ledgerfed") else sys.argv[0]
