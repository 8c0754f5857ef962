"""The gates V7 and V8 of a network whose validators score by a refitted loss.

A score is minus the harm that a validator measured (`tasks.network.clients.harm_scores`). Rules:
1. An update's harm in a round is the lower median over 2f or more other validators, so more than f of them
   have found at least as much. In a committee of two or three, all others must have scored it.
2. That harm, cut to the range from LEAST to MOST, makes a quarter of its author's running mean.
3. A member is **harmful** once its mean exceeds LIMIT, and until the mean is down to 0.
4. V8 rejects a harmful member's update, whatever its size, unless the members have exempted it by name.
5. V7 rejects the update of a member that keeps climbing the loss (`consensus.vector.doubts`).
6. Neither rejects the update that stands apart (`consensus.vector.apart`), if its loss is finite.
7. Rejected updates are fewer than half, and have less than half of the influence; the worst go first. So the
   gates abort no round, and reject neither of a pair.
8. A member that sends no update keeps its record.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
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


@dataclass(frozen=True, slots=True)
class _Record:
    """A member's running `mean` of harm after the round, and the rounds since its last score."""

    mean: int
    is_harmful: bool
    waited: int


def findings(given: RoundInput, seen: Survey, scorer_weights: ScorerWeights) -> Findings:
    """Return what the gates V7 and V8 find."""
    against = doubts(given, seen)
    records = {index: _record(given, index) for index in against}
    harmful = {index for index, record in records.items() if record.is_harmful} - exempt(given)  # rule 4
    climbing = {index for index, doubt in against.items() if doubt.is_no_descent}  # rule 5

    spared = standing_apart(given, seen, against)  # rule 6
    if spared is not None and _harm_in_round(given, spared) == ONE:
        spared = None
    suspects = [index for index in harmful | climbing if index != spared]
    suspects.sort(key=lambda index: (index not in climbing, -records[index].mean, index))
    rejected = _minority(suspects, seen.usual.influence)

    verdicts = {}
    for candidate in seen.passed:
        index, record = candidate.index, records[candidate.index]
        verdict = with_scores(given, candidate, seen.usual, seen.directions[index], scorer_weights)
        measures = dict(verdict.measures) | {
            CLIMBED: against[index].climbed,
            HARM: record.mean,
            HARMFUL: int(record.is_harmful),
            WAITED: record.waited,
        }
        if record.waited:  # too few scores allow no longer update
            verdict = replace(verdict, score=None, heard=())
        if index in rejected:
            verdict = replace(verdict, reason=Reason.REVERSED if index in climbing else Reason.LOW_SCORE)
        verdicts[index] = replace(verdict, measures=measured(measures))
    unlike = Unlike(
        excused=frozenset(index for index in harmful | climbing if index == spared), spared=spared
    )
    return Findings(verdicts, unlike, harmless=frozenset(records.keys() - harmful), major=seen.major)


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


def _record(given: RoundInput, index: int) -> _Record:
    """Return a member's record with this round's harm (rules 2 and 3)."""
    last = last_measures(given, index)
    mean = last.get(HARM, 0)
    harm = _harm_in_round(given, index)
    if harm is not None:
        mean = (3 * mean + max(LEAST, min(MOST, harm))) // 4
    limit = 0 if last.get(HARMFUL) else LIMIT
    return _Record(mean, is_harmful=mean > limit, waited=waited(given, index) if harm is None else 0)


def _minority(suspects: Sequence[int], influence: Mapping[int, int]) -> set[int]:
    """Return those of the `suspects`, taken in their order, that stay a minority (rule 7)."""
    rejected: set[int] = set()
    for suspect in suspects:
        more = rejected | {suspect}
        are_few = 2 * len(more) < len(influence)
        if are_few and 2 * sum(influence[index] for index in more) < sum(influence.values()):
            rejected = more
    return rejected
