"""Decides whose scores of an update count, and judges each validator by its scores.

Each validator, here also called a *scorer*, has rated each update from -1 to 1, for a forecast by how much it
improves the loss on the validator's own hold-out rows. Gate V8 then judges an update by the lower median of
the scores that count. Up to f validators may lie. Scores and reputations are Q16: ONE, 65536, stands for 1.
`given` is the round's input. It has each validator's reveal (`protocol.score`), and the members with a proven
breach of the protocol (`faulted`).

Rules:
1. A validator's score of its own update does not count. Nor do the scores of the suspects that
   `consensus.collusion` finds.
2. A score counts twice if its author's reputation as a validator is at least COUNTS_TWICE, once from
   COUNTS_ONCE on, else not at all. It is repeated as often in the list of scores. So the list's lower median
   is the weighted one, and the contract can check it from the list alone.
3. The f scorers with the most weight must hold less than half of the total. Otherwise every scorer but the
   suspects gets weight 1; failing that, every scorer does. If that fails too, the three are tried again with
   the author's own reveal added to the total, though its score does not count.
4. In a committee of two or three, only the best score of an update counts, so that of three members no single
   one can lower another's weight.
5. An update's *spread* is the lower median of its scores' distances from their median. A score may lie
   SPREADS spreads from the median, or the scheme's `leeway` if that is more. A validator's *deviation* is the
   mean over updates of how much farther its scores lie, and lowers its reputation.

Hence (docs/adr/0019), with at most f faulty validators, whatever their reputations: a median is at most the
best honest score, and at least the worst if 2f + 1 others scored the update or its author is faulty itself. f
silent validators of 3f + 1 leave no update unscored.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.consensus import reputation as reputation_rules
from ledgerfed.consensus.collusion import has_revealed, scores_of, suspects
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.protocol.manifest import MAX_VOICE, Conduct, Scorer, Verdict
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, lower_median

COUNTS_TWICE = 3 * ONE // 5
"""The reputation from which a validator's scores count twice: 0.6."""
COUNTS_ONCE = ONE // 4
"""The reputation from which they count at all: 0.25, exactly a newcomer's."""
SPREADS = 4
"""How many spreads a score may lie from the median before it counts as a deviation."""
_WHOLE_RANGE = 2 * ONE
"""No two scores are farther apart, so this leeway excuses every score."""


@dataclass(frozen=True, slots=True)
class ScorerWeights:
    """How much each validator's scores count in a round.

    Attributes:
        weights: 0, 1 or 2 for each validator that has revealed its scores, by index; 0 for a suspect.
        suspects: the colluders and outliers by index, each with the finding against it.
    """

    weights: Mapping[int, int]
    suspects: Mapping[int, Conduct]

    def levels(self) -> Iterator[Mapping[int, int]]:
        """Yield the weights that rule 3 tries: by reputation; 1 for all but suspects; 1 for all."""
        yield self.weights
        yield {index: 0 if index in self.suspects else 1 for index in self.weights}
        yield dict.fromkeys(self.weights, 1)


def scorer_weight(reputation: Reputation) -> int:
    """Return how often the scores of a validator with this reputation count: 0, 1 or 2 (rule 2)."""
    value = reputation.validator.value
    if value >= COUNTS_TWICE:
        return MAX_VOICE  # 2
    return 1 if value >= COUNTS_ONCE else 0


def weigh_scorers(given: RoundInput, *, private: bool = True) -> ScorerWeights:
    """Return the weights of the validators that have revealed their scores (rules 1 and 2).

    `private` says that each validator scores on its own rows. Only then is close agreement collusion.
    """
    suspected = suspects(given, private=private)
    weights = {}
    for reveal in given.evidence.reveals:
        if reveal.index in suspected or reveal.index in given.faulted:
            weights[reveal.index] = 0
        else:
            weights[reveal.index] = scorer_weight(given.reputations[reveal.index])
    return ScorerWeights(weights, suspected)


def counted_scores(given: RoundInput, scorer_weights: ScorerWeights, index: int) -> tuple[int, ...]:
    """Return the scores of member `index`'s update that count, by ascending validator (rules 2 to 4).

    Each is repeated by its weight. The result is empty if too few validators have scored the update.
    """
    scores = scores_of(given, index)  # by validator, without the author's own
    if given.config.is_unanimous:  # a committee of two or three
        return (max(scores.values()),) if scores else ()

    # Rule 3: the first weighting in which f liars are outweighed counts.
    author_weights = (0, 1) if has_revealed(given, index) else (0,)
    for author_weight in author_weights:
        for level in scorer_weights.levels():
            weights = {validator: level[validator] for validator in scores}
            if _outweighs_liars([*weights.values()], given.config.faults, author_weight):
                return _repeat_by_weight(scores, weights)
    return ()


