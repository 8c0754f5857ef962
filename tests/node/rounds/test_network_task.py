"""Nodes train a network: shards travel by hash, and slow or failing members cost only themselves."""

from __future__ import annotations

from collections import Counter
from concurrent.futures import Future
from dataclasses import fields, replace

import numpy as np
import pytest
from support.consensus.exact_optimizers import optimizer
from support.network.networks import TinyClient, tiny_clients, tiny_federation

from ledgerfed.node.rounds.kept_shards import KeptShards
from ledgerfed.node.rounds.messages import BLOB
from ledgerfed.node.rounds.work import AtOnce
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.network.vector import decode_vector
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.transcript import Phase
from ledgerfed.tasks.network.learner import NodeNetwork

WINDOWS = Windows(commit=24, force=1, score=48, certify=12, challenge=0)


class InBlocks:
    """Work on which a block is a second: a training takes `fit` blocks, and a scoring `score`."""

    def __init__(self, node, fit, score):
        self._chain, self._blocks, self._jobs = node.chain, {"Training": fit, "Scoring": score}, []

    def start(self, job):
        future = Future()
        self._jobs.append((self.clock() + self._blocks.get(job.__qualname__.split(".")[0], 0), job, future))
        self.catch_up()
        return future

    def clock(self):
        return self._chain.head

    def catch_up(self):
        for entry in [entry for entry in self._jobs if entry[0] <= self.clock()]:
            self._jobs.remove(entry)
            done = AtOnce().start(entry[1])
            if done.exception() is None:
                entry[2].set_result(done.result())
            else:
                entry[2].set_exception(done.exception())


class Sites:
    """Four nodes, of which the first has the genesis shards; `blocks` has each one's (fit, score)."""

    def __init__(self, new_world, clients=None, blocks=((0, 0),) * 4, **options):
        config, learners, shards = tiny_federation(clients, **options)

        def task(node):
            node.work = InBlocks(node, *blocks[node.index])
            return NodeNetwork(node, learners[node.index])

        config = replace(config, windows=WINDOWS)
        settings = {field.name: getattr(config, field.name) for field in fields(config) if field.init}
        self.world = world = new_world(config=settings, tasks=dict.fromkeys(range(4), task))
        for shard in shards:
            world.store(0).blobs.put(shard)
        world.start()
        for agent in world.agents.values():
            agent.node.follow()

    def run(self, rounds, until=None, asleep=()):
        awake = [agent for index, agent in self.world.agents.items() if index not in asleep]

        def is_over():
            for agent in awake:
                agent.node.work.catch_up()
            return until() if until else all(agent.view.round > rounds for agent in awake)

        self.world.run(rounds, asleep, is_over)

    def blocks_of(self, rounds):
        """Play so many more rounds; return the blocks that they took."""
        before = self.world.view()
        for number in range(before.round, before.round + rounds):
            self.run(number)
        assert len(self.world.view().certified) == len(before.certified) + rounds
        return self.world.view().block - before.block

    def staleness(self, index):
        """Return the age of a member's admitted update in each certified round; None where it has none."""
        verdicts = [manifest.verdicts[index] for manifest in self.world.agents[0].manifests()]
        return [dict(v.measures)["staleness"] if v.admitted else None for v in verdicts]

    def said(self, index, step):
        return [(p.round, p.detail) for p in self.world.seen if (p.index, p.step) == (index, step)]

    def committed_shards(self, index):
        trainer = self.world.agents[index]._trainer
        opening = trainer._load_commitment().openings[0]
        draft = trainer._signing.recalled("draft", self.world.view().opened_at)
        return decode_vector(draft[40:], opening).shards

    def keep(self, index):
        node = self.world.agents[index].node
        kept = KeptShards(node.chain, node.fetcher, node.ports.blobs)
        for done in node.chain.view.certified:
            assert kept.has_round(done)
            kept.tidy(done)


class Failing(TinyClient):
    def fit(self, parameters, config):
        if config["server_round"] == 1:
            raise MemoryError("no room")
        if config["server_round"] == 2:
            return [np.full_like(array, np.nan) for array in parameters], 1, {}
        return super().fit(parameters, config)


@pytest.mark.ci
def test_shards_are_secret_until_the_reveal_survive_a_restart_and_travel_once(new_world) -> None:
    sites = Sites(new_world)
    world, sent = sites.world, Counter()
    sites.run(1, until=lambda: world.view().phase is Phase.SEALED)
    secret = sites.committed_shards(2)
    assert [world.transport.request(2, BLOB, digest, 0) for digest in secret] == [b"", b""]

    world.start(2)
    ask = world.transport.request

    def counted(peer, protocol, data, sender):
        answer = ask(peer, protocol, data, sender)
        sent[sender, keccak(answer)] += 1
        return answer

    world.transport.request = counted
    sites.run(1)
    world.assert_one_history()
    assert world.reasons(1) == ["admitted"] * 4
    assert {sent[index, digest] for index in (0, 1, 3) for digest in secret} == {1}
    assert [number for number, _ in sites.said(3, "loss")] == [1]


