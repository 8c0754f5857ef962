"""What do nodes send each other while nothing happens?

    unshare -rn sh -c "ip link set lo up; python -m experiments.many_members.idle 40 [--topology random]"

Starts so many nodes in one process, waits until all have met, and counts what travels for half a minute.
`unshare` gives them a network of their own, so that nobody else's messages are counted.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.training.self_check import NOWHERE
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.links import FULL, TOPOLOGIES
from ledgerfed.transport.zenoh_transport import ZenohTransport

FIRST_PORT, SECONDS = 20_000, 30.0
SETTLED: Final = 20.0
"""Seconds after which new nodes ask each other as seldom as they ever do."""


def travelled() -> int:
    """Return how many bytes have come over this machine's own network interface."""
    lines = Path("/proc/net/dev").read_text("utf-8").splitlines()
    return int(next(line for line in lines if line.strip().startswith("lo:")).split()[1])


def main() -> None:
    """Print the bytes that a node receives in a second."""
    parser = argparse.ArgumentParser(prog="python -m experiments.many_members.idle")
    parser.add_argument("members", type=int)
    parser.add_argument("--topology", choices=TOPOLOGIES, default=FULL)
    given = parser.parse_args()
    keys = [demo_key(0, index) for index in range(given.members)]
    peers = [Peer(key.address, f"tcp://127.0.0.1:{FIRST_PORT + i}") for i, key in enumerate(keys)]
    with ExitStack() as stack:
        nodes = [
            stack.enter_context(
                ZenohTransport(
                    NOWHERE, i, key, peers, os.urandom(32), peers[i].url, links=Links(given.topology)
                )
            )
            for i, key in enumerate(keys)
        ]
        while any(sight.delay is None for node in nodes for sight in node.sights()):
            time.sleep(0.5)
        time.sleep(SETTLED)
        before, began = travelled(), time.monotonic()
        time.sleep(SECONDS)
        each = (travelled() - before) / (time.monotonic() - began) / given.members
        sys.stdout.write(
            f"{given.members} members, {given.topology} links: {each:,.0f} bytes a second each\n"
        )
        sys.stdout.flush()
        os._exit(0)  # closing one node after the other takes longer than all the rest


if __name__ == "__main__":
    main()
