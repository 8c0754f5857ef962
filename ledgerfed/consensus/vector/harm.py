"""The gates V7 and V8 of the scheme `vector` from rules 8: a rejection needs a broken rule or measured harm.

Members with unlike data point against each other, so a direction alone rejects nothing. The words in bold are
those of `consensus.vector.doubts`. Rules:
- V7 rejects an update whose author has **climbed** PERSISTENT times in a row, or half as often if it is
  reversed;
- an update that was not scored has its author's last score, for LONGEST_WAIT rounds. A score is no lower than
  more than f validators have said;
- an update **descends** if its response is negative, and it is not straight against the model's progress
  (`consensus.vector.unlike`). Under `top_k` nothing shows that;
- V8 rejects an update that is scored below `score_floor`, a **doubtful** one below minus `regret_limit`, and
  a reversed one below HARMLESS unless it descends;
- any other reversed update is **set aside**, unless it descends and is harmless: it has no weight,
  and its author's reputation stays as it is. V7 rejects it if earlier rejections gave its author a bad name;
- if a small member's update descends, and is the only doubtful one or far longer than all others, it **stands
  apart**. It is not rejected, set aside or clipped;
- a major member's update that is admitted with a harmful score is marked as unlike, so that results name it;
- if the updates that are left hold no more than half of the influence, nothing is usual, and the gates
  abstain. So they abort no round;
- neither update of a pair (`RoundInput.is_pair`) is rejected or set aside.

Before rules 9, a SHORT update descends in any direction, and one that descends needs no score if another has
one.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import Candidate, RoundInput, last_measures, measured
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector.direction import has_bad_name
from ledgerfed.consensus.vector.doubts import CLIMBED, LAST_SCORE, LONGEST_WAIT, WAITED, Doubt, doubts
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.judging import with_scores
from ledgerfed.consensus.vector.sizes import room
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.consensus.vector.unlike import HOSTILE, Unlike
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE

SET_ASIDE: Final = "set_aside"
"""The measure of an update that is set aside."""
HARMLESS: Final = -ONE // 20
"""The lowest score of a harmless update: a loss about 5 % above that with an ordinary one."""
SHORT: Final = 3 * ONE // 4
"""An update is short below this share of the usual norm for its size."""
SMALL: Final = 5
"""Only a member with at most one over this of the examples stands apart, among at least so many."""
APART: Final = 3 * ONE // 2
"""How many times as long as any other an update is that stands apart."""


@dataclass(frozen=True, slots=True)
class Findings:
    """The `verdicts` without weights by index, the updates that are set `aside`, and those that are `unlike`.

    Agreed sizes count in full for the `harmless` ones. The `major` members that do not climb are not damped.
    """

    verdicts: dict[int, Verdict]
    unlike: Unlike
    harmless: frozenset[int]
    aside: frozenset[int] = frozenset()
    major: frozenset[int] = frozenset()


def findings(given: RoundInput, found: Survey, scorer_weights: ScorerWeights) -> Findings:
    """Return what the gates V7 and V8 find."""
    against, influence = doubts(given, found), found.usual.influence
    verdicts = {c.index: _scored(given, found, c, against[c.index], scorer_weights) for c in found.passed}
    scores = {index: dict(verdict.measures).get(LAST_SCORE) for index, verdict in verdicts.items()}
    harmless = frozenset(index for index, score in scores.items() if score is not None and score >= HARMLESS)
    major = frozenset(index for index in found.major if not against[index].climbed)
    all_pass = Findings(verdicts, Unlike(frozenset()), harmless, major=major)
    if given.is_pair(influence):
        return all_pass

    lengths = {c.index: isqrt(c.square) * ONE // room(given, c, found.usual.samples) for c in found.passed}
    descending = {index for index in verdicts if _descends(given, found, index, lengths[index])}
    passing = descending & harmless
    if not given.rules.has_fewer_exceptions and any(v.score is not None for v in verdicts.values()):
        passing |= {index for index in descending if scores[index] is None}
    suspects = {index for index in verdicts if against[index].is_reversed} - passing
    reasons = {
        index: reason
        for index, verdict in verdicts.items()
        if (reason := _reason(given, verdict, against[index], index in descending, index in suspects))
    }

    spared = _standing_apart(found, against, {i: lengths[i] for i in lengths if influence[i]})
    if spared is None or spared not in descending or scores[spared] == -ONE:
        spared = None
    excused = frozenset(index for index in (*reasons, *suspects) if index == spared)
    out = {*reasons, *suspects} - excused
    if 2 * sum(influence[index] for index in out) >= sum(influence.values()):
        return all_pass
    rejected = {index: replace(verdicts[index], reason=why) for index, why in reasons.items() if index in out}
    aside = frozenset(out - reasons.keys())
    excused |= {index for index in major - out - harmless if scores[index] is not None}
    return Findings(verdicts | rejected, Unlike(excused, spared), harmless, aside, major)


def _scored(given: RoundInput, found: Survey, c: Candidate, doubt: Doubt, weights: ScorerWeights) -> Verdict:
    """Return the verdict that admits an update, with its score and what the next round must remember."""
    verdict = with_scores(given, c, found.usual, found.directions[c.index], weights)
    if _has_one_judge(given, c.index):
        verdict = replace(verdict, score=None, heard=())
    kept = _remembered(given, verdict) | {CLIMBED: doubt.climbed}
    return replace(verdict, measures=measured(dict(verdict.measures) | kept))


def _reason(
    given: RoundInput, verdict: Verdict, doubt: Doubt, descends: bool, is_suspect: bool
) -> Reason | None:
    """Return why an update is rejected, if it is; a suspect one is otherwise set aside."""
    if doubt.is_no_descent:
        return Reason.REVERSED
    score = dict(verdict.measures).get(LAST_SCORE)
    score_counts = verdict.score is not None or doubt.is_doubtful
    if score is not None and score_counts and score < _floor(given, doubt, descends=descends):
        return Reason.LOW_SCORE
    return Reason.REVERSED if is_suspect and has_bad_name(given, verdict.index) else None


def _descends(given: RoundInput, found: Survey, index: int, length: int) -> bool:
    """Return whether an update looks like descent on a loss; error feedback makes any response negative."""
    bearing, training = found.bearings[index], given.config.training
    is_short = length * ONE < SHORT * found.usual.norm and not given.rules.has_fewer_exceptions
    is_dense = training is not None and training.top_k == ONE
    return is_dense and bearing.response < 0 and (is_short or bearing.cosine > HOSTILE)


def _floor(given: RoundInput, doubt: Doubt, *, descends: bool) -> int:
    """Return the lowest score with which an update is admitted."""
    if doubt.is_reversed and not descends:
        return HARMLESS
    return -given.config.gates.regret_limit if doubt.is_doubtful else given.config.gates.score_floor


def _has_one_judge(given: RoundInput, index: int) -> bool:
    """Return whether, in a committee of two or three, one has scored an update that another has not."""
    others = {*given.config.committee} - {index}
    return given.config.is_unanimous and scores_of(given, index).keys() != others


def _remembered(given: RoundInput, verdict: Verdict) -> dict[str, int]:
    """Return the author's newest score and its age, as measures; none if it has no recent one."""
    if verdict.score is not None:
        said = sorted(scores_of(given, verdict.index).values())
        return {LAST_SCORE: max(verdict.score, said[: given.config.faults + 1][-1]), WAITED: 0}
    last = last_measures(given, verdict.index)
    if last.get(WAITED, LONGEST_WAIT) >= LONGEST_WAIT:
        return {}
    return {LAST_SCORE: last[LAST_SCORE], WAITED: last[WAITED] + 1}


def _standing_apart(found: Survey, against: Mapping[int, Doubt], lengths: Mapping[int, int]) -> int | None:
    """Return the update that stands apart if it descends; `lengths` are the norms over their room."""
    doubtful = [index for index in lengths if against[index].is_doubtful]
    one = max(doubtful or lengths, key=lambda index: (lengths[index], index))
    is_longest = all(lengths[one] * ONE >= APART * lengths[other] for other in lengths if other != one)
    examples = {c.index: vector_of(c).n_samples for c in found.passed}
    is_small = len(lengths) >= SMALL and SMALL * examples[one] <= sum(examples.values())
    return one if is_small and (doubtful == [one] or (is_longest and not doubtful)) else None
