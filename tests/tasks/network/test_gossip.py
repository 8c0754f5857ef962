"""Clipped gossip: the move towards neighbours, and its exchange between nodes."""

import threading
import time
from types import SimpleNamespace

import numpy as np
import pytest
from support.harness.waiting import PATIENCE
from support.network.networks import SignFlipper, tiny_clients, tiny_federation, tiny_run

from ledgerfed.protocol.network.basis import Training
from ledgerfed.tasks.network import gossip as on_nodes
from ledgerfed.tasks.network.clients.gossip import gossip, pull
from ledgerfed.tasks.network.clients.learner import Trained
from ledgerfed.tasks.network.clients.vectors import Compressor
from ledgerfed.transport import InProcessTransport
from ledgerfed.transport.links import Links

BASIS = tiny_federation()[0].network
ZERO = np.zeros(BASIS.size, np.float32)


def along(axis, length):
    return np.eye(BASIS.size, dtype=np.float32)[axis] * length


def shown(vector):
    return tuple(Compressor(BASIS, Training()).shards(vector))


def test_neighbours_at_one_distance_are_averaged():
    moved = pull(BASIS, ZERO, {1: shown(along(0, 3)), 2: shown(along(1, 3))}, reach=10)
    assert moved == pytest.approx(along(0, 1) + along(1, 1))


def test_a_far_neighbour_counts_as_far_as_the_median():
    moved = pull(BASIS, ZERO, {1: shown(along(0, 3)), 2: shown(along(1, 4096))}, reach=10)
    assert moved == pytest.approx(along(0, 1) + along(1, 1))


def test_neighbours_that_all_lie_move_a_member_by_less_than_two_of_its_own_steps():
    steps = gossip(Stepping(), BASIS, Training(gossip_steps=1), ZERO, 1)
    next(steps)
    with pytest.raises(StopIteration) as done:
        steps.send(dict.fromkeys((1, 2), shown(along(1, 4096))))
    assert np.linalg.norm(done.value.value.vector - along(0, 2)) == pytest.approx(2 * 2 / 3, rel=1e-4)


@pytest.mark.parametrize("nonsense", [(), (b"", b""), (b"\xff" * 9,) * 2, shown(along(0, 1))[:1]])
def test_what_is_no_difference_counts_as_absent(nonsense):
    assert pull(BASIS, ZERO, {1: shown(along(0, 2)), 2: nonsense}, reach=10) == pytest.approx(along(0, 1))


class Stepping:
    def __init__(self, axis=0):
        self.axis = axis

    def train(self, vector, round_number):
        return Trained(vector + along(self.axis, 1), 1)


class Ring(InProcessTransport):
    def neighbours(self, own, members):
        return Links("ring").neighbours(own, members)


def nodes(count, steps, last=None):
    config = tiny_federation(tiny_clients(count), training=Training(gossip_steps=steps))[0]
    certified = [SimpleNamespace(manifest=last.hash())] if last else []
    chain = SimpleNamespace(
        config=config, view=SimpleNamespace(members=[b"member"] * count, certified=certified)
    )
    blobs = SimpleNamespace(has=lambda _: True, get=lambda _: last.to_bytes())
    ports, said = SimpleNamespace(transport=Ring(), blobs=blobs), []
    reporter = SimpleNamespace(queue=lambda _, detail: said.append(detail))
    parts = {"chain": chain, "ports": ports, "reporter": reporter}
    parts["consenting"] = SimpleNamespace(covers=lambda _: True)
    made = [SimpleNamespace(index=i, **parts) for i in range(count)]
    return [on_nodes.Gossiping(node, Stepping(node.index)) for node in made], ports.transport, said


def trained_together(learners, bases):
    found = {}

    def train(index):
        found[index] = learners[index].train(bases[index], 1).vector

    threads = [threading.Thread(target=train, args=(index,)) for index in range(len(bases))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return found


@pytest.fixture
def patient(monkeypatch):
    """Neighbours are awaited as long as a busy machine needs, and still asked often."""
    monkeypatch.setattr(on_nodes, "LEAST_PATIENCE", PATIENCE)
    hasty = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: time.sleep(0.01))
    monkeypatch.setattr(on_nodes, "time", hasty)


def test_nodes_average_with_their_neighbours_in_the_ring_and_answer_nobody_else(patient):
    learners, transport, said = nodes(5, steps=1)
    found = trained_together(learners, [ZERO] * 5)
    assert found[0][:5] == pytest.approx([4 / 3, 1 / 3, 0, 0, 1 / 3], abs=1e-6)
    assert said == ["averaged with 2 of 2 neighbours"] * 5
    question = on_nodes._QUESTION.pack(on_nodes._digest(ZERO), 1, 0, 0)
    assert transport.request(0, on_nodes.GOSSIP, question, 1) == shown(along(0, 1))[0]
    assert transport.request(0, on_nodes.GOSSIP, question, 2) == on_nodes.NEVER
    assert transport.request(0, on_nodes.GOSSIP, b"nonsense", 1) == on_nodes.NEVER


def test_a_neighbour_that_trains_from_another_model_is_left_out(patient):
    found = trained_together(nodes(4, steps=1)[0], [ZERO, ZERO, ZERO, along(9, 1)])
    assert found[0][:4] == pytest.approx([1.5, 0.5, 0, 0], abs=1e-6)


def test_a_neighbour_whose_update_was_refused_is_left_out(patient):
    last = tiny_run([*tiny_clients(3), SignFlipper(3)]).play().manifest()
    found = trained_together(nodes(4, 1, last)[0], [ZERO] * 4)
    assert found[0][:4] == pytest.approx([1.5, 0.5, 0, 0], abs=1e-6)


def test_silent_neighbours_are_awaited_ever_more_rarely(monkeypatch):
    clock = SimpleNamespace(now=0.0)
    passing = SimpleNamespace(
        monotonic=lambda: clock.now, sleep=lambda _: setattr(clock, "now", clock.now + 2)
    )
    monkeypatch.setattr(on_nodes, "time", passing)
    learners, _, said = nodes(4, steps=16)
    assert learners[0].train(ZERO, 1).vector == pytest.approx(along(0, 17))
    assert clock.now == 5 * on_nodes.LEAST_PATIENCE  # in the steps 1, 2, 4, 8 and 16
    assert said == [f"averaged with {', '.join('0' * 16)} of 2 neighbours"]
