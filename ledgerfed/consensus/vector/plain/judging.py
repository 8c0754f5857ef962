"""The gates V7 and V8 of the scheme `vector` under rules 6 and 7; `plain.harm` has later ones.

An honest update often makes another member's loss worse, since their data differ. So a bad score alone
rejects next to nothing. Rules:
- V7 rejects an update that is reversed (`consensus.vector.measures`);
- validators **find an update below** a score if more than f of them say so, and so does the median of the
  scores that count, where there is one. So f liars reject nothing, even if an honest validator is away;
- V8 rejects an update that they find below `score_floor`;
- V8 rejects one that they find below minus `regret_limit` if it is also long;
- an update with too few scores is admitted: validators whose clients fail cost nobody else a round. V7, the
  clipping and the rule need no scores;
- V7 and V8 reject neither update of a pair (`RoundInput.is_pair`): unlike members pull against each other.
"""

from __future__ import annotations

from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector.direction import Direction
from ledgerfed.consensus.vector.findings import Findings
from ledgerfed.consensus.vector.measures import norm_limit, with_scores
from ledgerfed.consensus.vector.plain.unlike import unlike
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.consensus.vector.weights import Usual
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.quorum import one_honest


def findings(given: RoundInput, seen: Survey, scorer_weights: ScorerWeights) -> Findings:
    """Return what the gates V7 and V8 find."""
    verdicts = {
        c.index: _judged(given, c, seen.usual, seen.directions[c.index], scorer_weights) for c in seen.passed
    }
    apart = unlike(given, verdicts, seen.bearings, seen.usual.influence)
    verdicts |= {index: replace(verdicts[index], reason=Reason.ADMITTED) for index in apart.excused}
    harmless = frozenset(index for index, verdict in verdicts.items() if (verdict.score or 0) >= 0)
    return Findings(verdicts, apart, harmless)


def _judged(
    given: RoundInput, candidate: Candidate, usual: Usual, direction: Direction, scorer_weights: ScorerWeights
) -> Verdict:
    """Return the verdict on an update under rules 6 and 7, without its weight."""
    gates, verdict = given.config.gates, with_scores(given, candidate, usual, direction, scorer_weights)
    if given.is_pair(usual.influence):
        return verdict
    if direction.is_reversed:
        return replace(verdict, reason=Reason.REVERSED)
    is_long = isqrt(candidate.square) > norm_limit(given, candidate, usual, direction)
    floor = max(gates.score_floor, -gates.regret_limit) if is_long else gates.score_floor
    return replace(verdict, reason=Reason.LOW_SCORE) if _is_below(given, verdict, floor) else verdict


def _is_below(given: RoundInput, verdict: Verdict, floor: int) -> bool:
    say_so = (index for index, score in scores_of(given, verdict.index).items() if score < floor)
    is_vouched_for = one_honest(given.config.committee).is_met(say_so)
    return is_vouched_for and (verdict.score is None or verdict.score < floor)
