"""The released ways to make an agent and its task play rounds with today's nodes."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from support.federations.secure_world import secure

from ledgerfed.errors import ConfigurationError, FitError
from ledgerfed.forecasting.training.update import honest_update
from ledgerfed.models import load_family
from ledgerfed.node import NodeAgent
from ledgerfed.node.secure.sums import NodeSums
from ledgerfed.tasks.forecast.learner import forecast_task

PROTOCOL = "update scores renew may_send may_score news without_news is_finished"


def released_task(rows, closed):
    """Return what makes a task with the methods of the released protocol, and without a base class."""

    def make(node):
        task = forecast_task(rows, family=load_family("ar"), news_rows=0)(node)
        methods = {name: getattr(task, name) for name in PROTOCOL.split()}
        return SimpleNamespace(**methods, close=lambda: closed.append(node.index))

    return make


@pytest.mark.ci
def test_agents_that_are_given_rows_or_a_task_without_a_base_class_play_a_round(world) -> None:
    ports = [world.agents[index].node.ports for index in range(3)]
    config, block, family, closed = world.config, world.deployed_in, load_family("arx"), []
    with pytest.warns(FutureWarning, match=r"NodeAgent\(rows, family\)") as warned:
        first = NodeAgent(config, 0, ports[0], world.rows(0), family, block, honest_update, print, 0)
    assert [warning.filename for warning in warned] == [__file__]
    with pytest.warns(FutureWarning, match=r"NodeAgent\(rows, family\)"):
        second = NodeAgent(
            config, 1, ports[1], rows=world.rows(1), family=None, deployed_in=block, news_rows=0
        )
    with pytest.warns(FutureWarning, match="for_task"):
        third = NodeAgent.for_task(config, 2, ports[2], released_task(world.rows(2), closed), block)
    world.agents.update({0: first, 1: second, 2: third})
    world.run(1)
    world.assert_one_history()
    assert world.reasons(1) == ["admitted"] * 4
    assert first.local_model().family.name == "arx"
    assert first.personal_model().shape == (world.series[0].train.X.shape[1],)
    with pytest.raises(FitError, match="a task of its own"):
        third.local_model()
    assert not third.has_more_to_tell()
    third.task.close()
    assert closed == [2]


@pytest.mark.ci
def test_a_sum_task_is_taken_without_summands(new_world) -> None:
    world, members = secure(new_world)
    renewed = []
    world.tasks[0] = lambda node: NodeSums(node, members[0], lambda: renewed.append(True))
    with pytest.warns(FutureWarning, match="Summands"):
        world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4
    assert renewed


def test_a_task_with_shards_does_not_start_where_the_scheme_has_none(world) -> None:
    def with_pacing(node):
        task = forecast_task(world.rows(0))(node)
        task.pacing = object()
        return task

    world.tasks[0] = with_pacing
    with pytest.raises(ConfigurationError, match="have no shards, and this node's task makes others"):
        world.start(0)
