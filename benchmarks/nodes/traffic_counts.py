"""Runs `ledgerfed` and counts the messages of studies; `traffic.py` starts it in place of the command.

A message that arrives is a repeat if the node has had the same one from the same sender. SIGUSR1 writes the
counts to `counts.json` in the node's directory. SLOWER in the environment stretches the time between
blocks, and the node's pauses and timeouts, by that factor.
"""

from __future__ import annotations

import importlib
import json
import os
import signal
import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ledgerfed.cli import main
from ledgerfed.transport import wire
from ledgerfed.transport.in_process import InProcessTransport, Message
from ledgerfed.transport.study_transport import StudyTransport

COUNTS: Counter[str] = Counter()
_HAD: set[int] = set()
_TIMES = {
    "node.rounds.service": ["TICK_SECONDS"],
    "node.rounds.poll_schedule": ["SHORTEST_PAUSE", "WATCHING_PAUSE"],
    "node.runtime.chain.access": ["POLL_SECONDS"],
    "node.runtime.health.state_reporter": ["POLL_SECONDS", "AWAY_SECONDS"],
    "node.runtime.studies.agreement": ["POLL_SECONDS"],
    "node.runtime.studies.runner": ["POLL_SECONDS"],
    "transport.peer_tracker": ["HELLO_SECONDS", "QUICK_SECONDS"],
    "transport.study_transport": ["KEY_SECONDS"],
    "transport.wire": ["STUCK_SECONDS", "PAUSE_SECONDS"],
    "transport.zenoh_transport": ["REQUEST_SECONDS", "RENEW_SECONDS", "HELLO_SECONDS", "LONGEST_PAUSE"],
}


def _count(kind: str, topic: str, data: bytes) -> None:
    COUNTS.update({f"{kind} {topic}": 1, f"{kind} {topic} bytes": len(data)})


def _deliver(transport: StudyTransport, message: Message) -> None:
    _count("repeat" if hash(message) in _HAD else "new", message.topic, message.data)
    _HAD.add(hash(message))
    InProcessTransport._deliver(transport, message)


def _answering(plain: Callable[..., bytes]) -> Callable[..., bytes]:
    def request(transport: InProcessTransport, peer: int, protocol: str, *given: Any) -> bytes:
        answer = plain(transport, peer, protocol, *given)
        _count("answer", protocol, answer)
        return answer

    return request


def _stretch(factor: float) -> None:
    hosting = importlib.import_module("ledgerfed.node.runtime.chain.hosting")
    hosting.BLOCK_SECONDS = {chain: factor * seconds for chain, seconds in hosting.BLOCK_SECONDS.items()}
    for key in ("lease", "queue/congestion_control/block/wait_before_close"):
        wire._SETTINGS[f"transport/link/tx/{key}"] = round(
            factor * wire._SETTINGS[f"transport/link/tx/{key}"]
        )
    for path, names in _TIMES.items():
        module = importlib.import_module(f"ledgerfed.{path}")
        for name in names:
            setattr(module, name, factor * getattr(module, name))


def _write(*_: object) -> None:
    home = Path(sys.argv[sys.argv.index("--dir") + 1])
    (home / "counts.new").write_text(json.dumps(dict(COUNTS)))
    (home / "counts.new").replace(home / "counts.json")


if __name__ == "__main__":
    StudyTransport._deliver = _deliver
    InProcessTransport.request = _answering(InProcessTransport.request)
    if (slower := float(os.environ.get("SLOWER", "1"))) != 1:
        _stretch(slower)
    signal.signal(signal.SIGUSR1, _write)
    main()
