"""Rounds with hidden updates: the sum is exact, and a node keeps no secret longer than it must."""

from __future__ import annotations

from dataclasses import replace

import pytest
from node.rounds.conftest import OWNER
from support.federations.secure_world import Numbers, opened_sums, secure, total_of

from ledgerfed.errors import ConfigurationError
from ledgerfed.node.rounds.task import EveryRound
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.protocol.manifest import Conduct
from ledgerfed.protocol.transcript import Phase


@pytest.mark.ci
def test_nodes_certify_the_exact_sums_and_the_models_of_a_run_in_memory(new_world):
    world, members = secure(new_world, nodes=5)
    world.start()
    world.run(2)

    world.assert_one_history()
    assert [opened.total for opened in opened_sums(world)] == [
        total_of(own.made[k] for own in members.values()) for k in range(2)
    ]
    assert world.reasons(2) == ["admitted"] * 5
    last = world.agents[4].manifests()[-1]
    assert (last.sums.batch, last.sums.roster, last.sums.cases) == (2, (0, 1, 2, 3, 4), 15)
    assert [holder.conduct for holder in last.scorers] == [Conduct.HEARD] * 4
    run = SumRun(world.config, [Numbers() for _ in members])
    assert [run.play().model.hash() for _ in range(2)] == [m.model for m in world.agents[0].manifests()]
    assert run.reputations == last.reputations


@pytest.mark.ci
@pytest.mark.threat("H1")
def test_no_share_is_left_in_any_directory_once_its_batch_is_over(new_world):
    world, _ = secure(new_world)
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SCORED)
    shares = [share for agent in world.agents.values() for share in agent.task.dealer._shown.shares]

    def stored():
        files = [path.read_bytes() for path in world.directory.rglob("*") if path.is_file()]
        return sum(any(share[32:96] in data for data in files) for share in shares)

    assert stored() == len(shares) == 16
    world.run(1)
    assert stored() == 0


@pytest.mark.ci
def test_too_few_members_with_a_batch_spend_nothing_and_send_no_transaction(new_world):
    world, members = secure(new_world)
    members[0].batches = members[1].batches = 1
    world.start()
    world.run(1)
    world.run(2, until=lambda: world.view().is_idle(world.view().block - 20))

    assert (world.view().round, world.phase()) == (2, Phase.OPEN)
    assert [*world.agents[3].task._spendings.spent().spans] == ["0"]
    assert world.steps(0).count("no update") == 1

    members[1].batches = 2
    world.run(2)
    assert opened_sums(world)[-1].total == total_of(members[index].made[1] for index in (1, 2, 3))


def test_a_node_whose_task_makes_open_updates_does_not_start_in_a_secure_federation(new_world):
    world, _ = secure(new_world)
    world.tasks[0] = lambda node: EveryRound(node.chain, None)
    with pytest.raises(ConfigurationError, match="are hidden, and this node's task makes others"):
        world.start(0)


@pytest.mark.ci
@pytest.mark.threat("H1")
@pytest.mark.parametrize("voters", [(), (0, 1, 2)], ids=["owner", "quorum"])
def test_members_deal_to_a_new_key_only_if_a_quorum_has_seated_it(new_world, voters):
    world, members = secure(new_world, owner=OWNER.address, config={"depth": 3})
    world.start()
    world.announce(replace(world.config, committee=(0, 1, 2, 4)), {4: world.key(4).address}, voters)
    world.run(
        2,
        until=lambda: (
            (world.view().epoch.number == 1 and world.view().is_idle(world.view().block))
            or world.view().round > 2
        ),
    )

    refusals = [one for one in world.seen if "the owner alone brought in member 4" in one.detail]
    refusals = [one for one in refusals if "is announced" not in one.detail]
    assert len(refusals) == (0 if voters else 4)
    assert [len(own.made) for own in members.values()] == [2 if voters else 1] * 4
