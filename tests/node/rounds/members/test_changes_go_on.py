"""Seeded changes of members and committees, with accidents: handovers never keep the rounds from going on."""

import shutil
from collections import defaultdict
from dataclasses import replace
from random import Random

import pytest
from node.rounds.conftest import FUNDED, MOST_NODES, OWNER, key
from support.federations.handover_world import Stage
from support.federations.secure_world import Numbers, secure

from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.quorum import quorum_among
from ledgerfed.protocol.transcript import Phase
from ledgerfed.tasks.consortium.task import ConsortiumSettings, Idle
from ledgerfed.transport import Peer

OPEN, SECURE, NO_ROUNDS = "open", "secure", "no rounds"
SIGNED, HANDED_OVER, OPENED, ANNOUNCED = LOSSES = ("signed", "handed over", "opened", "announced")
"""What a lost branch has: a round of the old epoch; the first handovers; the opening and a round of the new
epoch; or these and also the announcement."""


class Changes:
    """A federation of `size` validators, and what its people know of it."""

    def __init__(self, new_world, kind, size, rng):
        self.kind, self.rng, self.number = kind, rng, 0
        settings = {"depth": 3, "committee": tuple(range(size)), "rules": 7}
        if kind == SECURE:
            world, _ = secure(new_world, size, size, config=settings, owner=OWNER.address)
            for index in range(MOST_NODES):
                world.tasks[index] = lambda node: NodeSums(node, Summands(task=Numbers(batches=40)))
        elif kind == NO_ROUNDS:
            settings["task"] = ConsortiumSettings(name="none", members=4).configuration(4, 1.0).task
            world = new_world(nodes=size, config=settings, owner=OWNER.address)
            world.tasks = dict.fromkeys(range(MOST_NODES), lambda _: Idle())
        else:
            world = new_world(nodes=size, config=settings, owner=OWNER.address)
        assert world.config.has_rounds == (kind != NO_ROUNDS)
        self.world, self.stage = world, Stage(world)
        self.committee, self.members = [*range(size)], [key(index).address for index in range(size)]
        self.files = defaultdict(lambda: self.file())  # the one that each member was given first
        self.spare_keys = [key(index) for index in range(MOST_NODES + 1, FUNDED)]
        self.start(*range(size))

    def file(self):
        config = replace(self.world.config, committee=tuple(self.committee))
        peers = tuple(map(Peer, self.members))
        return FederationFile(self.world.federation, self.world.deployed_in, EMPTY, config, peers)

    def start(self, *indices):
        for index in indices:
            self.world.named = [self.files[self.members[index]].validators]
            self.stage.start(index)
            self.world.agents[index].witnesses.handovers.voted = [self.file()]

    def plan(self, away):
        """Choose the next members and committee; return the entries of the registry that change."""
        kinds = ["new key"]
        if len(self.members) < MOST_NODES:
            kinds = ["join", "take a seat"]
            if self.kind != SECURE:  # a new key sends none of the present rows, and a small sum needs them
                kinds.insert(0, "new key")
        # Fewer secure holders than four, or than seven, need each member's consent.
        if len(self.committee) in ((5, 6) if self.kind == SECURE else range(3, MOST_NODES + 1)):
            kinds.append("leave")
        kind, newcomer = self.rng.choice(kinds), len(self.members)
        concerned = self.rng.choice([*self.committee, *[away] * 3 * (away is not None)])
        if kind in ("leave", "take a seat"):
            self.committee.remove(concerned)
        if kind == "leave":
            self.members[concerned] = VACANT
            return {concerned: VACANT}
        if kind == "new key":
            self.members[concerned] = (spare := self.spare_keys.pop()).address
            self.next_key = spare
            return {concerned: spare.address}
        self.next_key = self.spare_keys.pop()
        self.committee.append(newcomer)
        self.members.append(self.next_key.address)
        return {newcomer: self.next_key.address}

    def change(self, loss):
        """Make a change while a validator may be away and others restart, and lose a branch on the way."""
        world, stage, rng = self.world, self.stage, self.rng
        old, self.number = [*self.committee], self.number + 1
        stage.until(lambda: world.phase() is Phase.OPEN)
        if loss == SIGNED:
            fork = stage.fork()
            self.await_round()
            stage.lose_branch(fork)
        away = rng.choice([None, *old, *old])
        stage.stop(*{away} - {None})
        registry = self.plan(away)
        # Under secure aggregation only a quorum may seat a new key; its votes last while a voter is away.
        voters = old[: quorum_among(len(old))] if self.kind == SECURE or rng.random() < 0.5 else ()

        fork = stage.fork() if loss == ANNOUNCED else None
        stage.change(self.committee, registry, voters)
        for agent in world.agents.values():
            agent.witnesses.handovers.voted = [self.file()]
        if loss in (HANDED_OVER, OPENED):
            fork = stage.fork()
        if fork is not None:
            if loss == HANDED_OVER:
                stage.until(lambda: world.view().due)
                stage.play(1)
            else:
                stage.until(lambda: world.gateway().state().epoch == self.number)
                stage.play(rng.randrange(8))
            stage.lose_branch(fork)
        if loss == ANNOUNCED:  # the people see that their change is gone, and make it again
            stage.play(rng.randrange(8))
            stage.until(lambda: world.gateway().state().epoch < self.number)
            stage.change(self.committee, registry, voters)

        for _ in range(rng.randrange(3)):
            stage.play(rng.randrange(4))
            staying = [index for index in world.agents if index not in registry]
            self.start(*rng.sample(staying, min(len(staying), rng.randrange(1, 3))))
        stage.until(lambda: world.gateway().state().epoch == self.number)
        self.seat(registry, away)

    def seat(self, registry, away):
        """Start the new keys, and see the rounds go on: without the member that is away, if they can."""
        world, stage = self.world, self.stage
        for index, address in registry.items():
            stage.stop(index)
            if address != VACANT:
                world.keys[index] = self.next_key
                shutil.rmtree(world.store(index).directory)
                stage.stop(index)
                self.start(index)
        stage.until(lambda: all(stage.believes(index, self.number) for index in world.agents))
        if len({*self.committee} & {*world.agents}) >= quorum_among(len(self.committee)):
            self.await_round()
        if away is not None and away not in registry:
            self.start(away)
            stage.until(lambda: stage.believes(away, self.number))
            self.await_round()

    def await_round(self):
        """Play until a further round is certified; it is of the epoch in force."""
        if self.kind != NO_ROUNDS:
            first = self.world.gateway().state().round
            self.stage.play(1)
            self.stage.until(lambda: any(done.round >= first for done in self.world.view().certified))


