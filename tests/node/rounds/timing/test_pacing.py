"""Whom the relayer of a network federation waits for, and how long."""

from __future__ import annotations

from types import SimpleNamespace

from ledgerfed.node.rounds.messages import PACE
from ledgerfed.node.rounds.pacing import Pace, Pacing, Stopwatch
from ledgerfed.transport import InProcessTransport

GRACE = 10


class Members:
    """Ten members with f = 1, of whom three make a round; a block is a second."""

    def __init__(self) -> None:
        self.transport, self.leaves = InProcessTransport(), {}
        config = SimpleNamespace(
            faults=1, min_updates=3, windows=SimpleNamespace(commit=4 * GRACE), training=None
        )
        view = SimpleNamespace(round=1, opened_at=b"1", members=[b"member"] * 10, certified=())
        self.chain = SimpleNamespace(config=config, view=view, head=0)
        self.pacings = [Pacing(self._node(index)) for index in range(10)]

    def _node(self, index):
        return SimpleNamespace(
            index=index,
            chain=self.chain,
            ports=SimpleNamespace(transport=self.transport),
            inbox=SimpleNamespace(pool=SimpleNamespace(leaves=self.leaves)),
            work=SimpleNamespace(clock=lambda: self.chain.head),
            publisher=SimpleNamespace(
                publish_with_backoff=lambda topic, _, data: self.transport.publish(topic, index, data)
            ),
        )

    def sealed_at(self, paces, arrivals):
        """Return when member 0 stops waiting, if the first members say these seconds and deliver then."""
        for pacing, seconds in reversed([*zip(self.pacings, paces, strict=False)]):
            pacing.follow(Pace(seconds), Pace())
        for self.chain.head in range(1000):
            self.leaves.update({i: b"leaf" for i, at in enumerate(arrivals) if at <= self.chain.head})
            if not self.pacings[0].awaits_leaves():
                return self.chain.head
        return None


def test_a_minority_that_is_fast_or_says_so_rushes_nobody_out() -> None:
    assert Members().sealed_at([100] * 6 + [0.01] * 4, [100] * 5 + [150] + [0] * 4) == 150


def test_nobody_waits_for_slow_members_and_a_liar_at_most_doubles_the_stage() -> None:
    assert Members().sealed_at([100] * 7 + [500] * 3, [100] * 7) == 100
    assert Members().sealed_at([100] * 10, [100] * 9) == 200
    assert Members().sealed_at([1] * 10, [1] * 9) == 1 + GRACE


def test_a_round_is_sealed_even_if_most_members_never_come() -> None:
    assert Members().sealed_at([100] * 4, [100] * 4) == 300


def test_malformed_paces_are_ignored() -> None:
    members = Members()
    members.transport.publish(PACE, 3, b"nonsense")
    members.transport.publish(PACE, 99, bytes(14))
    assert members.sealed_at([5] * 10, [5] * 10) == 5


def test_the_last_rounds_time_counts_for_a_whole_round_and_an_unfinished_one_is_estimated() -> None:
    now = [0.0]
    watch, seen = Stopwatch(lambda: now[0]), []
    for seconds, share in ((10, 1), (2, 1), (2, 1), (3, 0.25), (1, 0)):
        watch.start()
        now[0] += seconds
        watch.give_up(share)
        seen.append(watch.seconds())
    assert seen == [10, 10, 2, 12, 12]
