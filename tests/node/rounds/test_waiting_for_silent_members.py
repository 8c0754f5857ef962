"""For whose leaves a relayer waits."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.protocol.change import VACANT
from ledgerfed.transport.node_transport import NodeTransport


def is_wait_over(silent, *, awaited=None, roster=()):
    """Members 0 to 3 have sent leaves, 4 has been `silent` for so many seconds, and 5 has left."""
    transport = Mock(spec=NodeTransport)
    transport.sights.return_value = [
        SimpleNamespace(index=index, silent=silent if index == 4 else 0.1) for index in range(1, 5)
    ]
    node = Mock(ports=Mock(transport=transport))
    node.chain.config = SimpleNamespace(roster=roster, summands=range(5))
    node.chain.view.members = (*(bytes([index + 1]) * 20 for index in range(5)), VACANT)
    relayer = Relayer.of(node, Mock(), seeing=Mock(), pacing=None, awaited=lambda: awaited)
    return relayer._is_wait_for_leaves_over({0, 1, 2, 3}, has_time=True)


@pytest.mark.parametrize(("silent", "is_over"), [(0.1, False), (19, False), (None, False), (21, True)])
def test_only_a_member_that_was_heard_and_has_long_been_silent_is_not_waited_for(silent, is_over):
    assert is_wait_over(silent) is is_over


def test_a_silent_member_is_waited_for_if_a_sum_or_a_fit_needs_it():
    assert not is_wait_over(1000, roster=("any",))
    assert not is_wait_over(1000, awaited=range(5))
