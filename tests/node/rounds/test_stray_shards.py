"""A node deletes the shards that nothing needs, keeps all others, and goes on without moved rounds."""

from __future__ import annotations

from dataclasses import replace

import pytest
from node.rounds.test_network_task import THREE_OF_FOUR, Sites
from support.network.networks import TinyClient

from ledgerfed.node.rounds.kept_shards import FIRST_PAUSE, KeptShards
from ledgerfed.node.rounds.messages import BLOB
from ledgerfed.node.rounds.stray_shards import held_updates
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.loose_blobs import LOOSE, LooseBlobs


class Varying(TinyClient):
    """Sends another update when it trains from the same model again."""

    def fit(self, parameters, config):
        self.rate = 0.2 + config["server_round"] / 100
        return super().fit(parameters, config)


def keeper(sites, index, **options):
    node = sites.world.agents[index].node
    return KeptShards(node.chain, node.fetcher, node.ports.blobs, **options)


def updates_of(sites, place):
    """Return the shards of the updates in a certified round, by member."""
    node = sites.world.agents[0].node
    return [digests for _, digests in held_updates(node.fetcher, node.chain.view.certified[place])]


@pytest.mark.ci
def test_an_aborted_rounds_shards_go_unless_a_certified_round_or_a_document_has_them(new_world) -> None:
    sites = Sites(new_world, [Varying(0), Varying(1), TinyClient(2), Varying(3)], limits={"stale_rounds": 0})
    world, blobs = sites.world, sites.world.store(0).blobs
    task = world.agents[3].task
    honest = task.update

    def naming_others(start):
        update = honest(start)
        if start.round != 2:
            return update
        return replace(update, shards=(updates_of(sites, 0)[1][0], world.config.hash()))

    task.update = naming_others
    sites.run(1)
    sites.run(2, until=lambda: (world.view().round, world.view().phase) == (2, Phase.SCORED))
    own, pulled, repeated, named = map(sites.committed_shards, range(4))
    sites.run(2, asleep={2, 3})
    assert [one.round for one in world.view().aborted] == [2]

    sites.run(3)
    keeper(sites, 0).look_back()
    assert all(map(blobs.has, own + pulled)), "a fork may still bring the round back"
    assert updates_of(sites, 1)[2] == repeated

    sites.run(4)
    world.start(0)
    world.agents[0].node.follow()
    keeper(sites, 0).look_back()
    assert not any(map(blobs.has, own + pulled))
    assert all(map(blobs.has, repeated + named))
    assert not {*own, *pulled, *named} & {*blobs.loose().rounds()}


@pytest.mark.slow
def test_a_model_that_was_signed_and_never_certified_goes(new_world) -> None:
    sites = Sites(new_world, [Varying(seed) for seed in range(4)], limits={"stale_rounds": 0})
    world = sites.world
    for agent in world.agents.values():
        agent._validator._publish_signature = lambda _: None
    sites.run(1, until=lambda: world.agents[0]._validator.outcome is not None)
    shards = world.agents[0]._validator.outcome.model.shards
    assert all(map(world.store(0).blobs.has, shards))
    for number in range(1, 4):
        sites.run(number)
    keeper(sites, 0).look_back()
    assert not any(map(world.store(0).blobs.has, shards))
    assert all(map(world.store(0).blobs.has, world.config.genesis_model().shards))


@pytest.mark.slow
def test_moved_rounds_are_not_pulled_again_and_a_latecomer_goes_on_without_them(new_world) -> None:
    sites = Sites(new_world, limits={"stale_rounds": 0})
    world, told = sites.world, []
    for number in range(1, 4):
        sites.run(number, asleep={3})
    first, *newer = world.view().certified
    moved = {digest: world.store(0).blobs.get(digest) for one in updates_of(sites, 0) for digest in one}
    for digest in moved:
        world.store(0).blobs.delete(digest)
    mover = keeper(sites, 0, moved=lambda: first.manifest)
    assert mover.has_round(first)
    mover.look_back()
    assert not any(map(world.store(0).blobs.has, moved))
    assert {world.transport.request(0, BLOB, digest, 3) for digest in moved} == {b""}

    recent = updates_of(sites, -1)[0][0]
    newest = world.store(0).blobs.get(recent)
    for index in range(3):
        for digest in (*moved, recent):
            world.store(index).blobs.delete(digest)
    node = world.agents[3].node
    node.follow()
    late = keeper(sites, 3, tell=told.append, clock=lambda: node.chain.head)
    assert [late.has_round(done) for done in (first, *newer)] == [True, True, False]
    (line,) = told
    assert "no peer has the updates of some old rounds, such as 1;" in line

    for data in (*moved.values(), newest):
        world.store(1).blobs.put(data)
    late.look_back()
    assert not any(map(world.store(3).blobs.has, moved))
    node.chain.head += FIRST_PAUSE
    for _ in range(2):  # the search after the start ends, and the next one begins
        late.look_back()
    assert all(map(world.store(3).blobs.has, moved))


def test_the_list_of_loose_blobs_outlives_a_restart_and_a_torn_line(tmp_path) -> None:
    one, two, three = (bytes([number]) * 32 for number in range(3))
    LooseBlobs(tmp_path).note([one, two], 5)
    with (tmp_path / LOOSE).open("ab") as file:
        file.write(b"\xff" + three.hex().encode() + b" 1")
    loose = LooseBlobs(tmp_path)
    loose.note([one, three], 7)
    loose.note([two], 0)
    assert LooseBlobs(tmp_path).rounds() == {one: 7, two: 5, three: 7}
    loose.forget([one])
    assert LooseBlobs(tmp_path).rounds() == {two: 5, three: 7}


@pytest.mark.slow
def test_a_finished_trainings_updates_are_awaited_and_searched_within_two_minutes(new_world) -> None:
    sites = Sites(new_world, training=replace(THREE_OF_FOUR, rounds=1, patience=9))
    world, now = sites.world, [0]
    sites.run(9, asleep={3}, until=lambda: len(world.view().certified) == 1)
    world.agents[0].node.follow()
    digest = updates_of(sites, 0)[0][0]
    shard = world.store(0).blobs.get(digest)
    for index in range(3):
        world.store(index).blobs.delete(digest)
    node = world.agents[3].node
    node.follow()
    late, (last,) = keeper(sites, 3, clock=lambda: now[0]), world.view().certified

    def pass_two_minutes():
        now[0] += 120
        node.chain.head += 1
        late.look_back()

    assert not late.has_round(last)
    pass_two_minutes()
    assert late.has_round(last)
    for _ in range(20):
        pass_two_minutes()
    assert node.fetcher.lacks_old_updates
    world.store(1).blobs.put(shard)
    pass_two_minutes()
    assert world.store(3).blobs.has(digest)
    assert not node.fetcher.lacks_old_updates
