"""Every node names the members that sit out, and says when too few send; a pause raises no alarm."""

from __future__ import annotations

import json
from dataclasses import asdict

import pytest
from node.rounds.conftest import NODES
from node.rounds.test_network_task import Failing, Sites
from node.rounds.test_risk import cases, cohort, rest, sites  # noqa: F401 (fixtures)
from node.rounds.timing.test_round_trigger import pass_blocks, resting, run_to_certificate
from support.federations.secure_world import Numbers, secure
from support.network.networks import tiny_clients

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.messages import ATTENDANCE, SIGNATURE
from ledgerfed.node.runtime.health.attendance import Attendance
from ledgerfed.node.runtime.health.concerns import concerns
from ledgerfed.node.runtime.health.standing import Attends, LedgerSummary, NodeSight, Turnout
from ledgerfed.node.runtime.health.turnout import PATIENCE_SECONDS
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.replay.words import namer
from ledgerfed.tasks.forecast.model.training.local import Reading

NAME = namer(("north", "south", "east", "west"))
NOTHING = Reading(())


class Watch:
    """What the nodes of a world would note down; those that are `silent` say nothing of their turnout."""

    def __init__(self, world, silent=()):
        self.world, self.now = world, 1.0
        self.parts = {
            index: Attendance(agent.node, clock=lambda: self.now)
            for index, agent in world.agents.items()
            if index not in silent
        }

    def concerns(self, index=0, after=0.0):
        """Return a node's concerns by kind, once so many seconds have passed."""
        for seconds in (0.0, after):
            self.now += seconds
            turnouts = {member: part.look() for member, part in self.parts.items()}
        turnout = Turnout.from_note(json.loads(json.dumps(asdict(turnouts[index]))))
        standing = LedgerSummary.of(self.world.agents[index].view, self.parts[index].verdicts())
        node = NodeSight(0, True, None, standing, frozenset(), "", {}, turnout)
        return {one.kind: one for one in concerns(node, None, None, (), NAME, self.now)}


def grow(world, *members):
    for index in members:
        world.tables[index].rows += 1


def swappable(new_world, **options):
    """Return a resting world, and a mapping through which a test replaces what members read."""
    world, instead = resting(new_world(news_rows=1, config={"min_updates": 3}, **options)), {}

    def read(index, table):
        if isinstance(found := instead.get(index), Exception):
            raise found
        return found or table()

    tables = world.tables
    world.tables = {index: lambda index=index: read(index, tables[index]) for index in tables}
    world.start()
    world.tables = tables
    return world, instead


@pytest.mark.ci
def test_members_that_are_held_back_are_named_before_anybody_has_news(new_world) -> None:
    world, instead = swappable(new_world)
    watch = Watch(world)
    grow(world, 0)
    pass_blocks(world, 15)
    assert watch.concerns(after=3600) == {}, "one member's news call for no round"

    instead[1] = NOTHING
    pass_blocks(world, 4)
    (only,) = watch.concerns().values()
    assert (only.what, only.stops) == ("Skipping rounds: south (the node holds its update back).", False)
    instead[2] = NOTHING
    pass_blocks(world, 4)
    for index in range(NODES):
        found = watch.concerns(index)["too-few-updates"]
        assert (found.stops, found.members, found.rounds) == (True, ("south", "east"), (2,))

    instead.clear()
    pass_blocks(world, 4)
    assert watch.concerns() == {}
    assert world.agents[1].under_way()["sits_out"] is None

    instead.update(dict.fromkeys((1, 2, 3), InvalidValueError("no such file")))
    pass_blocks(world, 4)
    found = watch.concerns()
    assert found["too-few-updates"].members == ("south", "east", "west")
    assert "west (the node cannot read its data" in found["members-sit-out"].what
    assert "no such file" not in str(found)
    instead.clear()
    pass_blocks(world, 4)
    assert watch.concerns() == {}


def test_a_wanted_round_names_members_that_say_nothing_and_a_certificate_clears_it(new_world) -> None:
    world, instead = swappable(new_world)
    watch = Watch(world, silent={1, 2})
    instead.update({1: NOTHING, 2: NOTHING})
    grow(world, 0, 3)
    pass_blocks(world, 5)
    assert watch.concerns(after=PATIENCE_SECONDS - 1) == {}
    pass_blocks(world, 40)
    found = watch.concerns(after=2)
    assert (found["too-few-updates"].members, found["too-few-updates"].since) == (("south", "east"), 1)
    assert "have come only from north, west" in found["too-few-updates"].what
    assert "rounds-abort" not in found
    del instead[1]
    run_to_certificate(world, 2)
    (left,) = watch.concerns().values()
    assert (left.what, left.stops) == (
        f"Skipping rounds: east (no update in round {world.view().round - 1}).",
        False,
    )


