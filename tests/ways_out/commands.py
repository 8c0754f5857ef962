"""Runs the table's command lines, and collects what they print and write."""

import re
import shlex
import tempfile
from functools import cache
from pathlib import Path

from support.harness.node_processes import called
from typer.main import get_command
from ways_out.findings import Finding
from ways_out.table import COMMANDS, files_of

from ledgerfed.cli.app import app


@cache
def program_commands():
    """Return every command of the program by its words, such as "audit report"."""
    commands, waiting = {}, [("", get_command(app))]
    while waiting:
        name, command = waiting.pop()
        below = getattr(command, "commands", {})
        waiting += ((f"{name} {word}".strip(), one) for word, one in below.items())
        if not below or command.invoke_without_command:
            commands[name] = command
    return commands


def command_in(line):
    """Return the command that a line begins with."""
    words = line.split()
    return " ".join(words[:2]) if " ".join(words[:2]) in program_commands() else words[0]


def run_lines(lines, reader, root, site):
    """Yield the output and the files of each of the table's lines, for each of its studies."""
    for line in lines:
        for study in COMMANDS[line].studies:
            out = Path(tempfile.mkdtemp(dir=root))
            values = {"root": root, "site": site, "study": study, "out": out}
            values |= {"table": root / f"{site}.csv", "readings": root / f"{site}-readings.csv"}
            words = [word.format(**values) for word in shlex.split(line)]
            options = {name for option in program_commands()[command_in(line)].params for name in option.opts}
            if "--dir" in options and not re.search("--dir|--bundle|audit verify", line):
                words += "--dir", str(root / site)

            ended, source = called(*words), f"{site}: {shlex.join(words)}"
            yield Finding(line, reader, source, (ended.out + ended.err).encode(), ended.code == 0)
            yield from files_in(out, files_of(line), reader, source)


def files_in(folder, way, reader, source):
    """Yield every file below a folder."""
    for file in sorted(folder.rglob("*")):
        if file.is_file():
            name = str(file.relative_to(folder))
            yield Finding(way, reader, f"{source}: {name}", file.read_bytes(), beside=name.encode())
