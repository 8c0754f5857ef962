"""The tutorial's four clinics as processes, each run by today's program or by a released one."""

from __future__ import annotations

import io
import json
import os
import signal
import subprocess
import tarfile
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path

from released.plans import FOUNDER, NAMES, PARTNERS, Plan
from support.harness.command_line import FRESH_PROGRAM, PROGRAM
from support.harness.node_processes import Running
from support.harness.ports import reserved_port
from support.harness.processes import finished

ROOT = Path(__file__).parents[2]
ROUND_SECONDS = 400.0
"""Enough for a round that is given up and the one after it, on a busy machine."""


@dataclass(frozen=True)
class Program:
    """One version of `ledgerfed`; `source` is where a released one is unpacked."""

    source: Path | None = None

    @property
    def environment(self):
        found = {"LEDGERFED_PRETRAINED": "", "OPENBLAS_NUM_THREADS": "1"}
        if self.source is not None:
            found["PYTHONPATH"] = os.pathsep.join(map(str, (self.source, self.source / "api")))
        return found

    def command(self, *arguments):
        program = PROGRAM if self.source is None else FRESH_PROGRAM  # not the working directory's code
        return *program, *map(str, arguments), "--json"

    def start(self, *arguments):
        return Running(*self.command(*arguments), **self.environment)

    def __call__(self, *arguments):
        """Run a command to its end, and return what it prints."""
        done = finished(self.command(*arguments), ROUND_SECONDS, env=os.environ | self.environment)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
        return json.loads(done.stdout.splitlines()[-1])


TODAY = Program()


def released(commit, place):
    """Unpack a released commit from the repository's history into a new directory; return its program."""
    taken = subprocess.run(["git", "-C", str(ROOT), "archive", commit], capture_output=True)
    assert taken.returncode == 0, (
        f"commit {commit} is not in the history of {ROOT}; use a whole clone (git fetch --unshallow): "
        f"{taken.stderr.decode().strip()}"
    )
    with tarfile.open(fileobj=io.BytesIO(taken.stdout)) as archive:
        archive.extractall(place, filter="tar")
    _register(place)
    program = Program(place)
    where = (PROGRAM[0], "-P", "-c", "import ledgerfed; print(ledgerfed.__file__)")
    found = subprocess.check_output(where, text=True, env=os.environ | program.environment)
    assert Path(found.strip()).is_relative_to(place), f"{found} is not the code of {commit}"
    return program


def _register(place):
    """Give an unpacked release its own entry points, which hide those of the installed ledgerfed."""
    project = tomllib.loads((place / "pyproject.toml").read_text("utf-8"))["project"]
    (info := place / "ledgerfed-0.1.0.dist-info").mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: ledgerfed\nVersion: 0.1.0\n")
    groups = (
        f"[{group}]\n" + "".join(f"{name} = {value}\n" for name, value in points.items())
        for group, points in project.get("entry-points", {}).items()
    )
    (info / "entry_points.txt").write_text("".join(groups))


def founder_port():
    """Return the first of the three neighbouring ports of a founder, all reserved."""
    while True:
        first = reserved_port()
        try:
            reserved_port(first + 1), reserved_port(first + 2)
        except OSError, OverflowError:
            continue
        return first


