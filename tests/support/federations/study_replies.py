"""Replies to the analyses of a statistics plan that no members have computed, and both replays of them."""

from __future__ import annotations

import json
from collections.abc import Callable
from random import Random

from ledgerfed.consensus.totals.statistics.analyses import steps_of
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.analysis_plan import AnalysisPlan
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.totals import COUNT, FLAG, Ask
from support.histories.second_verifier import second_verifier

UNIT = 1 << 64


def played(plan: AnalysisPlan, reply_to: Callable[[Ask], list], index: int = 0) -> tuple[dict, list[Ask]]:
    """Return an analysis's table and asks, once the second verifier has asked and found the same."""
    ours, asks = steps_of(plan)[index], []
    theirs = second_verifier().statistics_steps(json.loads(plan.to_bytes()))[index]
    found, second = next(ours), next(theirs)
    while isinstance(found, Ask):
        assert second == found.document()
        asks.append(found)
        values = tuple(map(tuple, reply_to(found)))
        found = _sent(ours, Reply(values, ((1,), (), (3,))))
        second = _sent(theirs, ([*map(list, values)], [[1], [], [3]]))
    assert canonical_json(second) == canonical_json(found)
    return found, asks


def _sent(steps, reply):
    try:
        return steps.send(reply)
    except StopIteration as end:
        return end.value


def arbitrary(ask: Ask, rng: Random) -> list[list[int]]:
    """Return totals within the bounds of 2^24 rows; most are just plausible enough to be asked for more."""
    found = []
    for place, quantity in enumerate(ask.quantities):
        if quantity.kind == FLAG:
            share = rng.choice([0.2, 0.9, 1, 1, 1])
            found.append([int(rng.random() < share) for _ in range(quantity.size)])
        elif quantity.kind == COUNT:
            choices = rng.choice([(0, 0, 1, 2), (-1, 5), (0, 1 << 24), (300, 999), (300, 999), (300, 999)])
            found.append([rng.choice(choices) for _ in range(quantity.size)])
        else:
            is_matrix = (ask.step, place) in (("products", 0), ("matrix", 1), ("start", 1))
            is_matrix |= ask.step == "first" and place == bool(ask.numbers)
            most = rng.choice([UNIT >> 20, UNIT >> 4, UNIT, 100 * UNIT, quantity.bound * UNIT << 24])
            draw = _definite if is_matrix and rng.random() < 0.95 else _uniform
            found.append(draw(quantity.size, most, rng))
    return found


def _uniform(size, most, rng):
    return [rng.randint(-most, most) for _ in range(size)]


def _definite(size, most, rng):
    width = next(d for d in range(1, 50) if d * (d + 1) == 2 * size)
    rows = [[rng.randint(-300, 1000) for _ in range(width)] for _ in range(width + 1)]
    products = (sum(row[i] * row[j] for row in rows) for i in range(width) for j in range(i, width))
    return [most * value // (len(rows) * 10**6) for value in products]
