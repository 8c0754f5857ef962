"""CPU seconds and memory that verifying an audit bundle of a long history takes.

    PYTHONPATH=tests python benchmarks/nodes/audit_times.py [--rounds 1000 --nodes 20 --columns 15]

It first walks the history, with real keys and signatures, which takes longer than to verify it; `--bundle`
keeps it for the next time.
"""

from __future__ import annotations

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from audit.conftest import Walk

from benchmarks.nodes.decide_times import Case, configuration, updates
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.protocol.payload import Update


class Measured(Walk):
    """A federation whose members send the updates that other measurements make."""

    def __init__(self, case: Case, rounds: int) -> None:
        config = configuration(case)
        sent = Case(case.nodes, case.columns, rounds - 1)
        self.sent = [updates(sent, config, bytes(32), index) for index in range(case.nodes)]
        super().__init__(config, nodes=case.nodes)

    def update(self, node: int, round_number: int) -> Update:
        return self.sent[node][round_number - 1]


def usage(root: int) -> tuple[int, float]:
    """Return what a process holds and takes (Linux): KiB with those that it started, its own seconds of CPU.

    What the processes share counts for each.
    """
    found = 0
    for task in Path("/proc").glob("[0-9]*/status"):
        try:
            said = dict(line.split(":", 1) for line in task.read_text().splitlines())
        except OSError:  # it has just ended
            continue
        if root in (int(said["Pid"]), int(said["PPid"])):
            found += int(said.get("VmRSS", "0 kB").split()[0])
    ticks = Path(f"/proc/{root}/stat").read_text().rpartition(")")[2].split()[11:13]
    return found, sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def main(arguments: Sequence[str] | None = None) -> int:
    """Print what the verification said and took; return its exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rounds", type=int, default=1000)
    parser.add_argument("--nodes", type=int, default=20)
    parser.add_argument("--columns", type=int, default=15)
    parser.add_argument("--bundle", type=Path)
    options = parser.parse_args(arguments)
    with tempfile.TemporaryDirectory() as directory:
        path = options.bundle or Path(directory, "bundle.zip")
        if not path.exists():
            walk = Measured(Case(options.nodes, options.columns, 0), options.rounds)
            for _ in range(options.rounds):
                walk.run_round()
            write_bundle(walk.history(), path)
        command = ["-c", "from ledgerfed.cli import main; main()", "audit", "verify", str(path)]
        with tempfile.TemporaryFile("w+") as output:
            verifier, most, alone = subprocess.Popen([sys.executable, *command], stdout=output), 0, 0.0
            while verifier.poll() is None:
                held, alone = usage(verifier.pid)
                most = max(most, held)
                time.sleep(0.2)
            output.seek(0)
            said = [line for line in output if "PASS" in line or "FAIL" in line or "VERIFIED" in line]
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    sys.stdout.write("".join(line[:100].rstrip() + "\n" for line in said))
    shared = used.ru_utime + used.ru_stime - alone
    sys.stdout.write(
        f"{alone:.0f} s of CPU in one process and {shared:.0f} s that all cores share: "
        f"{alone + shared / 2:.0f} s on two; at most {most >> 10} MiB at once\n"
    )
    return verifier.returncode


if __name__ == "__main__":
    raise SystemExit(main())
