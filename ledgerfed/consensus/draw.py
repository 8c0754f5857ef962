"""Draws the members that train in a round (client sampling), if a neural network's `fraction` is below 1.

Every node computes the same draw from the round's number and the last certified manifest. `fraction` is a Q16
integer, in which ONE, 65536, stands for 1. One round passes facts about a member to the next as measures in
its verdict (`consensus.round_input`).

Rules:
1. Members are ordered by keccak("LF1D", schema, round, index), where the schema is the hash of the network's
   description. Nothing in that is a member's to choose. The contract's running hash would be: whoever
   proposes a round's evidence can sign it in any number of ways.
2. A member is *reliable* unless the last certified round found its update absent or rejected, or left it with
   too little reputation for any influence. Before the first certified round all are.
3. Members are drawn in that order until enough reliable ones are: the `fraction` of all reliable ones,
   rounded to the nearest, and at least `min_updates`. So one that is switched off or shut out takes nobody's
   place, and gets its chance to come back.
4. Each round that was aborted since the last certified one doubles that number.
5. The verdict on a member that is not drawn repeats the measure LAPSED or STALLED, since the next round reads
   only the newest manifest.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.consensus.reputation import influence
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.score import ONE

LAPSED: Final = "lapsed"
"""The measure of a member that is not drawn, and whose last update was absent or rejected."""
STALLED: Final = "stalled"
"""The measure of a member whose loss has stopped falling: for so many rounds, the training's `patience`."""
FIRST_CLAIM: Final = "first_claim"
"""The measure with a member's first claim of examples, which every later verdict repeats."""
_MOST_DOUBLINGS: Final = 20
"""After so many doublings all are drawn: a registry has at most 2^20 members."""


def has_draws(config: FederationConfig) -> bool:
    """Return whether only a share of the members trains in a round."""
    return config.training is not None and config.training.fraction < ONE


def share_among(config: FederationConfig, members: int) -> int:
    """Return the `fraction` of so many members, before `min_updates` raises it."""
    fraction = ONE if config.training is None else config.training.fraction
    return (fraction * members + ONE // 2) // ONE


def drawn(config: FederationConfig, number: int, members: int, last: Manifest | None) -> frozenset[int]:
    """Return the indices of those among so many `members` that train in round `number`.

    `last` is the manifest of the last certified round; None before the first.
    """
    if not has_draws(config):
        return frozenset(range(members))
    reliable = {index for index in range(members) if _is_reliable(last, index)}
    last_certified = 0 if last is None else last.round
    aborted = max(0, number - 1 - last_certified)
    still_wanted = max(config.min_updates, share_among(config, len(reliable)))  # rule 3
    still_wanted <<= min(aborted, _MOST_DOUBLINGS)  # rule 4

    seed = b"LF1D" + config.schema + word(number)
    trainers = set()
    for index in sorted(range(members), key=lambda index: keccak(seed + word(index))):
        if not still_wanted:
            break
        trainers.add(index)
        if index in reliable:
            still_wanted -= 1
    return frozenset(trainers)


def has_lapsed(verdict: Verdict) -> bool:
    """Return whether a member's update was absent or rejected in the last round for which it was drawn."""
    if verdict.reason is Reason.NOT_DRAWN:
        return LAPSED in dict(verdict.measures)
    return not verdict.admitted


def measures_while_not_drawn(last: Manifest | None, index: int) -> tuple[tuple[str, int], ...]:
    """Return the measures that a member keeps from the `last` manifest while it is not drawn (rule 5)."""
    if last is None or index >= len(last.verdicts):
        return ()
    verdict = last.verdicts[index]
    if has_lapsed(verdict):
        return ((LAPSED, 1),)
    return tuple((name, value) for name, value in verdict.measures if name == STALLED)


def _is_reliable(last: Manifest | None, index: int) -> bool:
    """Return whether a member is reliable (rule 2); one that has joined since the `last` round is not."""
    if last is None:
        return True
    is_known = index < len(last.verdicts)
    return is_known and not has_lapsed(last.verdicts[index]) and influence(last.reputations[index]) > 0
