"""What studies cost in a consortium of four node processes with default settings: `make bench-studies`.

The tables are generated. Statistics and risk models use secure sums, forecasts open updates. A study has
started when every member holds its first certified round. Times on a shared machine vary; nothing is
asserted.

pandas and statsmodels load pyarrow and polars wherever these are installed, as they are for the tests. The
nodes run without them, as in a default installation, unless `--extras` is given.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
from rich.console import Console
from support.federations import consortium
from support.harness.command_line import MAIN
from support.statistics import generated_studies as studies

AWAKE_SECONDS, REST_SECONDS, IDLE_SECONDS = 20.0, 90.0, 60.0
"""Idle nodes are measured while the chain makes four blocks a second, and once it has gone to rest."""
WITHOUT_EXTRAS = "import sys; sys.modules.update(pyarrow=None, polars=None); "


def _processes(sites: consortium.Sites, name: str) -> list[psutil.Process]:
    node = psutil.Process(sites.nodes[name].process.pid)
    return [node, *node.children(recursive=True)]


def _cpu_seconds(sites: consortium.Sites) -> dict[str, float]:
    return {name: sum(sum(one.cpu_times()[:2]) for one in _processes(sites, name)) for name in sites.names}


def _idle(sites: consortium.Sites, what: str, seconds: float) -> str:
    before = _cpu_seconds(sites)
    time.sleep(seconds)
    costs = []
    for name, used in _cpu_seconds(sites).items():
        megabytes = sum(one.memory_info().rss for one in _processes(sites, name)) / 1e6
        costs.append(f"{name} {100 * (used - before[name]) / seconds:.1f} % and {megabytes:.0f} MB")
    return f"{what}, of a core and resident: {', '.join(costs)}"


def first_rounds(sites: consortium.Sites) -> Iterator[str]:
    """Start a study of each task in turn; the nodes have not loaded that task before."""
    for kind in studies.KINDS:
        studies.start(sites, kind, kind, sites.names)
        began = time.monotonic()
        for name in sites.names:
            sites.hear(name, "certified", kind)
        yield f"{kind}: {time.monotonic() - began:.1f} s from the last approval to the first certified round"
        studies.await_ends(sites, {kind: kind})


def ten_studies(sites: consortium.Sites) -> Iterator[str]:
    """Start ten studies together, and measure the nodes when all have ended or wait for new rows."""
    studies.start_together(sites, studies.TEN)
    began, before = time.monotonic(), _cpu_seconds(sites)
    studies.await_ends(sites, studies.TEN)
    seconds, used = time.monotonic() - began, _cpu_seconds(sites)
    rounds = sum(studies.condition(sites, sites.names[0], study).certified for study in studies.TEN)
    aborts = sum(line["event"] == "abort" for node in sites.nodes.values() for line in node.said)
    yield f"ten together: {rounds} rounds certified and {aborts} aborted in {seconds:.0f} s"
    yield f"ten together, CPU: {', '.join(f'{name} {used[name] - before[name]:.0f} s' for name in used)}"
    time.sleep(AWAKE_SECONDS)
    yield _idle(sites, "ten idle, the chain is awake", AWAKE_SECONDS)
    time.sleep(REST_SECONDS - 2 * AWAKE_SECONDS)
    yield _idle(sites, "ten idle, the chain rests", IDLE_SECONDS)


CASES: dict[str, Callable[[consortium.Sites], Iterator[str]]] = {"first": first_rounds, "ten": ten_studies}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--case", action="append", choices=CASES, help="default: all, which take 8 minutes")
    parser.add_argument("--extras", action="store_true", help="let the nodes load pyarrow and polars")
    arguments, console = parser.parse_args(), Console(soft_wrap=True)
    if not arguments.extras:
        consortium.PROGRAM = (sys.executable, "-c", WITHOUT_EXTRAS + MAIN)
    console.print(f"{consortium.NAMES[0]} also runs the chain")
    for case in arguments.case or CASES:
        with tempfile.TemporaryDirectory() as scratch, consortium.running(Path(scratch)) as sites:
            for line in CASES[case](sites):
                console.print(line)


if __name__ == "__main__":
    main()
