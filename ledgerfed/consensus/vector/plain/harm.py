"""The gates V7 and V8 for a plain loss from rules 8: a rejection needs a broken rule or measured harm.

Members with unlike data point against each other, so a direction alone rejects nothing. The words in bold are
those of `consensus.vector.doubts` and `apart`. Rules:
- **doubtful** and **large** updates are scored, in the order of `consensus.vector.lot`. If there is none,
  every second round scores one update by that lot;
- V7 rejects an update whose author has **climbed** PERSISTENT times in a row, or half as often if it is
  reversed;
- an update that was not scored has its author's last score, for LONGEST_WAIT rounds. A score is no lower than
  more than f validators have said;
- V8 rejects an update that is scored below `score_floor`, a **doubtful** one below minus `regret_limit`, and
  a reversed one below HARMLESS unless it **descends**;
- any other reversed update is **set aside**, unless it descends and is harmless: it has no weight,
  and its author's reputation stays as it is. V7 rejects it if earlier rejections gave its author a bad name;
- an update that **stands apart** is not rejected, set aside or clipped;
- a major member's update that is admitted with a harmful score is marked as unlike, so that results name it;
- if the updates that are left hold no more than half of the influence, nothing is usual, and the gates
  abstain. So they abort no round;
- neither update of a pair (`RoundInput.is_pair`) is rejected or set aside.

Before rules 9, an update that descends needs no score if another has one.
"""

from __future__ import annotations

from dataclasses import replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import Candidate, RoundInput, last_measures, measured
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector import apart
from ledgerfed.consensus.vector.direction import has_bad_name
from ledgerfed.consensus.vector.doubts import CLIMBED, Doubt, doubts
from ledgerfed.consensus.vector.findings import Findings, Unlike
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.lot import LONGEST_WAIT, WAITED, by_lot
from ledgerfed.consensus.vector.measures import with_scores
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE

LAST_SCORE: Final = "last_score"
"""The measure with the newest score of an update's author."""
HARMLESS: Final = -ONE // 20
"""The lowest score of a harmless update: a loss about 5 % above that with an ordinary one."""


def to_be_scored(given: RoundInput, found: Survey) -> tuple[list[int], list[int]]:
    """Return the updates that need a score, the most urgent first, and the others that have influence."""
    against = doubts(given, found)
    pulls = {c.index: vector_of(c).n_samples * isqrt(c.square) for c in found.passed}
    ordered = [index for index in by_lot(given, pulls) if not against[index].is_no_descent]
    needy = [index for index in ordered if against[index].is_doubtful or against[index].is_large]
    plain = [index for index in ordered if index not in needy and found.usual.influence[index]]
    if not needy and given.evidence.round % 2:
        return plain[:1], plain[1:]
    return needy, plain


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

    descending = apart.descending(given, found)
    passing = descending & harmless
    if not given.rules.has_fewer_exceptions and any(v.score is not None for v in verdicts.values()):
        passing |= {index for index in descending if scores[index] is None}
    suspects = {index for index in verdicts if against[index].is_reversed} - passing
    reasons = {
        index: reason
        for index, verdict in verdicts.items()
        if (reason := _reason(given, verdict, against[index], index in descending, index in suspects))
    }

    spared = apart.standing_apart(given, found, against)
    if spared is not None and scores[spared] == -ONE:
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
    if LAST_SCORE not in last or last[WAITED] >= LONGEST_WAIT:
        return {}
    return {LAST_SCORE: last[LAST_SCORE], WAITED: last[WAITED] + 1}
