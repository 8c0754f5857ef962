"""How messages travel over each topology, with real processes and encrypted links: `make bench-links`.

Each node says 20 messages of 300 bytes to all others within ten seconds. Times on a shared machine vary;
nothing is asserted.
"""

from __future__ import annotations

import argparse
import time
from dataclasses import dataclass
from statistics import mean, median

from rich.console import Console
from rich.table import Table
from support.transport.peer_processes import Town, missing

from ledgerfed.transport.links import TOPOLOGIES

MESSAGES, PAUSE = 20, 0.5
PATIENCE = 30.0
"""Seconds after which what has not arrived is lost."""


@dataclass(frozen=True, slots=True)
class Line:
    """What became of the messages: `kilobytes` and `cpu` seconds are those of all nodes together."""

    links: float
    sent: int
    delivered: int
    kilobytes: float
    cpu: float
    median: float
    worst: float


def measure(topology: str, size: int) -> Line:
    """Let the nodes of a federation talk."""
    town = Town(topology, size)
    try:
        before = town.tell("look")
        town.tell(f"say {MESSAGES} {PAUSE}")
        deadline = time.monotonic() + PATIENCE
        while missing(before, after := town.tell("look"), MESSAGES) and time.monotonic() < deadline:
            time.sleep(0.2)
    finally:
        town.kill()
    delays = [delay for i in after for delay in after[i]["delays"][len(before[i]["delays"]) :]]
    received, cpu = (sum(after[i][name] - before[i][name] for i in after) for name in ("received", "cpu"))
    sent = MESSAGES * size * (size - 1)
    lost = missing(before, after, MESSAGES)
    links = mean(found["links"] for found in after.values())
    return Line(links, sent, sent - lost, received / 1000, cpu, median(delays), max(delays))


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("topologies", nargs="*", default=TOPOLOGIES, metavar="TOPOLOGY")
    parser.add_argument("--members", type=int, default=16)
    options = parser.parse_args()
    table = Table(box=None, title=f"{options.members} members", title_justify="left")
    for title in ("topology", "links each", "delivered", "kB", "CPU s", "median ms", "worst ms"):
        table.add_column(title, justify="left" if title == "topology" else "right")
    for topology in options.topologies:
        found = measure(topology, options.members)
        delivered = f"{found.delivered:,} of {found.sent:,}"
        times = (f"{1000 * found.median:,.0f}", f"{1000 * found.worst:,.0f}")
        table.add_row(
            topology, f"{found.links:.1f}", delivered, f"{found.kilobytes:,.0f}", f"{found.cpu:.1f}", *times
        )
    Console().print(table)


if __name__ == "__main__":
    main()