@pytest.mark.ci
def test_a_restored_member_is_named_until_it_may_sign_again(new_world) -> None:
    world = resting(new_world(news_rows=1, config={"min_updates": NODES}))
    world.store(1).journal.mark_restored(with_chain=False)
    world.start(1)
    watch = Watch(world)
    pass_blocks(world, 15)
    (only,) = watch.concerns(after=3600).values()
    assert (only.members, "restored from a backup" in only.what, only.stops) == (("south",), True, False)
    grow(world, 0, 1, 2, 3)
    world.run(2)
    pass_blocks(world, 1)
    assert watch.concerns() == {}, "its one abort was a pause"


@pytest.mark.ci
def test_rounds_that_nobody_signs_are_listed_with_those_whose_signature_lacks(new_world) -> None:
    world = new_world(lambda message, _: () if message.topic == SIGNATURE else (0,))
    world.start()
    watch = Watch(world)
    world.run(1)
    assert not watch.concerns()["rounds-abort"].stops
    world.run(2)
    found = watch.concerns()["rounds-abort"]
    assert (found.rounds, found.stops, bool(found.members)) == ((1, 2), True, True)
    assert "too few of the committee signed" in found.what
    world.heal()
    run_to_certificate(world, 1)
    assert watch.concerns() == {}


@pytest.mark.slow
def test_corrections_stop_a_converged_fit_and_partners_learn_no_reason(sites, cases) -> None:  # noqa: F811
    cases.update({1: 25, 2: 18})  # too few to hide a removed case among
    sites.start()
    rest(sites)
    watch, sent = Watch(sites), set()
    assert watch.concerns(after=3600) == {}
    sites.transport.fault = lambda message, _: (
        (message.topic == ATTENDANCE and sent.add(message.data[8:])) or (0,)
    )
    cases.update({1: 24, 2: 17})
    pass_blocks(sites, 2)
    assert watch.concerns(after=3600)["too-few-updates"].members == ("south", "east")
    assert "corrected or removed" in sites.agents[1].under_way()["sits_out"]["why"]
    assert sent == {b"ready", b"held"}


@pytest.mark.slow
def test_a_network_lacks_updates_when_clients_fail_but_not_while_they_train(new_world) -> None:
    slow = Sites(new_world, blocks=[(0, 0), (0, 0), (90, 0), (90, 0)])
    pass_blocks(slow.world, 30)
    assert Watch(slow.world).concerns(after=3600) == {}
    assert Watch(slow.world, silent={2, 3}).concerns(after=3600)["too-few-updates"].stops
    failing = Sites(new_world, [*tiny_clients(2), Failing(2), Failing(3)])
    pass_blocks(failing.world, 2)
    assert Watch(failing.world).concerns()["too-few-updates"].members == ("east", "west")


class Batches(Numbers):
    def lacks(self, start):
        return (why := super().lacks(start)) and Awaited(why)


@pytest.mark.ci
def test_to_await_a_batch_is_no_absence_but_spent_values_are(new_world) -> None:
    world, members = secure(new_world, task=lambda: Batches(batches=1), config={"min_updates": 3})
    world.start()
    world.run(1)
    pass_blocks(world, 2)
    assert Watch(world).concerns(after=3600) == {}
    assert world.agents[1].under_way()["sits_out"]["waits"]
    for index, member in members.items():
        member.batches = 2
        if index in (1, 2):
            world.store(index).journal.mark_restored(with_chain=False)
    for _ in range(2):  # the second start finds it in the journal
        world.start(1, 2)
        pass_blocks(world, 2)
        found = Watch(world).concerns(after=PATIENCE_SECONDS)
        assert found["too-few-updates"].members == ("south", "east")
        assert "count as spent" in found["members-sit-out"].what
        assert "count as spent" in world.agents[1].under_way()["sits_out"]["why"]


def test_a_word_of_a_later_release_or_of_no_member_breaks_nothing(world) -> None:
    world.agents[0].node.follow()
    part = Attendance(world.agents[0].node)
    for sender, data in ((1, bytes(8) + b"\xff asleep"), (2, b""), (9, bytes(8) + b"held")):
        world.transport.publish(ATTENDANCE, sender, data)
    assert part.look().said == {0: Attends.READY, 1: Attends.MISSED, 2: Attends.MISSED}
