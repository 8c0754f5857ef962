"""Epochs as nodes live through them: joining, leaving, new keys, another committee, other rules."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.reputation import NEWCOMER

NODES = 4
OWNER, JOINER, NEW_KEY = (demo_key(11, index) for index in (NODES + 1, NODES, NODES + 2))


@pytest.fixture
def owned(new_world):
    """A federation with an owner and room for more nodes, after its first round."""
    world = new_world(config={"depth": 3}, owner=OWNER.address)
    world.start()
    world.run(1)
    return world


@pytest.mark.ci
@pytest.mark.threat("N14", "N13")
def test_who_joins_is_on_the_committee_of_the_next_epoch_and_without_weight_at_first(owned) -> None:
    after = replace(owned.config, committee=(1, 2, 3, 4), min_updates=3)
    owned.announce(after, {4: JOINER.address})
    owned.run(2)
    owned.assert_one_history()
    assert owned.view().epoch.config_hash == owned.config.hash(), "an epoch never begins within a round"
    owned.run(3, until=lambda: owned.view().epoch.number == 1)
    assert owned.steps().count("open epoch") == 1
    owned.start(4)
    owned.run(3)
    owned.assert_one_history()
    view = owned.view()
    assert (view.committee, view.epoch.min_updates, view.members[4]) == ((1, 2, 3, 4), 3, JOINER.address)
    assert owned.reasons(3) == ["admitted"] * 5
    weights = [verdict.weight for verdict in owned.verdicts(3)]
    assert weights[4] == 0
    assert all(weights[:4])
    owned.run(4)
    owned.assert_one_history()
    assert owned.agents[4].reputations()[4].trainer.value > NEWCOMER.trainer.value
    signers = {p.index for p in owned.seen if p.step == "certify" and p.round == 4}
    assert 0 not in signers
    assert 4 in signers


@pytest.mark.ci
@pytest.mark.threat("N14")
def test_a_node_that_leaves_is_absent_and_a_new_key_keeps_index_and_reputation(owned) -> None:
    before = owned.agents[0].reputations()
    after = replace(owned.config, committee=(0, 1, 2))
    owned.announce(after, {2: NEW_KEY.address, 3: VACANT})
    owned.run(2)
    owned.run(3, asleep={2, 3}, until=lambda: owned.view().epoch.number == 1)
    owned.stop(3)
    with pytest.raises(ConfigurationError, match="is not that of member 2"):
        owned.agents[2].step()
    owned.keys[2] = NEW_KEY
    owned.start(2)
    owned.run(3)
    owned.assert_one_history()
    assert owned.reasons(3) == ["admitted", "admitted", "admitted", "absent"]
    assert owned.agents[0].reputations()[2].trainer.a > before[2].trainer.a


def _assert_left_once_the_owner_announces_other_rules(owned: Any, obstacle: str) -> None:
    """The epoch has begun; nodes say why they cannot follow it, and go on by rules that they have."""
    owned.run(3, until=lambda: obstacle in " ".join(p.detail for p in owned.seen if p.step == "wait"))
    assert owned.view().epoch.number == 1
    assert [done.round for done in owned.view().certified] == [1, 2]
    owned.announce(owned.config, {})
    owned.run(4)
    owned.assert_one_history()
    assert (owned.view().epoch.number, owned.view().certified[-1].round) == (2, 4)
    assert owned.reasons(4) == ["admitted"] * NODES


@pytest.mark.ci
@pytest.mark.parametrize(
    "change",
    [
        {"windows": "longer"},
        pytest.param({"width": 4}, marks=pytest.mark.slow),
        pytest.param({"prior": 7}, marks=pytest.mark.slow),
    ],
)
@pytest.mark.threat("O3")
def test_a_configuration_that_changes_what_is_fixed_is_not_followed(owned, change) -> None:
    if "windows" in change:
        change = {"windows": replace(owned.config.windows, certify=40)}
    if "width" in change:
        change = {"width": owned.config.width + 1}
    owned.announce(replace(owned.config, **change), {})
    _assert_left_once_the_owner_announces_other_rules(owned, "cannot be followed: an epoch cannot change")


@pytest.mark.threat("O3")
@pytest.mark.slow
def test_a_change_that_contradicts_its_configuration_is_not_followed(owned) -> None:
    after = replace(owned.config, committee=(0, 1, 2))
    owned.store(0).blobs.put(after.to_bytes())
    gateway = owned.gateway(owned.store(0))
    change = replace(owned.announce(after, {}), committee=(0, 1, 2, 3))
    gateway.propose(OWNER, 1, change)
    _assert_left_once_the_owner_announces_other_rules(owned, "the contract enforces")


@pytest.mark.threat("O3")
@pytest.mark.slow
def test_an_epoch_whose_rules_nobody_has_is_left_when_the_owner_announces_others(owned, tmp_path) -> None:
    """Somebody opens it at once, whatever the nodes think of it. An auditor needs no such rules either."""
    change = Change(bytes(range(32)), 2, owned.config.committee, (), ())
    gateway = owned.gateway(owned.store(0))
    gateway.propose(OWNER, 1, change)
    owned.run(2)
    gateway.wait_for_block(owned.view().end + 1)
    gateway.open_epoch(OWNER, 1, change)
    _assert_left_once_the_owner_announces_other_rules(owned, "nobody has the rules 0x000102")
    write_bundle(read_history(gateway, owned.deployed_in, owned.agents[0].fetch), tmp_path / "bundle.zip")
    report = verify_bundle(tmp_path / "bundle.zip")
    assert report.passed, report.verdict


@pytest.mark.slow
def test_a_configuration_that_nobody_has_stops_the_round_and_nothing_else(owned) -> None:
    after = replace(owned.config, min_updates=3)
    document = after.to_bytes()
    change = owned.announce(after, {})
    for index in range(NODES):
        owned.store(index).blobs._path(change.config_hash).unlink(missing_ok=True)
    owned.run(2)
    heads = owned.gateway().block_number()
    owned.run(3, until=lambda: owned.gateway().block_number() > heads + 5)
    assert "wait" in owned.steps()
    owned.store(3).blobs.put(document)
    owned.run(4)
    owned.assert_one_history()
    assert owned.view().certified[-1].config_hash == after.hash()


@pytest.mark.ci
def test_a_branch_without_the_epoch_is_followed_too(owned) -> None:
    owned.announce(replace(owned.config, min_updates=3), {})
    owned.run(2)
    snapshot = owned.gateway()._rpc.call("evm_snapshot")
    owned.run(3, until=lambda: all(agent.view.epoch.number == 1 for agent in owned.agents.values()))
    assert owned.gateway()._rpc.call("evm_revert", snapshot)
    owned.gateway()._rpc.call("anvil_mine", hex(3))  # a shorter branch looks like an endpoint that lags
    for agent in owned.agents.values():
        agent.step(0)
        assert agent.view.epoch.number == 0
    owned.run(3)
    owned.assert_one_history()
    assert owned.view().epoch.number == 1
