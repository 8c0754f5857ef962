"""What grows in a node with its age: `make bench-years`.

Real nodes with default settings play 1,000 rounds of one study, or finish 30 studies. Each is measured at a
tenth of that and at the end. All data are generated.

1. The nodes run without a break. At each of the two ages they are measured, and their directories are copied
   while all processes stand still.
2. Each copy is then brought back, and each node is restarted in turn while the others train a network. Its
   start ends with its first commitment to an update.
3. The command ends with 1 if a figure has grown by more than a quarter, or if the disk has grown by more than
   a quarter in files that are neither evidence nor blocks, beyond the KNOWN_MISSES.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import signal
import sqlite3
import statistics
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import psutil
from support.federations import consortium
from support.federations.consortium import Sites
from support.harness.command_line import MAIN
from support.harness.waiting import until
from support.statistics import generated_studies as studies

from benchmarks.limits import Check, exit_status, head, say
from benchmarks.nodes.many_studies import WITHOUT_EXTRAS
from ledgerfed.node.runtime.studies.running.study_node import ANSWERING_SECONDS

MOST_GROWTH = 1.25
SAMPLES, RESTARTS = 15, 3
NETWORK = "network"
CLIENT = '''
import numpy as np

class Client:
    """Steps towards a target that all share, with noise of its own."""
    def __init__(self):
        self.rng, self.target = np.random.default_rng(), np.random.default_rng(0).normal(0, 1, 200)
    def get_parameters(self, config):
        return [np.zeros(200)]
    def fit(self, parameters, config):
        step = 0.002 * (self.target - parameters[0]) + self.rng.normal(0, 0.0001, 200)
        return [parameters[0] + step], 1000, {}
    def evaluate(self, parameters, config):
        return float(np.mean((parameters[0] - self.target) ** 2)), 200, {}
'''

FILES = {
    "blobs": r"blobs/../",
    "history.cache": r"history\.cache$",
    "signed documents": r"^studies/[^/]+/(proposal\.json|founded\.json|signed/)",
    "results": r"^studies/[^/]+/(metrics\.jsonl|certified\.json|statistics/)",
}
"""Kinds of files, each with a pattern of its paths in a node's directory."""
OTHER = "other files"
RECORD = r"blobs|signed documents|results|ledgerfed\.sqlite: journal|history\.cache|chain\.sqlite"
"""Evidence, with what the node has signed and what it has made of it; and the blocks, with their events."""

KNOWN_MISSES = {
    f"studies, {role}: the ratio of {kind}": 10.0
    for role in ("the host", "a partner")
    for kind in ("ledgerfed.sqlite: other tables", "ledgerfed.sqlite: outbox", OTHER)
} | {
    f"{case}: the ratio of {figure}": 1.9
    for case in ("rounds, the host", "rounds, a partner", "studies, the host")
    for figure in ("start, s", "start, CPU s")
}
"""Each study's folder has a database with mostly empty tables, and a few notes. Starts scatter under load."""

Figures = dict[str, float]


def start_network(sites: Sites, study: str, rounds: int = 0) -> None:
    """Start a study that trains a small network for so many rounds; with 0, for ever."""
    client = sites.root / "client.py"
    client.write_text(CLIENT)
    (host, *partners), own = sites.names, ("--client", f"{client}:Client")
    plan = "--privacy", "open", "--rounds", rounds
    sites.done(host, "study", "propose", study, *own, *plan, "--purpose", "To grow old.")
    for name in partners:
        sites.hear(name, "proposed", study)
        sites.done(name, "study", "approve", study, *own, "--yes")


def play_rounds(sites: Sites, played: int, wanted: int) -> None:
    if not played:
        start_network(sites, NETWORK)
    for count in range(played + 1, wanted + 1):
        until(lambda count=count: _count(sites, sites.names[-1], "certified") >= count, pause=0.5)


