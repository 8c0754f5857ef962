"""Each message is let in once, and none from before its receiver began to listen."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.transport.envelope import WINDOW, Counter, SeenMessages

SESSION = bytes(range(32))


@given(st.integers(0, WINDOW), st.lists(st.integers(0, 3 * WINDOW), max_size=60))
def test_each_counter_is_let_in_once_and_no_recent_one_is_forgotten(first: int, counters: list[int]) -> None:
    heard, seen = SeenMessages(SESSION, first - 1), set[int]()
    for counter in counters:
        due = counter not in seen and counter >= first and counter > max(seen, default=-1) - WINDOW
        assert heard.is_new(counter) is due
        assert heard.admit(counter) is due
        if due:
            seen.add(counter)


def test_a_sender_knows_what_it_had_said_before_somebody_else_began_to_listen() -> None:
    now = 0.0
    counter = Counter(lambda: now)
    for second in range(10):
        now = float(second)
        assert counter.count() == second
    now = 10.0
    assert counter.before(3.5) == 7
    assert counter.before(0) == counter.before(0.5) == 10
    assert counter.before(100) == 0
    for _ in range(2 * WINDOW):
        counter.count()
    assert counter.before(1000) == 10 + WINDOW, "what is older is forgotten, so it counts as said before"