def play(new_world, kind, size, losses, seed):
    changes = Changes(new_world, kind, size, Random(f"{kind} {size} {seed}"))
    for loss in losses:
        changes.change(loss)
    view = changes.world.view()
    assert (view.epoch.number, view.committee) == (len(losses), tuple(changes.committee))
    assert not view.disputes
    assert all(len(changes.stage.results(number)) <= 1 for number in range(view.round))
    assert kind == NO_ROUNDS or view.certified[-1].round >= view.epoch.round


@pytest.mark.parametrize(
    ("kind", "size", "losses"),
    [
        (OPEN, 2, (SIGNED, OPENED)),
        (OPEN, 3, (ANNOUNCED, None)),
        (SECURE, 4, (SIGNED,)),
        (NO_ROUNDS, 5, (HANDED_OVER, ANNOUNCED)),
    ],
)
def test_rounds_go_on_through_changes(new_world, kind, size, losses):
    play(new_world, kind, size, losses, seed=0)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(60))
def test_rounds_go_on_through_any_two_changes(new_world, seed):
    rng = Random(seed)
    kind = rng.choice([OPEN, OPEN, SECURE, NO_ROUNDS])
    size = rng.randint(4 if kind == SECURE else 2, MOST_NODES)
    play(new_world, kind, size, rng.choices([None, *LOSSES], k=2), seed)
