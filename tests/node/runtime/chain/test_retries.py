"""A node tries again, and within minutes."""

from unittest.mock import Mock

import pytest

from ledgerfed.errors import ChainAwayError
from ledgerfed.node.runtime import repeating
from ledgerfed.node.runtime.chain.access import ChainAccess
from ledgerfed.node.runtime.running import Again
from ledgerfed.transport.crowd import crowd_factor


def test_a_message_among_100_members_is_repeated_every_five_minutes(monkeypatch):
    now = 0.0
    monkeypatch.setattr(repeating, "time", Mock(monotonic=lambda: now))
    repeater = repeating.Repeater(Mock(crowd_factor=crowd_factor(100)), "ballot", 0, longest=120)
    for _ in range(12):
        now += repeater.pause() + 1
        repeater.say(b"vote")
    assert repeater.pause() == pytest.approx(300)


def test_a_node_connects_again_if_the_line_to_an_outside_chain_breaks_at_its_start(tmp_path, monkeypatch):
    monkeypatch.setattr(ChainAccess, "_embedded", lambda *_: None)
    control = Mock()
    with pytest.raises(Again), ChainAccess(tmp_path, control)._awaited(Mock()):
        raise ChainAwayError("no answer")
    control.tell.once.assert_called_once_with("waiting", "connecting to the chain again: no answer")
