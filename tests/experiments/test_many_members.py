"""What is said of federations of many members is measured on rounds like those of real ones."""

from __future__ import annotations

from collections import Counter

import numpy as np
import pytest

from experiments.many_members.__main__ import report
from experiments.many_members.costs import Costs, measure
from experiments.many_members.delays import Net, round_seconds
from experiments.many_members.members import Members, error, found, hostile_share, play
from ledgerfed.node.rounds.messages import EVIDENCE, PAYLOAD, PROPOSAL, RECEIPT, SETTLED, SIGNATURE
from ledgerfed.transport.links import FULL, RING

MEMBERS = 20


@pytest.fixture(scope="module")
def members() -> Members:
    return found(MEMBERS)


@pytest.fixture(scope="module")
def costs(members: Members) -> Costs:
    return measure(members, play(members, 2))


def test_hostile_members_gain_nothing_and_the_others_do(members: Members) -> None:
    assert sorted(members.hostile) == [9, 19]
    outcome = play(members, 2)[-1]
    assert hostile_share(members, outcome) == (0, 0)
    assert error(members, outcome.model) < 1


def test_a_round_has_the_messages_that_real_nodes_send(costs: Costs) -> None:
    """Twenty nodes on a development chain said so many different things on each topic in a round."""
    said = Counter(said.topic for said in costs.said)
    assert said == {EVIDENCE: 68, PAYLOAD: 20, PROPOSAL: 1, RECEIPT: 20, SETTLED: 13, SIGNATURE: 13}


def test_messages_reach_everybody_and_take_longer_around_a_ring(costs: Costs) -> None:
    arrivals = {topology: Net.of(MEMBERS, topology).arrivals(0, 300) for topology in (FULL, RING)}
    assert all(np.isfinite(found).all() for found in arrivals.values())
    assert arrivals[RING].max() > 2 * arrivals[FULL].max()
    ring, committee = Net.of(MEMBERS, RING), range(13)
    assert round_seconds(costs, ring, committee, 1) < round_seconds(costs, ring, committee, 12) <= 12 * 7


def test_the_report_names_what_a_round_costs() -> None:
    told = dict(report(4, 1))
    assert told["gas of a round"] == "134,893"
    assert {"processor seconds of a validator", "processor seconds of a member"} <= told.keys()