def _outweighs_liars(weights: Sequence[int], liars: int, author_weight: int) -> bool:
    """Return whether so many liars hold less than half of the weight, even if they are the heaviest."""
    heaviest = sum(sorted(weights, reverse=True)[:liars])
    return any(weights) and 2 * heaviest < sum(weights) + author_weight


def _repeat_by_weight(scores: Mapping[int, int], weights: Mapping[int, int]) -> tuple[int, ...]:
    """Return each score as often as its weight says, but only once if all that count weigh the same."""
    are_equal = len({weight for weight in weights.values() if weight}) == 1
    repeated: list[int] = []
    for validator, score in scores.items():
        times = min(1, weights[validator]) if are_equal else weights[validator]
        repeated.extend([score] * times)
    return tuple(repeated)


def scorers(
    given: RoundInput, scorer_weights: ScorerWeights, verdicts: Sequence[Verdict], leeway: int = 0
) -> tuple[Scorer, ...]:
    """Return each committee member's conduct, weight and deviation as a scorer, by ascending index (rule 5).

    A score within `leeway` (Q16) of the median is never a deviation.
    """
    if given.config.is_unanimous:  # of two scores, nothing shows which one deviates
        leeway = _WHOLE_RANGE
    medians = {verdict.index: verdict.score for verdict in verdicts if verdict.score is not None}
    tolerances = {}
    for author, median in medians.items():
        spread = lower_median([abs(score - median) for score in scores_of(given, author).values()])
        tolerances[author] = max(leeway, SPREADS * spread)
    return tuple(
        _judge_scorer(given, scorer_weights, index, medians, tolerances) for index in given.config.committee
    )


def _judge_scorer(
    round_input: RoundInput,
    scorer_weights: ScorerWeights,
    index: int,
    medians: Mapping[int, int],
    tolerances: Mapping[int, int],
) -> Scorer:
    """Return the judgement on validator `index`; `medians` and `tolerances` are by the update's author."""
    if index in round_input.faulted:
        return Scorer(index, Conduct.FAULT)
    has_committed = any(commitment.index == index for commitment in round_input.evidence.commitments)
    if not has_committed:
        return Scorer(index, Conduct.ABSENT)
    if index not in scorer_weights.weights:
        return Scorer(index, Conduct.UNREVEALED)

    scores = _read_scores(round_input, index, [author for author in medians if author != index])
    deviation = reputation_rules.deviation(
        list(scores.values()),
        [medians[author] for author in scores],
        [tolerances[author] for author in scores],
    )
    conduct = scorer_weights.suspects.get(index, Conduct.HEARD)  # HEARD: under no suspicion
    return Scorer(index, conduct, scorer_weights.weights[index], deviation)


def validated(
    given: RoundInput,
    verdicts: Sequence[Verdict],
    found: Sequence[Scorer],
    index: int,
    before: Reputation,
) -> Reputation:
    """Return the reputation of member `index` after its conduct as a validator in the round.

    `found` is the result of `scorers`. A member outside the committee keeps its reputation `before`,
    unless it has a proven fault.
    """
    if index in given.faulted:  # whoever has left the committee since answers for it too
        return reputation_rules.misconduct_step(before, Conduct.FAULT)
    scorer = next((scorer for scorer in found if scorer.index == index), None)
    if scorer is None:
        return before
    # Misconduct has a penalty. A validator without a deviation has scored nothing, and earns nothing.
    if scorer.conduct in reputation_rules.MISCONDUCT or scorer.deviation is None:
        return reputation_rules.misconduct_step(before, scorer.conduct)

    # It should have scored every other member's update that has a median.
    due = [verdict.index for verdict in verdicts if verdict.score is not None and verdict.index != index]
    scores = _read_scores(given, index, due)
    return reputation_rules.validate_step(before, scorer.deviation, len(scores), len(due))


def _read_scores(round_input: RoundInput, validator: int, authors: Sequence[int]) -> Mapping[int, int]:
    """Return a validator's scores of these members' updates, but of those that it lacked or did not score."""
    for reveal in round_input.evidence.reveals:
        if reveal.index == validator:
            scores = reveal.scores
            return {author: scores[author] for author in authors if scores[author] not in (NOT_HELD, GATED)}
    return {}
