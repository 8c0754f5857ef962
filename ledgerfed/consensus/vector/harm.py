"""The gates V7 and V8 of the scheme `vector` from rules 8: a rejection needs a broken rule or measured harm.

Members with unlike data point against each other, so a direction alone rejects nothing. The words in bold are
those of `consensus.vector.doubts`. Rules:
- V7 rejects an update whose author has **climbed** PERSISTENT times in a row, or half as often if it is
  reversed;
- an update that was not scored has its author's last score, for LONGEST_WAIT rounds;
- V8 rejects one that is scored below `score_floor`. It rejects a **doubtful** one below minus `regret_limit`,
  and a reversed one below half of that, unless it descends and the model has moved its way as much as
  against it. More than f validators must have said so;
- a reversed update without a harmless score is **set aside**, unless it has none and is seen to descend. It
  has no weight, and its author's reputation stays as it is;
- V7 rejects a reversed update without a harmless score if its author has a bad name from earlier rejections;
- if a small member's update is far longer than all others or the only doubtful one, and descends, it **stands
  apart** (`consensus.vector.unlike`). It is not rejected, set aside or clipped;
- a round is **calm** if no update is rejected, set aside, or APART times as long as usual for its size;
- if the updates that are left hold no more than half of the influence, nothing is usual, and the gates
  abstain. So they abort no round;
- neither update of a pair (`RoundInput.is_pair`) is rejected or set aside.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import RoundInput, last_measures, measured
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector.course import Bearing
from ledgerfed.consensus.vector.direction import has_bad_name
from ledgerfed.consensus.vector.doubts import CLIMBED, LAST_SCORE, LONGEST_WAIT, WAITED, Doubt, doubts
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.judging import with_scores
from ledgerfed.consensus.vector.sizes import room
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.consensus.vector.unlike import HOSTILE, SERVED, Unlike
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE

SET_ASIDE: Final = "set_aside"
"""The measure of an update that is set aside."""
HARMLESS: Final = -ONE // 20
"""The lowest score of a harmless update: a loss about 5 % above that with an ordinary one."""
SMALL: Final = 5
"""Only a member with at most one over this of the examples stands apart, among at least so many."""
APART: Final = 3 * ONE // 2
"""How many times as long as any other an update is that stands apart; also the longest in a calm round."""


@dataclass(frozen=True, slots=True)
class Findings:
    """The `verdicts` without weights by index, the updates that are set `aside`, and those that are `unlike`.

    Agreed sizes count in full for the `harmless` ones. `is_calm`: nothing speaks against any update.
    """

    verdicts: dict[int, Verdict]
    unlike: Unlike
    harmless: frozenset[int]
    aside: frozenset[int] = frozenset()
    is_calm: bool = False


def findings(given: RoundInput, found: Survey, scorer_weights: ScorerWeights) -> Findings:
    """Return what the gates V7 and V8 find."""
    against, influence = doubts(given, found), found.usual.influence
    verdicts, scores = {}, {}
    for c in found.passed:
        verdict = with_scores(given, c, found.usual, found.directions[c.index], scorer_weights)
        if _has_one_judge(given, c.index):
            verdict = replace(verdict, score=None, heard=())
        kept = _remembered(given, verdict) | {CLIMBED: against[c.index].climbed}
        verdicts[c.index] = replace(verdict, measures=measured(dict(verdict.measures) | kept))
        scores[c.index] = kept.get(LAST_SCORE)
    harmless = frozenset(index for index, score in scores.items() if score is not None and score >= HARMLESS)
    if given.is_pair(influence):
        return Findings(verdicts, Unlike(frozenset()), harmless)
    reasons = {
        i: why
        for i in verdicts
        if (why := _rejection(given, verdicts[i], against[i], scores[i], found.bearings[i]))
    }
    can_tell = _is_dense(given) and any(verdict.score is not None for verdict in verdicts.values())

    def is_set_aside(index: int) -> bool:
        may_pass = scores[index] is None and can_tell and found.bearings[index].response < 0
        return against[index].is_reversed and index not in harmless and not may_pass

    aside = {*filter(is_set_aside, verdicts)} - reasons.keys()
    heard = [c for c in found.passed if influence[c.index]]
    lengths = {c.index: isqrt(c.square) * ONE // room(given, c, found.usual.samples) for c in heard}
    if not (reasons or aside) and max(lengths.values()) <= APART * found.usual.norm:
        return Findings(verdicts, Unlike(frozenset()), harmless, is_calm=True)
    spared = _standing_apart(given, found, against, scores, lengths)
    excused = frozenset(index for index in (*reasons, *aside) if index == spared)
    out = {*reasons, *aside} - excused
    if 2 * sum(influence[index] for index in out) >= sum(influence.values()):
        return Findings(verdicts, Unlike(frozenset()), harmless)
    verdicts |= {i: replace(verdicts[i], reason=why) for i, why in reasons.items() if i in out}
    return Findings(verdicts, Unlike(excused, spared), harmless, frozenset(aside - excused))


def _is_dense(given: RoundInput) -> bool:
    """Return whether members send all values; error feedback makes any member's response negative."""
    return given.config.training is not None and given.config.training.top_k == ONE


