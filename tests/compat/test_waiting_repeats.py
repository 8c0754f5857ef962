"""What a program of 0.3.0 could say about repeated messages."""

import pytest

from ledgerfed.transport import in_process


def test_a_peer_that_lets_repeats_wait_still_gets_each_message():
    transport = in_process.InProcessTransport()
    transport.subscribe("news", 1)
    with pytest.warns(FutureWarning, match="let_repeats_wait is deprecated") as warned:
        transport.let_repeats_wait(1, wait=True)
    assert warned[0].filename == __file__
    for _ in range(2):
        transport.publish("news", 0, b"same")
    assert [message.data for message in transport.receive("news", 1)] == [b"same"] * 2


def test_an_inbox_keeps_its_released_names():
    inbox = in_process.Inbox()
    assert (inbox.repeats_wait, in_process.RECENT) == (False, 256)
    inbox.repeats_wait = True
    assert inbox.repeats_wait
