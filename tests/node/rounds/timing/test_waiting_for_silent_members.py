"""For whom a round no longer waits. Members 0 to 4 are the committee, and member 5 has left."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.node.rounds.timing import Timing
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.protocol.change import VACANT
from ledgerfed.transport.node_transport import NodeTransport

ALL = range(5)


def node_hearing(silences, **config):
    """Return member 0, at which others have been silent for so many seconds, by index."""
    transport, node = Mock(spec=NodeTransport), Mock()
    transport.sights.return_value = [SimpleNamespace(index=k, silent=silences.get(k, 0.1)) for k in ALL[1:]]
    node.chain.config = SimpleNamespace(**{"roster": (), "summands": ALL, "has_descent": False} | config)
    node.chain.view.members = (*(bytes([index + 1]) * 20 for index in ALL), VACANT)
    node.chain.view.committee = tuple(ALL)
    node.timing = Timing(node.chain, node.inbox, transport)
    node.timing.should_wait = lambda **_: True
    return node


def awaits_leaf(node, awaited=None):
    relayer = Relayer.of(node, Mock(), seeing=Mock(), pacing=None, awaited=lambda: awaited)
    return not relayer._is_wait_for_leaves_over({0, 1, 2, 3}, has_time=True)


def awaits_update(node):
    node.inbox.pool.effective_leaves.return_value = dict.fromkeys(ALL)
    node.inbox.pool.openings = dict.fromkeys(ALL[:4])
    return Validator.of(node, Mock(pacing=None))._awaits_updates()


@pytest.mark.parametrize(("silent", "is_awaited"), [(0.1, True), (19, True), (None, True), (21, False)])
def test_only_a_member_that_was_heard_and_has_long_been_silent_is_not_waited_for(silent, is_awaited):
    node = node_hearing({4: silent})
    assert (awaits_leaf(node), awaits_update(node)) == (is_awaited, is_awaited)


def test_a_silent_member_is_waited_for_if_a_sum_or_a_fit_needs_it():
    of_sums, of_fit = node_hearing({4: 1000}, roster=("any",)), node_hearing({4: 1000}, has_descent=True)
    assert awaits_leaf(of_sums)
    assert awaits_update(of_sums)
    assert awaits_leaf(of_fit, awaited=ALL)
    assert awaits_update(of_fit)


def test_a_node_that_hears_no_quorum_gives_nobody_up():
    assert node_hearing({3: 1000, 4: 1000}).timing.away() == set()
