"""The command line as a user runs it: in a process of its own."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

MAIN = "from ledgerfed.cli import main; main()"
PROGRAM = (sys.executable, "-c", MAIN)


@dataclass(frozen=True)
class Ended:
    """How a command ended."""

    code: int
    out: str
    err: str

    @property
    def document(self) -> dict[str, Any]:
        """The JSON object on the last line of stdout."""
        document: dict[str, Any] = json.loads(self.out.splitlines()[-1])
        return document


def ledgerfed(*arguments: str, timeout: float = 240, **environment: str) -> Ended:
    """Run the command line in a process of its own."""
    command = [*PROGRAM, *arguments]
    surroundings = {**os.environ, **environment}
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=timeout, check=False, env=surroundings
    )
    return Ended(done.returncode, done.stdout, done.stderr)


def commands_of(page: Path) -> str:
    """Return the shell commands of a page, in order."""
    blocks = re.findall(r"^```sh\n(.*?)^```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
    return "".join(blocks)


def run_in_shell(script: str, directory: Path, seconds: float = 280) -> Ended:
    """Run commands in a directory as a person does who has `ledgerfed` on the path.

    What still runs at the end is stopped.
    """
    programs = directory / "bin"
    programs.mkdir(exist_ok=True)
    program = programs / "ledgerfed"
    program.write_text(f"#!/bin/sh\nexec {sys.executable} -c '{MAIN}' \"$@\"\n")
    program.chmod(0o755)
    done = subprocess.run(
        ["bash", "-euc", f"trap 'kill $(jobs -p) 2> /dev/null || true' EXIT\n{script}"],
        cwd=directory,
        env={**os.environ, "PATH": f"{programs}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        timeout=seconds,
        check=False,
    )
    return Ended(done.returncode, done.stdout, done.stderr)
