"""`NodeContext` has the members that it had in a release, and roles still take it whole."""

from __future__ import annotations

import pytest

from ledgerfed.forecasting.training.update import honest_update
from ledgerfed.node.challenger import Challenger
from ledgerfed.node.recovery import Recovery
from ledgerfed.node.relayer import Relayer
from ledgerfed.node.round_trigger import News
from ledgerfed.node.statements import Statements
from ledgerfed.node.trainer import Trainer
from ledgerfed.node.validator import Validator
from ledgerfed.node.witnesses import Witnesses
from ledgerfed.tasks.forecast.local_data import OwnRows
from ledgerfed.tasks.forecast.min_cohort import SeriesBehind

RELEASED = """actions_taken archive ask ask_validators config fetch find_sealed_set follow has has_payload
head index is_due is_validator last_notebook listen max_evidence_bytes may_propose may_relay note notebook
obstacle ports proposals propose publish_evidence publish_with_backoff quorum_since rank reading recalled
record remembered repeat_for report round_input secret_salt sent should_wait signed silent view"""


def test_the_released_members_are_read_called_and_set_with_a_warning(world) -> None:
    node = world.agents[0].node
    node.follow()
    with pytest.warns(FutureWarning):
        assert [name for name in RELEASED.split() if not hasattr(node, name)] == []
    with pytest.warns(FutureWarning, match="NodeContext.report .* use reporter.report") as warned:
        node.report("hello")
    assert warned[0].filename == __file__
    assert world.steps(0)[-1] == "hello"
    with pytest.warns(FutureWarning, match="use chain.head"):
        node.head = 1234
    assert node.chain.head == 1234


@pytest.mark.ci
@pytest.mark.filterwarnings(r"ignore:\w+\(node\) is deprecated:FutureWarning")
def test_roles_that_are_given_the_whole_context_play_a_round(world) -> None:
    agent = world.agents[world.relayer()]
    node = agent.node
    rows = OwnRows(node, agent.task.rows._read_table, agent.task.rows._family)
    agent.witnesses = Witnesses(node)
    agent._recovery = Recovery(node=node, witnesses=agent.witnesses)
    behind = SeriesBehind(node, rows)
    agent._news = News(node, rows, behind, enough=0)
    agent._statements = Statements(node, bytes)
    agent._trainer = Trainer(node, rows, behind, agent.witnesses, agent._statements, honest_update)
    agent._validator = Validator(node, rows)
    agent._relayer = Relayer(node, agent._validator)
    agent._challenger = Challenger(node, agent._validator)
    world.run(1)
    world.assert_one_history()
    assert world.reasons(1) == ["admitted"] * 4
    assert {"commit", "seal", "score", "certify"} <= set(world.steps(agent.index))
