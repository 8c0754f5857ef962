"""An honest node whose update the gates would refuse commits nothing, says why, and stays a validator."""

from __future__ import annotations

from dataclasses import fields, replace

import pytest
from node.rounds.conftest import NODES, WINDOWS, same
from node.rounds.secure.test_min_cohort import LEAST, Table, federation, shown
from node.rounds.test_risk import basis, cohort, said
from node.rounds.timing.test_round_trigger import IDLE, Growing, pass_blocks, run_to_certificate, transactions
from support.forecast.spoiled_series import STRICT, exploding

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast import learner as forecast_task
from ledgerfed.tasks.forecast.model.training.local import Reading
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.learner import NodeRisk


@pytest.mark.ci
def test_a_copy_of_an_earlier_round_is_not_sent_and_costs_no_reputation(world, series) -> None:
    world.run(1)
    before = world.agents[0].reputations()[3].trainer
    world.tables[3] = same(Reading((series[0],)))
    world.start(3)
    world.run(2)
    assert world.reasons(2) == ["admitted", "admitted", "admitted", "absent"]
    assert world.agents[0].reputations()[3].trainer.b <= before.b
    assert {"score", "reveal", "certify"} <= set(world.steps(3, 2))
    assert "commit" not in world.steps(3, 2)
    (why,) = said(world, 3, "sit out")
    assert "V6:copy" in why
    assert why.endswith("(node 0); give only rows that no other member trains on")
    assert world.agents[3].under_way()["sits_out"] == {"round": 2, "why": why}


@pytest.mark.ci
def test_a_series_that_spoils_the_sum_is_left_out_and_the_member_is_admitted(new_world, series) -> None:
    world = new_world(config={"gates": STRICT})
    world.tables[0] = same(Reading((series[0], exploding(), series[4])))
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * NODES
    (note,) = said(world, 0, "left out")
    assert note.startswith("'runaway' is left out: with it the others would reject the update at gate V5")


@pytest.mark.ci
def test_a_member_that_sits_out_starts_no_rounds_and_returns_once_its_table_is_right(new_world) -> None:
    world, broken = new_world(config={"gates": STRICT}, news_rows=1), [Reading((exploding(),))]
    tables = {index: Growing(index) for index in range(NODES)}
    world.tables = tables | {3: lambda: broken[0] if broken else tables[3]()}
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted", "admitted", "admitted", "absent"]
    pass_blocks(world, IDLE)
    assert (world.view().round, transactions(world, IDLE - 1)) == (2, 0)
    assert world.steps(3).count("sit out") == 2, "once a round"
    broken.clear()
    for table in tables.values():
        table.rows += 5
    run_to_certificate(world, 2)
    assert world.reasons(world.view().certified[-1].round) == ["admitted"] * NODES
    assert world.agents[3].under_way()["sits_out"] is None


@pytest.mark.slow
def test_an_update_that_was_never_sent_does_not_count_as_the_last_one(new_world, monkeypatch) -> None:
    """Otherwise the third table would seem to differ enough, and show its one new series."""

    def refuse(start, update):
        if start.index == 0:
            raise InvalidValueError("refused")
        return update

    own = Table(dict.fromkeys(range(LEAST), 160))
    world = federation(new_world, own, min_series=LEAST)
    world.run(1)
    own.rows = dict.fromkeys(range(3 * LEAST), 160)
    with monkeypatch.context() as patch:
        patch.setattr(forecast_task, "unless_refused", refuse)
        world.run(2)
    own.rows = dict.fromkeys(range(LEAST + 1), 160)
    world.run(3)
    assert world.reasons(2)[0] == "absent"
    assert shown(world, 3)[0] == shown(world, 1)[0]


def test_risk_sites_whose_steps_are_too_large_say_so_and_spend_no_gas(new_world) -> None:
    config = risk_configuration("sites", basis(), NODES)
    config = replace(config, windows=WINDOWS, gates=replace(config.gates, max_payload_bytes=16))
    tasks = {
        site: lambda node, site=site: NodeRisk(node, basis(), lambda: cohort(site, 120))
        for site in range(NODES)
    }
    world = new_world(config={f.name: getattr(config, f.name) for f in fields(config) if f.init}, tasks=tasks)
    world.start()
    pass_blocks(world, IDLE)
    assert "V4:undecodable" in said(world, 3, "sit out")[0]
    assert "commit" not in world.steps()
    assert (world.view().round, transactions(world, IDLE // 2)) == (1, 0)
