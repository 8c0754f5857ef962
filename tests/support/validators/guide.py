"""Reads the commands with which the manual founds a consortium on validators."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

GUIDE = Path(__file__).parents[3] / "docs" / "operate" / "chains.md"
SECTION = "Found it"
ADDRESS, INVITATION, LINES = "192.0.2.7", "INVITATION", "$(cat lines)"
"""What stands in the guide for a member's own address, its invitation, and all members' lines."""


def founding_commands(text: str) -> list[str]:
    """Return the lines of the `sh` blocks in the section on founding, in their order."""
    section = re.search(rf"(?ms)^### {SECTION}\n(.*?)(?=^###? |\Z)", text)
    assert section, f"the guide has no section {SECTION!r}"
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", section[1])
    return [line for block in blocks for line in block.splitlines() if line.strip()]


def arguments(command: str, values: Mapping[str, str] | None = None) -> Sequence[str]:
    """Return the arguments of a `ledgerfed` command, with the `values` in the place of their keys."""
    for placeholder, value in (values or {}).items():
        assert placeholder in command, f"the guide's `{command}` has no {placeholder}"
        command = command.replace(placeholder, value)
    program, *words = shlex.split(command, comments=True)
    assert program == "ledgerfed", f"the guide's `{command}` is no command of ledgerfed"
    return words
