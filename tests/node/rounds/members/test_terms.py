"""A node sends nothing under an epoch that discloses more than its member has accepted."""

from __future__ import annotations

from dataclasses import replace

import pytest
from node.rounds.conftest import OWNER
from node.rounds.secure import test_min_cohort as cohort
from node.rounds.test_network_task import Sites
from support.federations.secure_world import secure

from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.membership.consent import TermsFile, open_offers
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.network.basis import Training
from ledgerfed.tasks.network.gossip import Gossiping

pytestmark = pytest.mark.integration

SENT = {"commit", "open", "score", "reveal"}


def home(world, index):
    return world.directory / str(index)


def people(new_world, *, with_files=True, **options):
    """Member 0 has one person, and the federation asks for three."""
    rules = {"basis": canonical_json(cohort.PUBLIC_UNITS.document()), "min_series": 3}
    world = new_world(config=rules, owner=OWNER.address, **options)
    others = {i: cohort.Table(dict.fromkeys(range(10 * i, 10 * i + 3 + i), 160)) for i in (1, 2, 3)}
    world.tables = {0: cohort.Table({0: 160}), **others}
    if with_files:
        world.wrap = lambda index, ports: replace(ports, terms=TermsFile(home(world, index)))
    world.start()
    return world


def until_idle_in(world, epoch):
    def is_idle():
        return all(
            a.view.epoch.number == epoch and a.view.is_idle(a.view.block) for a in world.agents.values()
        )

    world.run(99, until=is_idle)


def next_certified(world):
    done = len(world.view().certified)
    world.run(99, until=lambda: all(len(a.view.certified) > done for a in world.agents.values()))
    return world.view().certified[done].round


def accept(world, *indices):
    for index in indices:
        (offer,) = open_offers(home(world, index))
        TermsFile(home(world, index)).accept(offer.id)


@pytest.mark.ci
@pytest.mark.threat("O5")
def test_a_single_person_is_not_read_after_the_owner_lowers_min_series_until_the_member_accepts(new_world):
    world = people(new_world)
    world.announce(replace(world.config, min_series=1), {})
    world.agents[0].step()
    (announced,) = open_offers(home(world, 0))
    assert (announced.in_force, "(min_series) falls from 3 to 1" in announced.what) == (False, True)

    until_idle_in(world, 1)
    (offer,) = open_offers(home(world, 0))
    assert (offer.in_force, offer.id) == (True, announced.id)
    assert offer.id in world.agents[0].under_way()["sits_out"]["why"]
    told = [p.detail for p in world.seen if (p.index, p.step) == (0, "terms")]
    assert told == [f"{one.what} {one.remedy}" for one in (announced, offer)]
    assert not SENT & set(world.steps(round_number=world.view().round))

    accept(world, 1, 2, 3)
    world.config = replace(world.config, min_series=1)  # as its federation file says by now
    world.start(0)
    assert world.reasons(next_certified(world)) == ["absent", "admitted", "admitted", "admitted"]
    assert not SENT & set(world.steps(0))

    accept(world, 0)
    number = next_certified(world)
    assert cohort.level(cohort.shown(world, number)[1]) == pytest.approx(cohort.mean(0), abs=0.05)
    assert (open_offers(home(world, 0)), world.agents[0].under_way()["sits_out"]) == ((), None)


@pytest.mark.ci
@pytest.mark.threat("O5")
def test_a_member_without_a_record_keeps_its_first_terms_though_a_quorum_voted_and_goes_on_once_undone(
    new_world,
):
    world = people(new_world, with_files=False)
    first = world.config
    world.announce(replace(first, min_series=2), {}, voters=(1, 2, 3))
    until_idle_in(world, 1)
    world.config, said = replace(first, min_series=2), len(world.seen)
    world.start()  # as after an upgrade from a release that kept no terms
    world.gateway().wait_for_block(world.gateway().block_number() + 1)
    until_idle_in(world, 1)
    assert {p.index for p in world.seen[said:] if "falls from 3 to 2" in p.detail} == {0, 1, 2, 3}
    assert not SENT & {p.step for p in world.seen[said:]}

    world.announce(replace(first, min_series=4), {})
    assert world.reasons(next_certified(world)) == ["absent", "admitted", "admitted", "admitted"]


def test_an_acceptance_does_not_cover_the_change_that_replaces_it(new_world):
    world = people(new_world)
    world.announce(replace(world.config, min_series=2), {})
    world.agents[0].step()
    (read,) = open_offers(home(world, 0))
    world.announce(replace(world.config, min_series=1), {})
    world.agents[0].step()
    with pytest.raises(NotFoundError, match="`ledgerfed terms` shows what does"):
        TermsFile(home(world, 0)).accept(read.id)

    TermsFile(home(world, 0)).path.write_text("{")
    with pytest.raises(ConfigurationError, match=r"terms\.json is damaged.*move it away"):
        world.agents[0].step()
    assert not world.agents[0].node.consenting.is_given


@pytest.mark.ci
@pytest.mark.threat("O5", "H1")
def test_nothing_is_dealt_to_holders_that_the_owner_chose_until_the_members_accept(new_world):
    world, members = secure(new_world, nodes=5, owner=OWNER.address)
    world.start()
    for index, agent in world.agents.items():
        agent.node.consenting._file = TermsFile(home(world, index))
    world.announce(replace(world.config, committee=(0, 1, 2, 4)), {})
    until_idle_in(world, 1)
    assert [len(own.made) for own in members.values()] == [1] * 5
    (offer,) = open_offers(home(world, 3))
    assert offer.changes[0].startswith("the owner alone made member 4 with the key")

    accept(world, *range(5))
    assert world.reasons(next_certified(world)) == ["admitted"] * 5


@pytest.mark.ci
@pytest.mark.threat("O5")
def test_no_node_follows_an_epoch_with_weaker_privacy_and_each_names_what_it_discloses(new_world):
    world, members = secure(new_world, owner=OWNER.address)
    world.start()
    world.announce(replace(world.config, privacy=replace(world.config.privacy, min_cases=1)), {})
    world.run(99, until=lambda: all("min_cases" in a.node.chain.obstacle for a in world.agents.values()))
    assert "discloses more (the least number of cases" in world.agents[1].node.chain.obstacle
    assert [len(own.made) for own in members.values()] == [1] * 4


def test_a_training_that_began_before_an_epoch_with_gossip_shows_no_neighbour_its_model(new_world):
    node = Sites(new_world).world.agents[0].node
    node.chain.config = replace(node.chain.config, training=Training(gossip_steps=2))

    class Learner:
        def train(self, vector, round_number):
            return "trained alone"

    assert Gossiping(node, Learner()).train(None, 1) == "trained alone"
