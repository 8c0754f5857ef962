"""Keeps zenoh's threads from waiting for each other while a large message fills a link.

zenoh 1.10 has a few small pools of threads for a whole process. A thread that sends to a full link waits, and
with zenoh's own numbers there is then none left for the work that would empty the link:
- `net`, one thread, reports the time-outs of requests, and polls every socket that zenoh has dialled;
- `rx`, two threads, reads all links and passes their messages on;
- `tx`, one thread, writes to all links. When a link ends, it waits for whoever sends to it.

Rules:
- the pools get more threads, unless the operator has set ZENOH_RUNTIME, or zenoh runs already;
- tokio lets another thread of `net` take over the polling only when a task arrives, so `wake` makes one;
- each time-out behind a large message holds a thread. With NET_THREADS of them nobody polls, until zenoh
  gives the link up after `wire.SLOW_SECONDS`.
"""

from __future__ import annotations

import os
from typing import Final

import zenoh

NET_THREADS: Final = 32

os.environ.setdefault(
    "ZENOH_RUNTIME",
    f"(net: (worker_threads: {NET_THREADS}), rx: (worker_threads: 8), tx: (worker_threads: 4))",
)


def wake(session: zenoh.Session) -> None:
    """Give `net` a task, the time-out of a request that stays in the session; it never waits for a link."""
    session.get("ledgerfed/wake", timeout=0.001, allowed_destination=zenoh.Locality.SESSION_LOCAL)
