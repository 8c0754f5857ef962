"""How many outcomes a service guesses if it aims its rows at single patients. The rows are generated.

    python -m benchmarks.linked.guards

The service lists 24 patients, and gives each a row of the largest norm in a direction of its own. Such a
table holds. Outcomes are drawn at even odds, and each guess is the likelier outcome given the patient's two
numbers in a real reply. The program fails if more than 64 % of the guesses at epsilon 3 are right, or
more than 56.5 % at epsilon 1.
"""

from __future__ import annotations

import sys
from math import hypot, sqrt
from statistics import NormalDist

import numpy as np

from benchmarks.limits import head, say
from ledgerfed.consensus.intersection.layout import DIRECTIONS, PROTOCOL, RADIUS, STEPS
from ledgerfed.consensus.intersection.table import Table, read_table, verify_table
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.tasks.linked.exchange.keys import ServiceKeys
from ledgerfed.tasks.linked.exchange.matching import AnsweredIds, answer_ids, blind_ids, read_answers
from ledgerfed.tasks.linked.exchange.noise import noise_levels
from ledgerfed.tasks.linked.exchange.reply import make_reply, open_reply
from ledgerfed.tasks.linked.exchange.table import encrypt_table

REPLIES = 500
"""Their 12,000 guesses have a standard error of 0.45 points."""
MOST_RIGHT = {"3": 0.64, "1": 0.565}
"""The share of right guesses that is allowed at each epsilon: 2.1 points above the best in theory."""
NAMES = [b"patient %d" % number for number in range(DIRECTIONS)]
CONTEXT = SECRET = SEAL = bytes(32)
HOSPITAL, SIZES = 1, (DIRECTIONS, DIRECTIONS)


def share_guessed(keys: ServiceKeys, table: Table, answered: AnsweredIds, plan: MessagePlan) -> float:
    """Return the share of outcomes that the service guesses."""
    right = []
    for outcomes in np.random.default_rng(0).integers(0, 2, (REPLIES, DIRECTIONS)):
        reply = make_reply(table, answered, NAMES, outcomes.tolist(), plan)
        totals = open_reply(keys, reply.body, SIZES[HOSPITAL], plan)
        for_event = (totals.with_event - 0.5) / totals.noise.with_event**2
        against_event = (totals.without_event - 0.5) / totals.noise.without_event**2
        right.append((for_event > against_event) == outcomes)
    return float(np.mean(right))


def share_in_theory(*levels: float) -> float:
    """Return the best share of right guesses if an outcome moves numbers with these noise levels by 1."""
    return NormalDist().cdf(hypot(*(1 / level for level in levels)) / 2)


def main() -> int:
    keys = ServiceKeys.generate()
    content = encrypt_table(CONTEXT, keys, NAMES, RADIUS * np.eye(DIRECTIONS, dtype=np.int64), SEAL)
    verify_table(CONTEXT, content, SIZES[0])
    asked = blind_ids(SECRET, NAMES, SIZES[HOSPITAL])
    answered = read_answers(SECRET, asked, answer_ids(keys, {HOSPITAL: asked}, SIZES), HOSPITAL, SIZES)

    head("epsilon", "guessed", "standard error", "in theory", "in theory, knowing all other outcomes")
    has_failed = False
    for epsilon, most_right in MOST_RIGHT.items():
        plan = MessagePlan(PROTOCOL, STEPS, epsilon, "0.000001")
        levels, guessed = noise_levels(plan), share_guessed(keys, read_table(content), answered, plan)
        shares = (
            guessed,
            sqrt(guessed * (1 - guessed) / (REPLIES * DIRECTIONS)),
            share_in_theory(levels.with_event, levels.without_event),
            share_in_theory(levels.with_event, levels.without_event, levels.events),
        )
        say(epsilon, *(f"{100 * share:.2f} %" for share in shares))
        has_failed |= guessed > most_right
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