def finish_studies(sites: Sites, finished: int, wanted: int) -> None:
    """Let studies run one after another: two of statistics for each of a network."""
    for number in range(finished, wanted):
        study = f"study-{number}"
        if number % 3 == 1:
            start_network(sites, study, rounds=2)
        else:
            studies.start(sites, study, "statistics", sites.names)
        studies.reaches(sites, study, "finished", sites.names, certified=1)
    time.sleep(ANSWERING_SECONDS + 30)  # until the last one rests


@dataclass(frozen=True, slots=True)
class Case:
    """The `members` grow older by `age`, from one number of rounds or studies to another, up to `oldest`."""

    members: int
    oldest: int
    age: Callable[[Sites, int, int], None]


CASES = {
    "rounds": Case(2, 1000, play_rounds),
    "studies": Case(3, 30, finish_studies),
}


def _count(sites: Sites, name: str, event: str) -> int:
    return sum(line["event"] == event and line.get("study") == NETWORK for line in sites.nodes[name].said)


def _processes(sites: Sites, name: str) -> list[psutil.Process]:
    node = psutil.Process(sites.nodes[name].process.pid)
    return [node, *node.children(recursive=True)]


def _held(sites: Sites, name: str) -> Figures:
    """Return what a node and its workers hold now."""
    held: Figures = Counter()
    for process in _processes(sites, name):
        with suppress(psutil.NoSuchProcess):  # a worker has ended
            held["resident MB"] += process.memory_info().rss / 1e6
            held["threads"] += process.num_threads()
            held["descriptors"] += process.num_fds()
    return held


def _medians(samples: list[Figures]) -> Figures:
    return {figure: statistics.median(sample[figure] for sample in samples) for figure in samples[0]}


def measure_running(sites: Sites) -> dict[str, Figures]:
    samples = []
    for _ in range(SAMPLES):
        samples.append({name: _held(sites, name) for name in sites.names})
        time.sleep(0.3)
    return {name: _medians([sample[name] for sample in samples]) for name in sites.names}


def measure_start(sites: Sites, name: str) -> Figures:
    """Restart a node, and return what it takes and holds until it has committed to an update."""
    sites.nodes[name].end()
    began = time.monotonic()
    sites.start(name)
    until(lambda: _count(sites, name, "commit"), sites.nodes[name].last_words, pause=0.05)
    seconds = time.monotonic() - began
    cpu = sum(sum(process.cpu_times()[:2]) for process in _processes(sites, name))
    held = {f"{figure} after the start": value for figure, value in _held(sites, name).items()}
    return {"start, s": seconds, "start, CPU s": cpu, **held}


@contextmanager
def _standing_still(sites: Sites) -> Iterator[None]:
    processes = [process for name in sites.names for process in _processes(sites, name)]
    for process in processes:
        process.suspend()
    try:
        yield
    finally:
        for process in processes:
            process.resume()


def _copy(source: Path, target: Path) -> None:
    def sockets(folder: str, names: list[str]) -> list[str]:
        return [name for name in names if Path(folder, name).is_socket() or Path(folder, name).is_fifo()]

    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=sockets)


def grow_old(case: Case, ages: tuple[int, int], folder: Path) -> None:
    """Leave a copy of the directories at each age in the `folder`, and the figures of the running nodes."""
    shutil.rmtree(folder / "sites", ignore_errors=True)
    (folder / "sites").mkdir(parents=True)
    with consortium.running(folder / "sites", consortium.NAMES[: case.members]) as sites:
        for before, age in pairwise((0, *ages)):
            case.age(sites, before, age)
            figures = measure_running(sites)
            with _standing_still(sites):
                _copy(sites.root, folder / str(age))
            (folder / f"{age}.json").write_text(json.dumps(figures))


