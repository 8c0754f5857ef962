"""Thresholds count different, entitled members."""

from __future__ import annotations

import pytest

from ledgerfed.protocol.configuration_checks import MAX_COMMITTEE
from ledgerfed.protocol.quorum import at_least, faults_among, honest_majority, one_honest, quorum


@pytest.mark.parametrize(
    ("seats", "needed"), [(1, (1, 1, 1)), (3, (1, 1, 3)), (4, (2, 3, 3)), (6, (2, 3, 5)), (7, (3, 5, 5))]
)
def test_the_thresholds_of_a_committee(seats, needed):
    assert tuple(kind(range(seats)).needed for kind in (one_honest, honest_majority, quorum)) == needed


def test_two_quorums_share_an_honest_member_and_the_honest_make_one():
    for seats in range(1, MAX_COMMITTEE + 1):
        needed, faults = quorum(range(seats)).needed, faults_among(seats)
        assert 2 * needed - seats > faults
        assert needed <= seats - faults


def test_a_member_counts_once_and_a_stranger_never():
    threshold = quorum((0, 2, 4, 6))
    spoken = [0, 0, 2, 2, 2, 1, 7]
    assert (threshold.counted(spoken), threshold.missing(spoken)) == ({0, 2}, 1)
    assert not threshold.is_met(spoken)
    assert threshold.is_met([*spoken, 6])
    assert threshold.missing([0, 2, 4, 6]) == 0


def test_one_key_at_two_seats_counts_once_and_lowers_no_threshold():
    threshold = quorum((b"a", b"a", b"a", b"b"))
    assert (threshold.needed, threshold.count([b"a", b"a", b"a", b"b"])) == (3, 2)


def test_a_member_that_lost_its_right_lowers_no_threshold():
    threshold = quorum(range(4)).without([3])
    assert not threshold.is_met([1, 2, 3])
    assert threshold.is_met([0, 1, 2])


def test_members_agree_on_what_enough_of_them_have_said():
    said = [(0, "twice"), (0, "twice"), (9, "twice"), (1, "b"), (2, "a"), (0, "a"), (2, "b")]
    assert at_least(2, range(3)).agreed(said) == ["b", "a"]
