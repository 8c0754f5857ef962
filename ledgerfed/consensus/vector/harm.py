"""The gates V7 and V8 of a network whose validators score by a refitted loss.

A score is minus the harm that a validator measured (`tasks.network.clients.harm_scores`). Rules:
1. An update's harm in a round is the lower median over 2f or more other validators, so more than f of them
   have found at least as much. In a committee of two or three, all others must have scored it.
2. That harm, cut to the range from LEAST to MOST, makes a quarter of its author's running mean.
3. A member is **harmful** once its mean exceeds LIMIT, and until it is down to 0.
4. V8 rejects a harmful member's update, whatever its size, unless the members have exempted it by name.
5. V7 rejects the update of a member that keeps climbing the loss (`consensus.vector.doubts`).
6. Neither rejects the update that stands apart (`consensus.vector.apart`), if its loss is finite.
7. Rejected updates are fewer than half, have less than half of the influence, and leave one that is new; the
   worst go first. So the gates abort no round, and reject neither of a pair.
8. A member that sends no update keeps its record.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import RoundInput, last_measures, measured
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector.apart import standing_apart
from ledgerfed.consensus.vector.doubts import CLIMBED, doubts
from ledgerfed.consensus.vector.findings import Findings, Unlike
from ledgerfed.consensus.vector.lot import WAITED, waited
from ledgerfed.consensus.vector.measures import with_scores
from ledgerfed.consensus.vector.sizes import exempt
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.consensus.weights import influences
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.score import ONE, lower_median

HARM: Final = "harm"
HARMFUL: Final = "harmful"
"""The measures with a member's Q16 running mean, and with 1 while it is harmful."""
LIMIT: Final = ONE // 50
LEAST: Final = -LIMIT // 2
"""Good rounds buy little credit for a harmful one."""
MOST: Final = 8 * LIMIT
"""One bad round is enough for a rejection, and is made up for in six good ones."""


def findings(given: RoundInput, seen: Survey, scorer_weights: ScorerWeights) -> Findings:
    """Return what the gates V7 and V8 find."""
    against = doubts(given, seen)
    harms = {index: _harm_in_round(given, index) for index in against}
    means = {index: _running_mean(given, index, harm) for index, harm in harms.items()}
    over_limit = {index for index, mean in means.items() if mean > _limit(given, index)}
    harmful = over_limit - exempt(given)  # rule 4
    climbing = {index for index, doubt in against.items() if doubt.is_no_descent}  # rule 5

    spared = standing_apart(given, seen, against)  # rule 6
    if spared is not None and harms[spared] == ONE:
        spared = None
    suspects = [index for index in harmful | climbing if index != spared]
    suspects.sort(key=lambda index: (index not in climbing, -means[index], index))
    rejected = _minority(given, seen, suspects)

    verdicts = {}
    for candidate in seen.passed:
        index = candidate.index
        verdict = with_scores(given, candidate, seen.usual, seen.directions[index], scorer_weights)
        measures = dict(verdict.measures) | {
            CLIMBED: against[index].climbed,
            HARM: means[index],
            HARMFUL: int(index in over_limit),
            WAITED: waited(given, index) if harms[index] is None else 0,
        }
        if harms[index] is None:  # too few scores allow no longer update
            verdict = replace(verdict, score=None, heard=())
        if index in rejected:
            verdict = replace(verdict, reason=Reason.REVERSED if index in climbing else Reason.LOW_SCORE)
        verdicts[index] = replace(verdict, measures=measured(measures))
    unlike = Unlike(
        excused=frozenset(index for index in harmful | climbing if index == spared), spared=spared
    )
    return Findings(verdicts, unlike, harmless=frozenset(means.keys() - harmful), major=seen.major)


def kept_record(given: RoundInput, index: int) -> dict[str, int]:
    """Return the measures that a member keeps in a round in which the gates do not judge it (rule 8)."""
    last = last_measures(given, index)
    return {name: last[name] for name in (HARM, HARMFUL, WAITED) if name in last}


def _harm_in_round(given: RoundInput, index: int) -> int | None:
    """Return the harm of a member's update; None if too few have scored it (rule 1)."""
    config = given.config
    scores = scores_of(given, index)
    others = set(config.committee) - {index}
    enough = at_least(len(others) if config.is_unanimous else 2 * config.faults, others)
    if not scores or not enough.is_met(scores):
        return None
    return lower_median([-score for score in scores.values()])


def _running_mean(given: RoundInput, index: int, harm: int | None) -> int:
    """Return a member's mean with this round's harm (rule 2)."""
    mean = last_measures(given, index).get(HARM, 0)
    return mean if harm is None else (3 * mean + max(LEAST, min(MOST, harm))) // 4


def _limit(given: RoundInput, index: int) -> int:
    return 0 if last_measures(given, index).get(HARMFUL) else LIMIT


def _minority(given: RoundInput, seen: Survey, suspects: Sequence[int]) -> set[int]:
    """Return those of the `suspects`, taken in their order, that stay a minority (rule 7)."""
    influence = influences(given, seen.passed)
    weighted = {index for index, value in seen.usual.influence.items() if value}
    rejected: set[int] = set()
    for suspect in suspects:
        more = rejected | {suspect}
        are_few = 2 * len(more) < len(influence)
        are_light = 2 * sum(influence[index] for index in more) < sum(influence.values())
        if are_few and are_light and weighted - more:
            rejected = more
    return rejected