@dataclass
class Clinics:
    """A folder with four tables, federation.toml, and a node's directory for each of `NAMES`."""

    folder: Path
    nodes: dict[str, Running] = field(default_factory=dict)

    @property
    def decisions(self):
        return self.folder / "federation.toml"

    def found(self, program, plan=None, *options):
        """Go through the tutorial of a released program until it has founded; nodes get the `options`."""
        plan = plan or Plan()
        plan.lay_out(program.source / "docs" / "tutorial", self.folder)
        program("init", *plan.arguments(FOUNDER, self.folder), "--file", self.decisions)
        self.decisions.write_text(plan.edited(self.decisions.read_text(), founder_port()))
        self.admit(program, lambda name: plan.arguments(name, self.folder), *options)

    def admit(self, program, arguments, *options):
        """Start the founder, and let each partner join with its `arguments(name)`."""
        founder = "--dir", self.folder / FOUNDER, "--file", self.decisions
        self.start(FOUNDER, program, *options).expect(lambda line: line["event"] == "partners", ROUND_SECONDS)
        for name, line in program("invite", *PARTNERS, *founder)["invitations"].items():
            own = (*arguments(name), "--dir", self.folder / name, *options)
            self.nodes[name] = program.start("join", line.split()[-1], *own)
        for name in PARTNERS:
            self._told(FOUNDER, f"{name} asks to join")
        program("approve", *PARTNERS, "--yes", *founder)

    def start(self, name, program, *options):
        """Run a member's node, after Ctrl-C to the one that runs."""
        if name in self.nodes:
            self.nodes[name].end()
        decided = ("--file", self.decisions) if name == FOUNDER else ()
        self.nodes[name] = program.start("up", "--dir", self.folder / name, *decided, *options)
        return self.nodes[name]

    def await_end(self):
        """Wait until the nodes, which were started with `--rounds`, have ended by themselves."""
        for name in (*PARTNERS, FOUNDER):
            node = self.nodes[name]
            assert node.process.wait(2 * ROUND_SECONDS) == 0, (name, node.said[-4:], node.errors[-4:])

    def await_started(self):
        for node in self.nodes.values():
            node.expect(lambda line: line["event"] == "started", ROUND_SECONDS)

    def await_round(self, after):
        """Wait until all forecast with the model of a round later than `after`; return its number."""
        deadline = time.monotonic() + ROUND_SECONDS
        while True:
            first, *others = (self._newest(name) for name in NAMES)
            if first[0] > after and all(other == first for other in others):
                return first[0]
            last = {name: (node.said[-4:], node.errors[-4:]) for name, node in self.nodes.items()}
            assert all(node.process.poll() is None for node in self.nodes.values()), f"one ended: {last}"
            assert time.monotonic() < deadline, f"no round after {after} was certified: {last}"
            time.sleep(0.2)

    def pass_days(self, days):
        """Fill in each table's next days as a week before, plus two visits, and plan as many days more."""
        for name in NAMES:
            table = self.folder / f"{name}.csv"
            separator, written = (";", "%d.%m.%Y") if name == "south" else (",", "%Y-%m-%d")
            rows = [line.split(separator) for line in table.read_text().splitlines()]
            for at in [at for at, row in enumerate(rows) if not row[1]][:days]:
                rows[at][1] = str(int(rows[at - 7][1]) + 2)
                day = datetime.strptime(rows[-1][0], written) + timedelta(days=1)
                rows.append([day.strftime(written), "", "0"])
            draft = table.with_suffix(".draft")
            draft.write_text("".join(separator.join(row) + "\n" for row in rows))
            draft.replace(table)

    def stop(self):
        """Press Ctrl-C everywhere; the founder, who runs the chain, is last."""
        for name in sorted(self.nodes, key=lambda name: name == FOUNDER):
            self.nodes.pop(name).end()

    def _told(self, name, words):
        self.nodes[name].expect(lambda line: words in line.get("detail", ""), ROUND_SECONDS)

    def _newest(self, name):
        """Return the newest round whose forecasts a member has kept, and its model."""
        record = self.folder / name / "member.json"
        data = json.loads(record.read_text()) if record.exists() else {}
        number = data.get("round") or 0
        is_kept = any((self.folder / name / "forecasts").glob(f"round-*{number}.csv"))
        return (number, data["model"]) if number and is_kept else (0, None)


@contextmanager
def running(folder) -> Iterator[Clinics]:
    """Yield the clinics of a folder, and kill their nodes at the end."""
    clinics = Clinics(folder)
    try:
        yield clinics
    finally:
        for node in clinics.nodes.values():
            node.end(signal.SIGKILL)
