"""What one study costs a consortium of real nodes behind one port: `make bench-traffic ARGS="4 8 16"`.

Each site has 500 generated rows. The study is a Table 1 of nine columns and a logistic regression on them,
with secure sums and default settings. Bytes are those of all connections to the founder's port, which also
serves the chain; Linux's `ss` counts them. Everything is measured from the last approval until every site has
the result. `--before COMMIT` runs the nodes of that commit too, each size just before today's.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import numpy as np
import pandas as pd
from support.federations import consortium
from support.harness.waiting import until
from support.statistics import generated_studies as studies

from benchmarks.network.network_processes import HERE, checkout, cpu_seconds, peak_bytes
from ledgerfed.membership.settings_file import read_founder

ROWS, PATIENCE, STUDY = 500, 1800, "odds"
COLUMNS = [f"x{number}" for number in range(9)]
PLAN = f"""\
[columns]
{"".join(f"{name} = {{range = [-4, 4]}}{chr(10)}" for name in COLUMNS)}
y = {{levels = ["0", "1"]}}
[[analysis]]
name = "table1"
kind = "describe"
columns = {COLUMNS}
by = "y"
[[analysis]]
name = "odds"
kind = "glm"
family = "binomial"
formula = "y ~ {" + ".join(COLUMNS)}"
"""
HEADINGS = (
    *(
        "members",
        "nodes of",
        "port sent, MB",
        "port received, MB",
        "messages received",
        "repeats, %",
        "requests",
    ),
    *("seconds", "CPU of the founder, s", "CPU of another, s", "most memory, MB", "panics at the end"),
)


def _table(sites: consortium.Sites, name: str) -> Path:
    draw, path = np.random.default_rng(sites.names.index(name)), sites.root / f"{name}.csv"
    rows = pd.DataFrame(draw.normal(size=(ROWS, len(COLUMNS))).clip(-4, 4).round(3), columns=COLUMNS)
    risk = 1 / (1 + np.exp(1 - 0.2 * rows.sum(axis=1)))
    rows.assign(y=(draw.random(ROWS) < risk).astype(int)).to_csv(path, index=False)
    return path


def _clocks(sites: consortium.Sites) -> Counter[str]:
    port = read_founder(sites.root / "federation.toml").port
    command = ["ss", "-tinH", f"sport = :{port}"]
    sockets = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    found = {way: sum(map(int, re.findall(rf"bytes_{way}:(\d+)", sockets))) for way in ("sent", "received")}
    used = {name: round(1000 * cpu_seconds(node.process.pid)) for name, node in sites.nodes.items()}
    return Counter(found | used | {"wall": round(1000 * time.monotonic())})


def _counts(sites: consortium.Sites) -> Counter[str]:
    found: Counter[str] = Counter()
    for name, node in sites.nodes.items():
        path = sites.home(name) / "counts.json"
        node.process.send_signal(signal.SIGUSR1)
        until(path.exists, f"the counts of {name}")
        found.update(json.loads(path.read_text()))
    return found


def measured(sites: consortium.Sites, *, by_topic: bool) -> list[str]:
    """Play the study, and return its cells of the table."""
    (founder, *partners), plan = sites.names, sites.root / "plan.toml"
    plan.write_text(PLAN)
    sites.propose(founder, STUDY, _table(sites, founder), task="statistics", options={"plan": str(plan)})
    for name in partners:
        sites.hear(name, "proposed", STUDY)
        sites.approve(name, STUDY, _table(sites, name))
    before = _clocks(sites)
    sys.stderr.write(f"{len(sites.names)} sites have approved\n")
    for node in sites.nodes.values():
        node.expect(lambda line: line.get("study") == STUDY and "converged" in str(line), PATIENCE)
    spent, counts = _clocks(sites) - before, _counts(sites)
    studies.await_ends(sites, {STUDY: "statistics"})
    if by_topic:
        for key in sorted(key for key in counts if not key.endswith(" bytes")):
            sys.stderr.write(f"{key}: {counts[key]}, {counts[f'{key} bytes'] / 1e3:.0f} kB\n")
    ways: Counter[str] = Counter()
    for key, count in counts.items():
        ways[key.split()[0]] += 0 if key.endswith(" bytes") else count
    messages = ways["new"] + ways["repeat"]
    seconds = spent["wall"], spent[founder], np.mean([spent[name] for name in partners])
    return [
        *(f"{spent[way] / 1e6:.1f}" for way in ("sent", "received")),
        *(f"{messages:,}", f"{100 * ways['repeat'] / messages:.0f}"),
        f"{ways['answer']:,}",
        *(f"{one / 1000:.1f}" for one in seconds),
        f"{max(peak_bytes(node.process.pid) for node in sites.nodes.values()) / 1e6:.0f}",
    ]


def panics(sites: consortium.Sites) -> int:
    """Stop all nodes together, and return how many panics zenoh prints."""
    for node in sites.nodes.values():
        node.process.terminate()
    for node in sites.nodes.values():
        node.process.wait(PATIENCE)
        node.end()
    lines = [line for node in sites.nodes.values() for line in node.errors]
    sys.stderr.writelines(lines if any("panicked" in line for line in lines) else ())
    return sum("panicked" in line for line in lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("members", type=int, nargs="+")
    parser.add_argument("--before", help="a commit or a checkout to compare with")
    parser.add_argument("--by-topic", action="store_true", help="also count each kind of message")
    given = parser.parse_args()
    consortium.PROGRAM = (sys.executable, "-P", str(Path(__file__).with_name("traffic_counts.py")))
    sys.stdout.write(f"| {' | '.join(HEADINGS)} |\n{'|---' * len(HEADINGS)}|\n")
    with tempfile.TemporaryDirectory() as scratch:
        trees = {given.before: checkout(given.before, Path(scratch, "before"))} if given.before else {}
        for members in given.members:
            for label, tree in (trees | {"today": HERE}).items():
                os.environ["PYTHONPATH"] = f"{tree}{os.pathsep}{tree / 'api'}"
                names = [f"site{number:02}" for number in range(members)]
                with consortium.running(Path(tempfile.mkdtemp(dir=scratch)), names) as sites:
                    cells = [*measured(sites, by_topic=given.by_topic), str(panics(sites))]
                sys.stdout.write(f"| {' | '.join([str(members), label, *cells])} |\n")
                sys.stdout.flush()


if __name__ == "__main__":
    main()