def restart(case: Case, age: int, folder: Path) -> dict[str, Figures]:
    """Bring back the copy of an age, and return the figures of the host's and a partner's starts."""
    _copy(folder / str(age), folder / "sites")  # the directories name their files by absolute paths
    sites = Sites(folder / "sites", consortium.NAMES[: case.members])
    try:
        for name in sites.names:
            sites.start(name)
        for name in sites.names:
            sites.hear(name, "started")
        if not (sites.home(sites.names[0]) / "studies" / NETWORK).exists():
            start_network(sites, NETWORK)
        sites.hear(sites.names[0], "certified", NETWORK)
        starts = [{name: measure_start(sites, name) for name in sites.names[:2]} for _ in range(RESTARTS)]
    finally:
        for node in sites.nodes.values():
            node.end(signal.SIGKILL)
    return {name: _medians([start[name] for start in starts]) for name in sites.names[:2]}


def disk(home: Path) -> Counter[str]:
    """Return the bytes of a directory by kind of file, and by table for the SQLite files."""
    kinds: Counter[str] = Counter()
    for path in home.rglob("*"):
        if not path.is_file() or path.name.endswith(("-wal", "-shm")):  # logs of a bounded size
            continue
        if path.suffix == ".sqlite":
            kinds.update(_tables(path))
        else:
            named = path.relative_to(home).as_posix()
            kind = next((kind for kind, pattern in FILES.items() if re.search(pattern, named)), OTHER)
            kinds[kind] += path.stat().st_size
    return kinds


def _tables(path: Path) -> Counter[str]:
    """Return the bytes of a database's tables with their indices; a node's unused tables count as one."""
    query = "SELECT tbl_name, SUM(pgsize) FROM dbstat JOIN sqlite_schema USING (name) GROUP BY 1"
    sizes: Counter[str] = Counter()
    with closing(sqlite3.connect(path)) as database:
        for table, size in database.execute(query):
            is_listed = path.name != "ledgerfed.sqlite" or table in ("journal", "outbox")
            sizes[f"{path.name}: {table}" if is_listed else "ledgerfed.sqlite: other tables"] += size
    return sizes


def compare(case: Case, unit: str, ages: tuple[int, int], folder: Path) -> Iterator[Check]:
    """Print the figures of both ages, and yield a check for each that must not grow."""
    running = [json.loads((folder / f"{age}.json").read_text()) for age in ages]
    started = [restart(case, age, folder) for age in ages]
    for role, name in zip(("the host", "a partner"), consortium.NAMES, strict=False):
        head(role, *(f"{age:,} {unit}" for age in ages), "ratio")
        young, old = (one[name] | other[name] for one, other in zip(running, started, strict=True))
        for figure in young:
            say(figure, f"{young[figure]:.1f}", f"{old[figure]:.1f}", f"{old[figure] / young[figure]:.2f}")
            yield Check(f"{unit}, {role}: the ratio of {figure}", old[figure] / young[figure], MOST_GROWTH)
        young, old = (disk(folder / str(age) / name) for age in ages)
        for kind in sorted(old):
            say(f"{kind}, kB", f"{young[kind] / 1e3:,.0f}", f"{old[kind] / 1e3:,.0f}", "")
            if young[kind] and not re.match(RECORD, kind):
                yield Check(f"{unit}, {role}: the ratio of {kind}", old[kind] / young[kind], MOST_GROWTH)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--case", action="append", choices=CASES, help="default: both, which take an hour")
    parser.add_argument("--keep", type=Path, help="a folder for the copies; those that it has are used again")
    arguments, checks = parser.parse_args(), []
    consortium.PROGRAM = (sys.executable, "-c", WITHOUT_EXTRAS + MAIN)
    with tempfile.TemporaryDirectory() as scratch:
        for unit in arguments.case or CASES:
            case, folder = CASES[unit], (arguments.keep or Path(scratch)).resolve() / unit
            ages = case.oldest // 10, case.oldest
            if not (folder / f"{case.oldest}.json").exists():
                grow_old(case, ages, folder)
            checks += compare(case, unit, ages, folder)
    sys.exit(exit_status(checks, KNOWN_MISSES))


if __name__ == "__main__":
    main()
