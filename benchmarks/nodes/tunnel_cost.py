"""What the one port adds to a round's CPU: `make bench-tunnel`.

Four nodes train a network of a million values in network namespaces; one of them reaches the others only
through squid, which opens TLS. Both figures come from the same rounds: the CPU seconds of the threads that
run tunnels, and those of everything else in the nodes and their clients. The generated client trains for some
milliseconds; a real one would make the share smaller.
"""

from __future__ import annotations

import argparse
import sys
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
from rich.console import Console
from rich.table import Table
from support.harness.command_line import MAIN
from support.network.hospital_network import HospitalNetwork, hospital_network

from ledgerfed.transport.tunnel.loop import THREAD

MOST = 0.15
NOTING = f"""
import os, threading
start = threading.Thread.start
def noted(thread):
    start(thread)
    if thread.name.startswith({THREAD!r}):
        with open(f"tunnels-{{os.getpid()}}", "a") as file:
            print(thread.native_id, file=file)
threading.Thread.start = noted
{MAIN}
"""
"""The program, which also writes down the system's numbers of the tunnels' threads."""


@dataclass(frozen=True, slots=True)
class Spent:
    """CPU seconds of a node with its client: in `tunnels`, and in the `rest`."""

    tunnels: float
    rest: float


def spent_by(network: HospitalNetwork, name: str) -> Spent:
    """Return what a member's node has spent so far."""
    node = psutil.Process(network.nodes[name].process.pid)
    numbers = {int(line) for line in (network.folder / f"tunnels-{node.pid}").read_text().split()}
    tunnels = sum(one.user_time + one.system_time for one in node.threads() if one.id in numbers)
    whole = sum(sum(one.cpu_times()[:4]) for one in (node, *node.children(recursive=True)))
    return Spent(tunnels, whole - tunnels)


def after_round(network: HospitalNetwork, number: int) -> tuple[dict[str, Spent], float]:
    """Wait for the end of a round; return what each node has spent by then, and what the proxy has."""
    network.nodes["west"].expect(lambda line: line["event"] == "certified" and line["round"] >= number, 600)
    proxy = sum(psutil.Process(network.squid.pid).cpu_times()[:2])
    return {name: spent_by(network, name) for name in network.nodes}, proxy


def main() -> int:
    """Print the table; the exit code is 1 if the tunnels add more than MOST."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how many are measured, after the first")
    rounds, program = parser.parse_args().rounds, (sys.executable, "-c", NOTING)
    with TemporaryDirectory() as folder, hospital_network(Path(folder)) as network:
        network.found(network.invite(program), program)
        (before, proxy_before), (after, proxy) = (after_round(network, number) for number in (1, 1 + rounds))
    rows = {
        name: Spent(after[name].tunnels - before[name].tunnels, after[name].rest - before[name].rest)
        for name in after
    }
    whole = rows["all"] = Spent(
        sum(one.tunnels for one in rows.values()), sum(one.rest for one in rows.values())
    )
    table = Table("node", "tunnels", "the rest", "added", title="CPU seconds a round")
    for name, one in rows.items():
        seconds = (f"{spent / rounds:.2f}" for spent in (one.tunnels, one.rest))
        table.add_row(name, *seconds, f"{one.tunnels / one.rest:.1%}")
    Console().print(table, f"squid: {(proxy - proxy_before) / rounds:.2f}")
    return int(whole.tunnels > MOST * whole.rest)


if __name__ == "__main__":
    sys.exit(main())
