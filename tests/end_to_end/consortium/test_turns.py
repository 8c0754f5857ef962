"""Which of a node's studies may begin a round."""

import pytest

from ledgerfed.node.runtime.studies.running.turns import AT_ONCE, LEASE_SECONDS, Round, Turns
from ledgerfed.protocol.transcript import Phase


class Node:
    """Turns on a clock that the test moves; `woken` are the studies that were told that they may begin."""

    def __init__(self):
        self.now, self.woken = 0.0, []
        self.turns = Turns(lambda: self.now)

    def asks(self, study, since=0):
        return self.turns.may_begin(round_of(study, since), lambda: self.woken.append(study))

    def sees(self, study, phase, since=0):
        self.turns.saw(round_of(study, since), phase)


def round_of(study, since):
    return Round(since, bytes([study]) * 20, bytes([since]) * 32)


@pytest.fixture
def full():
    """A node in which the studies from 0 on have taken all places."""
    node = Node()
    assert all(node.asks(study) for study in range(AT_ONCE))
    node.woken.clear()
    return node


def test_the_round_that_has_been_open_longest_gets_the_next_place(full):
    assert [full.asks(20, since=9), full.asks(21, since=5), full.asks(0)] == [False, False, True]
    full.sees(0, None, since=30)
    assert full.woken == [21]
    assert [full.asks(20, since=9), full.asks(21, since=5)] == [False, True]
    full.turns.leave(round_of(1, 0).contract)
    assert full.woken == [21, 20]


@pytest.mark.threat("E5")
def test_endless_studies_let_another_have_its_turn(full):
    assert not full.asks(20, since=1)
    full.sees(0, None, since=2)
    assert not full.asks(0, since=2)
    assert full.asks(20, since=1)


@pytest.mark.threat("E5")
def test_a_round_keeps_its_place_only_while_it_moves_on(full):
    assert not any(full.asks(study) for study in range(20, 20 + AT_ONCE))
    full.now = LEASE_SECONDS - 1
    full.sees(0, Phase.SEALED)
    full.sees(1, Phase.OPEN)
    assert full.woken == []
    full.now = LEASE_SECONDS
    full.sees(1, Phase.OPEN)
    assert full.woken == [*range(20, 20 + AT_ONCE - 1)]
    assert full.asks(1), "it goes on without a place"


def test_a_round_that_another_member_has_begun_waits_for_nothing_and_takes_a_place(full):
    assert not full.asks(20)
    assert not full.asks(21)
    full.sees(20, Phase.OPEN)
    assert full.asks(20)
    full.sees(0, None, since=1)
    assert not full.asks(21)
