"""Decides which validators' scores of an update count, and judges the validators by their scores.

Rules:
- a validator's score of its own update does not count, nor do those of colluders and outliers
  (`consensus.collusion`);
- a score counts twice if its author's reputation as a validator is at least COUNTS_TWICE, once from
  COUNTS_ONCE on (a newcomer has exactly that), else not at all. It is repeated as often in the list of
  scores, so the lower median of the list is the weighted one, and the contract can check it from the list
  alone;
- the f scorers with the most weight must hold less than half of the total. Otherwise every scorer not under
  suspicion gets weight 1; failing that, every scorer does. If that fails too, the three are tried again with
  the author's own reveal added to the total, though its score does not count;
- in a committee of two or three, only the best score of an update counts, so that of three members no single
  one can lower another's weight;
- a validator's deviation is the mean over updates of how much farther its score lies from the median than
  SPREADS times the lower median of all such distances, or than the scheme's leeway if that is more.

Hence (docs/adr/0019), with at most f faulty validators, whatever their reputations: a median is at most the
best honest score, and at least the worst if 2f + 1 others scored the update or its author is faulty itself. f
silent validators of 3f + 1 leave no update unscored.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.consensus import reputation as rule
from ledgerfed.consensus.collusion import has_revealed, scores_of, suspects
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.protocol.manifest import MAX_VOICE, Conduct, Scorer, Verdict
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, lower_median

COUNTS_TWICE = 3 * ONE // 5
COUNTS_ONCE = ONE // 4

SPREADS = 4
"""How many spreads a score may lie from the median before it counts as a deviation."""


@dataclass(frozen=True, slots=True)
class ScorerWeights:
    """The weight of each validator that revealed its scores, and the suspects, whose weight is 0."""

    weights: Mapping[int, int]
    suspects: Mapping[int, Conduct]

    def levels(self) -> Iterator[Mapping[int, int]]:
        """Yield the weights to try: by reputation; 1 for all but suspects; 1 for all."""
        yield self.weights
        yield {index: int(index not in self.suspects) for index in self.weights}
        yield dict.fromkeys(self.weights, 1)


def scorer_weight(reputation: Reputation) -> int:
    """Return how often the scores of a validator with this reputation count: 0, 1 or 2."""
    value = reputation.validator.value
    return MAX_VOICE if value >= COUNTS_TWICE else int(value >= COUNTS_ONCE)


def weigh_scorers(given: RoundInput, *, private: bool = True) -> ScorerWeights:
    """Return the weights of the round's scorers; `private`: scores come from each one's own rows."""
    found = suspects(given, private=private)
    silenced = given.faulted | found.keys()
    return ScorerWeights(
        {
            reveal.index: 0 if reveal.index in silenced else scorer_weight(given.reputations[reveal.index])
            for reveal in given.evidence.reveals
        },
        found,
    )


def counted_scores(given: RoundInput, scorer_weights: ScorerWeights, index: int) -> tuple[int, ...]:
    """Return the scores of `index` that count, each repeated by its weight, by ascending validator.

    Empty if there are too few.
    """
    said, most = scores_of(given, index), given.config.faults
    if given.config.is_unanimous:
        return (max(said.values()),) if said else ()
    for own in (0, int(has_revealed(given, index))):
        for level in scorer_weights.levels():
            chosen = {j: level[j] for j in said}
            if _is_safe([*chosen.values()], most, own):
                return tuple(score for j, score in said.items() for _ in range(_relative(chosen, j)))
    return ()


def scorers(
    given: RoundInput, scorer_weights: ScorerWeights, verdicts: Sequence[Verdict], leeway: int = 0
) -> tuple[Scorer, ...]:
    """Return the judgement on each committee member as a scorer, by ascending index."""
    medians = {v.index: v.score for v in verdicts if v.score is not None}
    spreads = {k: _spread([*scores_of(given, k).values()], median) for k, median in medians.items()}
    if given.config.is_unanimous:  # of two scores, nothing shows which one deviates
        leeway = 2 * ONE
    allowed = {k: max(leeway, SPREADS * spread) for k, spread in spreads.items()}
    return tuple(_scorer(given, scorer_weights, index, medians, allowed) for index in given.config.committee)


def validated(
    given: RoundInput, verdicts: Sequence[Verdict], found: Sequence[Scorer], index: int, before: Reputation
) -> Reputation:
    """Return the reputation of node `index` after its conduct as a validator in the round."""
    if index in given.faulted:  # whoever has left the committee since answers for it too
        return rule.misconduct_step(before, Conduct.FAULT)
    scorer = next((s for s in found if s.index == index), None)
    if scorer is None:
        return before
    if scorer.conduct in rule.MISCONDUCT or scorer.deviation is None:
        return rule.misconduct_step(before, scorer.conduct)
    due = [v.index for v in verdicts if v.score is not None and v.index != index]
    return rule.validate_step(before, scorer.deviation, len(_scored(given, index, due)), len(due))


def _is_safe(chosen: Sequence[int], most: int, own: int) -> bool:
    """Return whether the `most` heaviest scorers hold less than half; `own` is added to the total."""
    loudest = sum(sorted(chosen, reverse=True)[:most])
    return any(chosen) and 2 * loudest < sum(chosen) + own


def _relative(chosen: Mapping[int, int], index: int) -> int:
    """Return how often a score is repeated in the list: once if all that count have the same weight."""
    alike = len({often for often in chosen.values() if often}) == 1
    return min(1, chosen[index]) if alike else chosen[index]


def _spread(said: Sequence[int], median: int) -> int:
    return lower_median([abs(score - median) for score in said])


def _scorer(
    given: RoundInput,
    scorer_weights: ScorerWeights,
    index: int,
    medians: Mapping[int, int],
    allowed: Mapping[int, int],
) -> Scorer:
    if index in given.faulted:
        return Scorer(index, Conduct.FAULT)
    if all(item.index != index for item in given.evidence.commitments):
        return Scorer(index, Conduct.ABSENT)
    if index not in scorer_weights.weights:
        return Scorer(index, Conduct.UNREVEALED)
    scored = _scored(given, index, [i for i in medians if i != index])
    deviation = rule.deviation(
        list(scored.values()),
        [medians[i] for i in scored],
        [allowed[i] for i in scored],
    )
    conduct = scorer_weights.suspects.get(index, Conduct.HEARD)
    return Scorer(index, conduct, scorer_weights.weights[index], deviation)


def _scored(given: RoundInput, index: int, due: Sequence[int]) -> Mapping[int, int]:
    """Return the scores that validator `index` gave to the updates in `due`."""
    for reveal in given.evidence.reveals:
        if reveal.index == index:
            return {i: reveal.scores[i] for i in due if reveal.scores[i] not in (NOT_HELD, GATED)}
    return {}
