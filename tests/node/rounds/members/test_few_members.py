"""Nodes of a federation that has, or comes down to, two or three members."""

from dataclasses import replace

import pytest
from node.rounds.conftest import OWNER, key
from node.rounds.members.test_terms import accept, home, next_certified, until_idle_in
from support.federations.secure_world import opened_sums, secure, total_of

from ledgerfed.membership.consent import TermsFile, open_offers
from ledgerfed.node.simulation.federation import TaskMember
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.manifest import Conduct

pytestmark = pytest.mark.integration
THREE = {"committee": (0, 1, 2), "rules": 7}


def test_a_third_member_without_rows_commits_to_no_scores_and_the_others_go_on(new_world):
    world = new_world(
        config=THREE, nodes=3, tasks={2: TaskMember("idle", None, key(2), silent=True).node_task}
    )
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted", "admitted", "absent"]
    assert [scorer.conduct for scorer in world.agents[0].manifests()[0].scorers] == [Conduct.HEARD] * 3


@pytest.mark.slow
def test_two_of_three_open_no_update_without_the_third_and_go_on_once_the_owner_has_removed_it(new_world):
    world = new_world(config=THREE, nodes=3, owner=OWNER.address)
    world.start(0, 1)
    world.run(1)
    assert "commit" in world.steps()
    assert (world.view().certified, "open" in world.steps()) == ((), False)
    world.announce(replace(world.config, committee=(0, 1)), {2: VACANT})
    assert world.reasons(next_certified(world)) == ["admitted", "admitted", "absent"]


@pytest.mark.slow
def test_secure_sums_shrink_to_three_and_only_with_consent_to_two(new_world):
    world, members = secure(new_world, config={"min_updates": 3}, owner=OWNER.address)
    world.start()
    for index, agent in world.agents.items():
        agent.node.consenting._file = TermsFile(home(world, index))
    next_certified(world)

    def change(committee, registry, voters):
        after = replace(world.config, committee=committee, min_updates=min(3, len(committee)), rules=7)
        world.announce(after, registry, voters=voters)

    def assert_next_sum_of(*roster):
        while opened_sums(world)[-1].roster != roster:
            next_certified(world)
        batches = zip(*(members[index].made for index in roster), strict=False)
        assert opened_sums(world)[-1].total in map(total_of, batches)

    change((0, 1, 2), {3: VACANT}, voters=(0, 1, 2))
    world.stop(3)
    assert_next_sum_of(0, 1, 2)

    change((0, 1), {2: VACANT}, voters=(0, 1, 2))
    world.stop(2)
    until_idle_in(world, 2)
    [offer] = open_offers(home(world, 0))
    assert "can read every update falls from 2 to 1" in offer.what
    accept(world, 0)
    began = world.view().block
    world.run(99, until=lambda: world.view().block > began + 30)
    assert len(opened_sums(world)[-1].roster) == 3
    accept(world, 1)
    assert_next_sum_of(0, 1)
