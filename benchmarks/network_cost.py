"""CPU, memory and traffic of a node and round in a network federation, by the size of the model.

    python benchmarks/network_cost.py [--members 10 --values 1000000 10000000]

Real processes run with default settings: dense 8-bit updates, and every member a validator. A node's CPU is
the user and system time of its process and of its two workers, between its first and its last certified
round. It includes the network, the disk, the copy of the chain, the dashboard, the marshalling on both sides,
and the trivial client. Memory is the sum of the three processes' peaks since their start. The founder's node
also runs the chain, and is shown apart. Bytes are those of all messages and answers that a node received.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from statistics import mean

from network_processes import certifications, cpu_seconds, family, peak_bytes, recorded, running_nodes
from rich.console import Console

from ledgerfed.network.peers_note import read_note

MEGA = 1_000_000
CONSOLE = Console(soft_wrap=True, highlight=False)


@dataclass(frozen=True, slots=True)
class Reading:
    """What a node has used until a moment."""

    seconds: float
    node: float
    workers: float
    received: int
    peak: int

    @classmethod
    def of(cls, pid: int, home: Path) -> Reading:
        processes = family(pid)
        received = sum(peer["bytes"] for peer in read_note(home)[1]["peers"])
        cpu = cpu_seconds(pid), sum(map(cpu_seconds, processes[1:]))
        return cls(time.monotonic(), *cpu, received, sum(map(peak_bytes, processes)))


def measure(members: int, values: int, rounds: int) -> float:
    """Print the cost of a round, and return the mean CPU seconds of the nodes that host no chain."""
    readings: list[list[Reading]] = [[] for _ in range(members)]
    with (
        tempfile.TemporaryDirectory() as scratch,
        CONSOLE.status("founding") as status,
        running_nodes(Path(scratch), [{"values": values}] * members) as nodes,
    ):
        for place, count in certifications(nodes, rounds + 1):
            readings[place].append(Reading.of(nodes[place].process.pid, Path(scratch, str(place))))
            status.update(f"{count} of {rounds + 1} rounds")
        manifests = recorded(Path(scratch, "0"), rounds + 1)[1:]

    def each(name: str) -> list[float]:
        return [(getattr(one[-1], name) - getattr(one[0], name)) / rounds for one in readings]

    host, *cpu = (node + workers for node, workers in zip(each("node"), each("workers"), strict=True))
    admitted = sum(verdict.admitted for manifest in manifests for verdict in manifest.verdicts)
    CONSOLE.print(
        f"{values:,} values, {members} members, {rounds} rounds of {mean(each('seconds')):.0f} s, "
        f"{admitted} of {members * rounds} updates admitted\n"
        f"  CPU a node and round: mean {mean(cpu):.2f} s, in workers {mean(each('workers')[1:]):.2f} s; "
        f"most {max(cpu):.2f} s; the chain's host {host:.2f} s\n"
        f"  peak memory of a node: {max(one[-1].peak for one in readings) / MEGA:.0f} MB\n"
        f"  received a round: {mean(each('received')) / MEGA:.1f} MB"
    )
    return mean(cpu)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--members", type=int, default=10)
    parser.add_argument("--values", type=int, nargs="+", default=[MEGA, 10 * MEGA])
    parser.add_argument(
        "--rounds", type=int, help="after the first; default: 4, and 1 beyond a million values"
    )
    asked = parser.parse_args()
    cpu = [measure(asked.members, size, asked.rounds or (4 if size <= MEGA else 1)) for size in asked.values]
    if len(cpu) > 1:
        CONSOLE.print(f"the largest model takes {cpu[-1] / cpu[0]:.1f} times the CPU of the smallest")


if __name__ == "__main__":
    main()
