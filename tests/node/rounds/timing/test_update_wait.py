"""How long a validator waits for updates whose shards come slowly, or not at all."""

from math import inf
from types import SimpleNamespace

import pytest

from ledgerfed.node.rounds.timing import Timing
from ledgerfed.node.rounds.update_wait import MEMORY, UpdateWait
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.transcript import Phase


class Validator:
    """Has a score window of 400 blocks; a block is a second."""

    def __init__(self, seats=4):
        config = SimpleNamespace(committee=range(seats), windows=SimpleNamespace(commit=40), roster=())
        view = SimpleNamespace(round=0, phase=Phase.SEALED, end=0, window=400, is_idle=lambda _: False)
        self.chain, self.last = SimpleNamespace(config=config, view=view), None
        self.timing = Timing(self.chain, SimpleNamespace(pool=SimpleNamespace(sealed=())))
        self.archive = SimpleNamespace(last=lambda _: self.last)
        self.fetcher = SimpleNamespace(shards=self)
        self.wait = UpdateWait(self)

    def arrived(self, index):
        return sum(at <= self.chain.head for at in self.arrivals[index])

    def scores_at(self, *slow):
        """Play a round in which the first members' shards come in these blocks, and the others' at once."""
        view, due = self.chain.view, self.chain.config.committee
        view.opened_at = view.round = view.round + 1
        self.arrivals = [*slow, *[[0]] * (len(due) - len(slow))]
        self.chain.head = 0
        while self.wait.goes_on(due, [i for i in due if self.arrivals[i][-1] <= self.chain.head]):
            self.chain.head += 1
        return self.chain.head


def test_nobody_waits_once_all_updates_are_here():
    assert Validator().scores_at() == 0


@pytest.mark.parametrize(("seats", "gap"), [(4, 7), (8, 15), (13, 26)])
def test_a_line_of_one_megabit_is_awaited_in_every_round(seats, gap):
    validator = Validator(seats)
    assert [validator.scores_at(range(0, 11 * gap, gap)) for _ in range(3)] == [10 * gap] * 3


def test_a_minutes_outage_is_awaited_and_a_member_that_is_gone_only_once():
    assert Validator().scores_at([1, 2, 75, 76]) == 76
    validator = Validator()
    assert [validator.scores_at([2, inf]) for _ in range(3)] == [92, 12, 12]


@pytest.mark.parametrize(("window", "expected"), [(400, 90), (40, 0)])
def test_a_long_silent_member_is_awaited_only_if_the_window_can_outlast_an_outage(window, expected):
    validator = Validator()
    validator.chain.view.window, validator.timing.away = window, lambda: {0}
    assert validator.scores_at([inf]) == expected


def test_a_member_that_trickles_just_in_time_slows_one_round_and_not_the_next():
    validator = Validator()
    assert [validator.scores_at([89, 178, 267]) for _ in range(2 * MEMORY)] == [267] + [10] * (2 * MEMORY - 1)


@pytest.mark.parametrize(("prompt_rounds", "expected"), [(MEMORY - 1, 10), (MEMORY, 70)])
def test_patience_returns_after_prompt_rounds(prompt_rounds, expected):
    validator = Validator()
    validator.scores_at([70])
    for _ in range(prompt_rounds):
        validator.scores_at()
    assert validator.scores_at([70]) == expected


def test_a_restarted_validator_knows_whose_last_update_did_not_arrive():
    validator = Validator()
    validator.last = SimpleNamespace(verdicts=[SimpleNamespace(index=0, reason=Reason.WITHHELD)])
    assert validator.scores_at([inf]) == 10


def test_a_quarter_of_the_window_is_always_left_for_scoring():
    assert Validator().scores_at(range(1000)) == 300
    assert Validator().scores_at([inf], [inf], [inf]) == 300


def test_a_validator_whose_own_line_was_down_holds_that_against_nobody():
    validator = Validator()
    assert validator.scores_at([200], [201], [202]) == 202
    assert validator.scores_at([0], [0], [70]) == 70
