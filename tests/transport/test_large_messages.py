"""What a neighbour does during a large message blocks no node, which runs in a process of its own here."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest
from support.harness.ports import reserved_port
from support.harness.processes import started
from support.harness.waiting import PATIENCE, until
from support.transport.narrow_line import narrow_line

from ledgerfed.transport import MAX_MESSAGE_BYTES
from ledgerfed.transport.wire import SLOW_SECONDS, Plan, Wire
from ledgerfed.transport.zenoh_threads import NET_THREADS

pytestmark = pytest.mark.integration
ROOT = "ledgerfed/1/aa"
NODE = f"""
import sys
from ledgerfed.transport import wire

wire.STUCK_SECONDS = wire.PAUSE_SECONDS = 60.0  # the line's threads may starve on a busy machine
wire._TIME_OUTS["transport/link/tx/queue/congestion_control/block/wait_before_close"] = int(sys.argv[1])
unanswered = []
node = wire.Wire({ROOT!r}, 1, unanswered.append)
node.follow(wire.Plan(None, tuple(sys.argv[2:])))
for size in sys.stdin:
    node.put(bytes(int(size)), b"")
"""


def neighbour(stack, index):
    """Return a node's neighbour, the sizes of what it has `heard`, and how often it has `lost` its link."""
    one = SimpleNamespace(heard=[], lost=0, port=reserved_port())

    def count_losses():
        one.lost += bool(one.heard)

    wire = Wire(ROOT, index, lambda message: one.heard.append(len(message.payload)), count_losses)
    one.wire = stack.enter_context(closing(wire))
    wire.follow(Plan(f"tcp://127.0.0.1:{one.port}"))
    return one


@pytest.fixture
def sending(seconds):
    """A node with two neighbours, which has `seconds` to send its largest message to the `slow` one."""
    line = SimpleNamespace(rest=0.0, ended=threading.Event())
    with ExitStack() as stack:
        slow, other = neighbour(stack, 0), neighbour(stack, 2)
        ports = stack.enter_context(narrow_line(slow.port, line)), other.port
        urls = (f"tcp://127.0.0.1:{port}" for port in ports)
        command = sys.executable, "-c", NODE, str(int(1_000_000 * seconds)), *urls
        bare = {name: value for name, value in os.environ.items() if name != "ZENOH_RUNTIME"}
        node = stack.enter_context(started(command, stdin=subprocess.PIPE, bufsize=0, env=bare))
        until(lambda: node.stdin.write(b"0\n") and slow.heard and other.heard, needs=[node], pause=0.1)
        line.rest = 0.004
        node.stdin.write(b"%d\n" % MAX_MESSAGE_BYTES)
        until(lambda: line.carried > 200_000, needs=[node])
        yield SimpleNamespace(slow=slow, other=other, node=node, line=line)


@pytest.mark.ci
@pytest.mark.parametrize("seconds", [60])
@pytest.mark.parametrize("requests", [1, NET_THREADS - 2])
def test_a_large_message_crosses_a_slow_link_while_requests_time_out(sending, requests):
    slow, other = sending.slow, sending.other
    for _ in range(requests):
        slow.wire.get(1, b"", b"", 0.05)
    until(lambda: all(MAX_MESSAGE_BYTES in one.heard for one in (slow, other)) or slow.lost or other.lost)
    assert (slow.lost, other.lost) == (0, 0)


@pytest.mark.ci
@pytest.mark.parametrize("seconds", [SLOW_SECONDS])
def test_a_neighbour_that_hangs_up_during_a_large_message_costs_no_other_link(sending):
    """It stops sending, which ends the link, and takes nothing more."""
    sending.line.rest = PATIENCE
    time.sleep(0.5)  # the node's buffers fill
    sending.line.dialled.shutdown(socket.SHUT_WR)
    sending.node.stdin.write(b"5\n")
    until(lambda: 5 in sending.other.heard or sending.other.lost)
    assert not sending.other.lost
