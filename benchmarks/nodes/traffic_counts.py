"""Runs `ledgerfed` and counts the messages of studies; `traffic.py` starts it in place of the command.

A message that arrives is a repeat if the node has had the same one from the same sender. SIGUSR1 writes the
counts to `counts.json` in the node's directory.
"""

from __future__ import annotations

import json
import signal
import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ledgerfed.cli import main
from ledgerfed.transport.in_process import InProcessTransport, Message
from ledgerfed.transport.study_transport import StudyTransport

COUNTS: Counter[str] = Counter()
_HAD: set[int] = set()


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


def _write(*_: object) -> None:
    home = Path(sys.argv[sys.argv.index("--dir") + 1])
    (home / "counts.new").write_text(json.dumps(dict(COUNTS)))
    (home / "counts.new").replace(home / "counts.json")


if __name__ == "__main__":
    StudyTransport._deliver = _deliver
    InProcessTransport.request = _answering(InProcessTransport.request)
    signal.signal(signal.SIGUSR1, _write)
    main()