@pytest.mark.ci
def test_a_member_that_withholds_one_shard_loses_its_update_and_the_others_nothing(new_world) -> None:
    sites = Sites(new_world)
    world = sites.world
    sites.run(1, until=lambda: world.view().phase is Phase.SEALED)
    withheld, serve = sites.committed_shards(3)[1], world.agents[3].node.fetcher.serve_blob
    world.transport.serve(3, BLOB, lambda who, asked: b"lie" if asked[:32] == withheld else serve(who, asked))
    sites.run(1)
    assert [verdict.reason for verdict in world.verdicts(1)] == [Reason.ADMITTED] * 3 + [Reason.WITHHELD]


@pytest.mark.ci
def test_a_failing_client_costs_its_round_with_one_line_and_nobody_waits_for_it(new_world) -> None:
    sites = Sites(new_world, [*tiny_clients(3), Failing(3)])
    assert sites.blocks_of(2) < 2 * (4 + WINDOWS.commit // 4)
    sites.run(3)
    assert sites.staleness(3) == [None, None, 0]
    (one, raised), (two, nonsense) = sites.said(3, "sit out")
    assert (one, two) == (1, 2)
    assert "no room" in raised
    assert "\n" not in raised + nonsense


@pytest.mark.slow
def test_a_member_five_times_slower_delays_little_and_its_updates_count_late(new_world) -> None:
    alike = Sites(new_world, blocks=[(7, 2), (8, 2), (9, 3), (8, 2)])
    usual = alike.blocks_of(8)
    assert [alike.staleness(index) for index in range(4)] == [[0] * 8] * 4

    sites = Sites(new_world, blocks=[(7, 2), (8, 2), (9, 3), (40, 10)])
    assert sites.blocks_of(8) <= 1.2 * usual
    assert [sites.staleness(index) for index in range(3)] == [[0] * 8] * 3
    late = [age for age in sites.staleness(3) if age is not None]
    assert len(late) >= 2
    assert min(late) >= 1
    assert sites.said(3, "seal"), "it has been the relayer"


@pytest.mark.slow
def test_a_fast_member_rushes_nobody_out_when_training_outlasts_the_commit_window(new_world) -> None:
    sites = Sites(new_world, blocks=[(0, 0), (40, 9), (44, 10), (60, 15)])
    sites.blocks_of(2)
    assert [sites.staleness(index) for index in range(4)] == [[0, 0]] * 4
    assert [len(sites.said(index, "reveal")) for index in range(4)] == [2] * 4


@pytest.mark.slow
def test_a_hanging_client_is_waited_for_once_and_an_update_that_is_too_old_is_dropped(new_world) -> None:
    sites = Sites(new_world, blocks=[(4, 0)] * 3 + [(45, 0)], limits={"stale_rounds": 1})
    first, second = sites.blocks_of(1), sites.blocks_of(1)
    assert second < first
    assert second < 4 + 4 + WINDOWS.commit // 4
    sites.blocks_of(5)
    assert sites.staleness(3) == [None] * 7
    ((number, why),) = sites.said(3, "sit out")
    assert number == 1
    assert "stale_rounds" in why


@pytest.mark.slow
@pytest.mark.parametrize("lost", [3, 2])
def test_a_member_lost_after_its_commitment_is_awaited_as_in_an_outage_and_aborts_nothing(new_world, lost):
    blocks = min(9 * WINDOWS.commit // 4, 3 * WINDOWS.score // 4)
    sites = Sites(new_world)
    world = sites.world
    sites.run(1, until=lambda: world.view().phase is Phase.SEALED)
    assert world.view().turns[0] == 2
    sealed = world.view()
    sites.run(1, asleep={lost})
    assert world.verdicts(1)[lost].reason is Reason.WITHHELD
    assert blocks <= world.view().block - sealed.end <= blocks + 4


@pytest.mark.slow
def test_old_models_are_deleted_and_a_latecomer_gets_all_that_an_audit_needs(new_world) -> None:
    sites = Sites(new_world, limits={"stale_rounds": 0})
    world = sites.world
    for number in range(1, 5):
        sites.run(number, asleep={3})
    for index in range(3):
        sites.keep(index)
    blobs, archive = world.store(0).blobs, world.agents[0].node.archive
    models = [world.config.genesis_model(), *(archive.model(done.model) for done in world.view().certified)]
    assert [[*map(blobs.has, model.shards[:2])] for model in models] == [
        [kept] * 2 for kept in (True, False, False, True, True)
    ]
    first_step = models[1].shards[2]
    assert (first_step in models[-1].shards, blobs.has(first_step)) == (True, True)

    sites.run(5)
    sites.keep(3)
    assert sites.staleness(3)[-1] == 0
    assert all(map(world.store(3).blobs.has, models[0].shards))


class Counting(TinyClient):
    """Its last shard holds only integers, so weights and state have the same shard there in every model."""

    def get_parameters(self, config):
        return [*super().get_parameters(config), np.zeros(21, np.int64)]

    def fit(self, parameters, config):
        return [*self.trained(parameters[:2], self.y), parameters[2]], len(self.y), {}


@pytest.mark.slow
def test_an_optimisers_old_state_is_deleted_and_a_latecomer_decides_with_the_newest(new_world) -> None:
    training = Training(optimizer=optimizer("fedadam"))
    sites = Sites(new_world, [*map(Counting, range(4))], limits={"stale_rounds": 0}, training=training)
    world = sites.world
    for number in range(1, 5):
        sites.run(number, asleep={3})
    for index in range(3):
        sites.keep(index)
    blobs, archive = world.store(0).blobs, world.agents[0].node.archive
    first, *_, last = (archive.model(done.model) for done in world.view().certified)
    assert [*map(blobs.has, first.shards[:9])] == [False, False, True] * 3
    assert all(map(blobs.has, last.shards))

    sites.run(5)
    sites.run(6, asleep={1})  # no quorum without the latecomer's signature
    assert [done.round for done in world.view().certified][-2:] == [5, 6]


@pytest.mark.slow
def test_a_models_shard_that_an_update_names_is_never_deleted(new_world) -> None:
    sites = Sites(new_world, limits={"stale_rounds": 0})
    world = sites.world
    sites.run(1, until=lambda: bool(world.gateway().state().round > 1))
    world.agents[3].node.follow()
    named, other = world.agents[3].base_model().shards[:2]
    task = world.agents[3].task
    honest = task.update
    task.update = lambda start: replace(update := honest(start), shards=(named, update.shards[1]))
    sites.run(3)
    sites.keep(0)
    assert world.verdicts(2)[3].reason is Reason.UNDECODABLE
    assert [world.store(0).blobs.has(digest) for digest in (named, other)] == [True, False]


THREE_OF_FOUR = Training(fraction=3 << 14)


@pytest.mark.slow
def test_nobody_waits_for_a_member_that_is_not_drawn_and_it_still_scores(new_world) -> None:
    sites = Sites(new_world, blocks=[(2, 0)] * 4, training=THREE_OF_FOUR)
    assert sites.blocks_of(3) < 3 * (2 + WINDOWS.commit // 4)
    for manifest in sites.world.agents[0].manifests():
        assert Counter(v.reason for v in manifest.verdicts) == {Reason.ADMITTED: 3, Reason.NOT_DRAWN: 1}
        assert all(scorer.voice for scorer in manifest.scorers)
    assert sum(len(sites.said(index, "commit")) for index in range(4)) == 9


@pytest.mark.slow
def test_a_drawn_member_that_is_switched_off_costs_one_round_and_a_long_training_none(new_world) -> None:
    sites = Sites(new_world, blocks=[(3 * WINDOWS.commit // 2, 0)] * 4, training=THREE_OF_FOUR)
    sites.blocks_of(1)
    off = max(sites.world.agents[0].task.pacing.course.drawn())
    for number in range(2, 6):
        sites.run(number, asleep={off})
    assert [done.round for done in sites.world.view().certified] == [1, 3, 4, 5]


@pytest.mark.slow
def test_too_few_members_abort_nothing_and_a_latecomer_finds_the_training_finished(new_world) -> None:
    sites = Sites(new_world, training=replace(THREE_OF_FOUR, rounds=2, patience=9))
    world = sites.world
    sites.run(9, asleep={2, 3}, until=lambda: world.view().block > 4 * WINDOWS.commit)
    assert world.view().round == 1
    sites.run(9, asleep={3}, until=lambda: len(world.view().certified) == 2)
    finished = world.view()
    sites.run(9, until=lambda: world.view().block > finished.block + 3 * WINDOWS.commit)
    assert world.view().transcript == finished.transcript
    assert all(agent.is_finished() and not agent.heard() for agent in world.agents.values())
    said = [(finished.round - 1, "it has its 2 certified rounds")]
    assert [sites.said(index, "finished") for index in range(4)] == [said] * 4
