"""A node as a process of its own, which obeys lines on its standard input and answers with JSON.

python tests/transport/town_node.py INDEX TOPOLOGY PORT…
"""

from __future__ import annotations

import json
import os
import socket
import sys
import threading
import time
from collections import Counter
from contextlib import suppress

from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.zenoh_transport import ZenohTransport

MESSAGE_BYTES = 300
RECEIVED = 128
"""Where the kernel's `tcp_info` has how many bytes have come over a connection."""


def main(index: int, topology: str, ports: list[int]) -> None:
    """Run until the input ends."""
    keys = [demo_key(3, i) for i in range(len(ports))]
    peers = [
        Peer(key.address, f"tls://127.0.0.1:{port}", None, TlsKey(key).vouched)
        for key, port in zip(keys, ports, strict=True)
    ]
    about = (Federation(31337, bytes([7]) * 20), index, keys[index], peers, os.urandom(32))
    heard: Counter[int] = Counter()
    delays: list[float] = []
    longest = 0.0
    with ZenohTransport(*about, peers[index].url, links=Links(topology)) as node:
        node.subscribe("leaves", index)

        def listen() -> None:
            while True:
                node.wait(0.1)
                for message in node.receive("leaves", index):
                    heard[message.sender] += 1
                    delays.append(time.monotonic() - float(message.data.split()[0]))

        threading.Thread(target=listen, daemon=True).start()
        for line in sys.stdin:
            order, *numbers = line.split()
            if order == "say":
                for _ in range(int(numbers[0])):
                    began = time.monotonic()
                    node.publish("leaves", index, b"%.6f " % began + bytes(MESSAGE_BYTES))
                    longest = max(longest, time.monotonic() - began)
                    time.sleep(float(numbers[1]))
            sights = node.sights()
            seen = {
                "heard": heard,
                "delays": delays,
                "known": [sight.index for sight in sights if sight.delay is not None],
                "links": sum(sight.is_linked for sight in sights),
                "longest": longest,
                "received": _received(),
                "cpu": time.process_time(),
            }
            print(json.dumps(seen), flush=True)  # noqa: T201


def _received() -> int:
    """Return how many bytes have come over the links that this process has now."""
    total = 0
    for name in os.listdir("/proc/self/fd"):
        with suppress(OSError):  # it is no socket, or none of TCP
            link = socket.socket(fileno=int(name))
            try:
                told = link.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, RECEIVED + 8)
                total += int.from_bytes(told[RECEIVED:], sys.byteorder)
            finally:
                link.detach()  # it is zenoh's
    return total


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2], [int(port) for port in sys.argv[3:]])
