"""What the federations of `ledgerfed demo` say of rejections, privacy and audit, and the next steps.

The forecasts, the risk model and the statistics share these sentences, so that they say a thing alike. An
`AuditReport` is the result of replaying a federation's audit bundle, the archive of its history.

Every command loads this module, so it imports the audit only where a function needs it.
"""

from __future__ import annotations

import re
import shutil
import sys
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.display.shell import shell_words

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport

STEPS: Final = ("commit", "open", "score", "reveal", "certify")
"""What every node does in a round: it commits to its update and opens it, commits to its scores and reveals
them, and signs the outcome. The progress bar counts these steps."""
OPEN_UPDATES: Final = (
    "Members keep their rows. Updates are hidden by default, but open here, so that the committee can check "
    "each one and name a cheat. Open updates reveal statistics of the rows to members and auditors."
)
SECURE_AGGREGATION: Final = (
    "A clinic's sums are hidden unless two others collude. Totals are exact, without differential privacy."
)
WIDTH: Final = 110
"""Sentences whose length depends on the results are wrapped at so many characters."""


def wrap(sentence: str, indent: str = "") -> list[str]:
    """Return the lines of a sentence; the later ones are indented further."""
    glued = sentence.replace(" %", "\N{NO-BREAK SPACE}%")  # a number stays with its unit
    lines = textwrap.wrap(
        glued, WIDTH, initial_indent=indent, subsequent_indent=f"{indent}  ", break_on_hyphens=False
    )
    return [line.replace("\N{NO-BREAK SPACE}", " ") for line in lines]


def shorten_hash(digest: bytes) -> str:
    """Return the first four bytes of a hash, as the dashboard shows it."""
    return f"0x{digest[:4].hex()}…"


def shorten_hashes(line: str) -> str:
    """Return a line in which each hash of 32 bytes is shortened."""
    return re.sub(r"0x([0-9a-f]{64})", lambda match: shorten_hash(bytes.fromhex(match[1])), line)


def refusals(report: AuditReport, names: Sequence[str]) -> Iterator[str]:
    """Yield who was rejected or left out, in which rounds and why: a sentence for each member and reason.

    `names` are the members', by index.
    """
    from ledgerfed.audit.claims import in_rounds
    from ledgerfed.protocol.manifest import Reason
    from ledgerfed.results.conduct import is_refusal

    rounds_of: dict[tuple[int, Reason], list[int]] = {}
    for summary in report.rounds:
        for index, reason in summary.rejected:
            rounds_of.setdefault((index, Reason(reason)), []).append(summary.number)
    for (index, reason), numbers in sorted(rounds_of.items(), key=lambda item: (item[0][0], item[1])):
        # An update that never came is not rejected.
        outcome = "rejected" if is_refusal(reason) else "left out"
        yield f"{names[index]} was {outcome} in {in_rounds(numbers)}: it {reason.words}"


def proof(report: AuditReport, bundle: str | Path | None = None) -> str:
    """Return the line that says whether the rounds were verified, and from which `bundle`."""
    source = "" if bundle is None else f" ({bundle})"
    if not report.passed:
        return f"NOT VERIFIED, see above{source}"
    count = len(report.rounds)
    noun = "round" if count == 1 else "rounds"
    return f"VERIFIED: {count} {noun} replayed offline, bit for bit{source}"


def next_steps(workspaces: Mapping[str, Path], *, is_served: bool) -> Iterator[str]:
    """Yield the commands to go on with, each behind its purpose.

    Args:
        workspaces: the folder of each federation that ran, by its task, in their order.
        is_served: the demo goes on to serve the dashboard itself.
    """
    ledgerfed = program()
    dir_options = {task: f"--dir {shell_words(path)}" for task, path in workspaces.items()}
    first_task, first_dir = next(iter(dir_options.items()))
    member_commands = {
        "forecast": ("forecast as a member", "forecast"),
        "risk": ("rank a clinic's patients", "predict"),
        "statistics": ("see the study's tables", "results"),
    }
    with_own_data = {
        "forecast": f"{ledgerfed} simulate your-table.csv",
        "risk": f"{ledgerfed} simulate outcomes.csv --task risk --modality labs=labs.csv",
        "statistics": 'in Python: ledgerfed.simulate_statistics(df, member_col="site")',
    }

    commands = {}
    if not is_served:
        commands["open the dashboard"] = f"{ledgerfed} serve {first_dir} --open"
    commands["write an audit report"] = f"{ledgerfed} audit report {first_dir} -o report.pdf"
    for task, dir_option in dir_options.items():
        purpose, command = member_commands[task]
        commands[purpose] = f"{ledgerfed} {command} {dir_option}"
    commands["try your own data"] = with_own_data[first_task]

    yield "== Next steps =="
    for purpose, command in commands.items():
        yield f"{purpose:26}{command}"


def program() -> str:
    """Return how the user calls this program: by its name if that is on the PATH, else as it was started."""
    if shutil.which("ledgerfed"):
        return "ledgerfed"
    if Path(sys.argv[0]).name == "__main__.py":
        return shell_words(sys.orig_argv[0], "-m", "ledgerfed")
    return shell_words(sys.argv[0])
