"""The command line as a user runs it: in a process of its own."""

from __future__ import annotations

import json
import os
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.harness.manual_steps import with_manual_steps
from support.harness.preloaded import FRESH_PROGRAM, MAIN, PROGRAM
from support.harness.processes import finished
from support.harness.waiting import PATIENCE

__all__ = ["FRESH_PROGRAM", "MAIN", "PROGRAM", "Ended", "commands_of", "ledgerfed", "run_in_shell"]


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


def ledgerfed(*arguments: str, timeout: float = PATIENCE, **environment: str) -> Ended:
    """Run the command line in a process of its own."""
    done = finished([*PROGRAM, *arguments], timeout, env={**os.environ, **environment})
    return Ended(done.returncode, done.stdout, done.stderr)


def text_of(page: Path, *headings: str) -> str:
    """Return a page, or those of its sections that have these second-level headings, in their order."""
    text = page.read_text(encoding="utf-8")
    if not headings:
        return text
    sections = {section.partition("\n")[0]: section for section in text.split("\n## ")[1:]}
    return "\n".join(sections[heading] for heading in headings)


def commands_of(page: Path, *headings: str) -> str:
    """Return the shell commands of a page, or of the sections with these headings, in order.

    Those of a tutorial include the steps that it asks for in words.
    """
    text = text_of(page, *headings)
    if page.parent.name == "tutorial":
        text = with_manual_steps(text)
    return "".join(re.findall(r"^```sh\n(.*?)^```$", text, re.MULTILINE | re.DOTALL))


# A job that was forked a moment ago still has the shell's handler, and loses the signal. So it is sent again.
_STOPS_ITS_JOBS = """stop_jobs() {
  for ((tenth = 0; $(jobs -pr | wc -l); tenth++)); do
    ((tenth % 100)) || kill $(jobs -pr) 2> /dev/null || true
    sleep 0.1
  done
}
trap stop_jobs EXIT"""


def run_in_shell(script: str, directory: Path, seconds: float = 3 * PATIENCE) -> Ended:
    """Run commands in a directory as a person does who has `ledgerfed` on the path.

    What still runs at the end is stopped, and waited for.
    """
    programs = directory / "bin"
    programs.mkdir(exist_ok=True)
    program = programs / "ledgerfed"
    program.write_text(f"#!/bin/sh\nexec {sys.executable} -c '{MAIN}' \"$@\"\n")
    program.chmod(0o755)
    done = finished(
        ["bash", "-euc", f"{_STOPS_ITS_JOBS}\n{script}"],
        seconds,
        cwd=directory,
        env={**os.environ, "PATH": f"{programs}:{os.environ['PATH']}"},
    )
    return Ended(done.returncode, done.stdout, done.stderr)


def until_said(words: str, times: int, nodes: int, seconds: int = 900) -> str:
    """Return a shell line that waits for words in the file `said`; it fails once a node has ended."""
    alive = f"[ $(jobs -pr | wc -l) -ge {nodes} ]; [ $SECONDS -lt {seconds} ]"
    return f"until [ $(grep -c '{words}' said) -ge {times} ]; do {alive}; sleep 0.5; done\n"


def waiting_for_nodes(script: str, nodes: int) -> str:
    """Return a tutorial's commands with the waits that it asks for before and after each proposal."""
    founded = until_said(f"^[^:]* is in the federation .* of {nodes} members", nodes, nodes)
    script = script.replace("ledgerfed study propose", founded + "ledgerfed study propose", 1)

    def heard(proposal: re.Match[str]) -> str:
        is_signed = "--purpose" in proposal[0]
        return proposal[0] + until_said(f"proposes the study .{proposal[1]}", nodes - 1, nodes) * is_signed

    return re.sub(r"^ledgerfed study propose (\S+)(?:.*\\\n)*.*\n", heard, script, flags=re.MULTILINE)