def _has_one_judge(given: RoundInput, index: int) -> bool:
    """Return whether, in a committee of two or three, one has scored an update that another has not."""
    others = {*given.config.committee} - {index}
    return given.config.is_unanimous and scores_of(given, index).keys() != others


def _remembered(given: RoundInput, verdict: Verdict) -> dict[str, int]:
    """Return the author's newest score and its age, as measures; none if it has no recent one.

    It is no lower than more than f validators have said.
    """
    if verdict.score is not None:
        said = sorted(scores_of(given, verdict.index).values())
        return {LAST_SCORE: max(verdict.score, said[: given.config.faults + 1][-1]), WAITED: 0}
    last = last_measures(given, verdict.index)
    if last.get(WAITED, LONGEST_WAIT) >= LONGEST_WAIT:
        return {}
    return {LAST_SCORE: last[LAST_SCORE], WAITED: last[WAITED] + 1}


def _rejection(
    given: RoundInput, verdict: Verdict, doubt: Doubt, score: int | None, bearing: Bearing
) -> Reason | None:
    is_harmless = score is not None and score >= HARMLESS
    if doubt.is_no_descent or (doubt.is_reversed and has_bad_name(given, verdict.index) and not is_harmless):
        return Reason.REVERSED
    gates = given.config.gates
    is_served = bearing.response < 0 and bearing.cosine >= SERVED
    floor = (
        -gates.regret_limit // (1 + (doubt.is_reversed and not is_served))
        if doubt.is_doubtful
        else gates.score_floor
    )
    is_current = verdict.score is not None or doubt.is_doubtful
    return Reason.LOW_SCORE if is_current and score is not None and score < floor else None


def _standing_apart(
    given: RoundInput,
    found: Survey,
    against: Mapping[int, Doubt],
    scores: Mapping[int, int | None],
    lengths: Mapping[int, int],
) -> int | None:
    """Return the update that stands apart, if there is one; `lengths` are the norms over their room."""
    doubtful = [index for index in lengths if against[index].is_doubtful]
    one = max(doubtful or lengths, key=lambda index: (lengths[index], index))
    is_longest = all(lengths[one] * ONE >= APART * lengths[other] for other in lengths if other != one)
    bearing = found.bearings[one]
    descends = bearing.response < 0 and bearing.cosine > HOSTILE and scores[one] != -ONE
    examples = {c.index: vector_of(c).n_samples for c in found.passed}
    is_small = _is_dense(given) and len(lengths) >= SMALL and SMALL * examples[one] <= sum(examples.values())
    return one if is_small and descends and (doubtful == [one] or (is_longest and not doubtful)) else None
