"""Finds the validators whose revealed scores show that they collude, or that they deviate from the others.

Each validator scores each update, from -1 to 1 in Q16 integers (ONE, 65536, stands for 1). Up to f validators
may lie. The scores of those found here, the *suspects*, do not count in the round, and cost reputation.
`given` is the round's input. Its evidence has the reveal of each validator that has shown its scores
(`protocol.score`).

Rules:
1. Only an update that 2f + 1 validators have scored is used; its author's reveal counts towards the number.
2. An update's *spread* is the median distance between two of its scores. It is counted as if f scores were
   missing, so that f liars with extreme scores cannot make the others look alike.
3. Two validators *collude* when they agree to within 1 / BAND of the spread on every update that both scored,
   and on at least COMMON: scores on different hold-out rows never agree so closely (docs/adr/0019). Updates
   with next to no spread are ignored, and so are two equal scores at a limit, -1 or 1.
4. Validators that agree with the same one form a group. Its member with the best reputation still counts, and
   a hash breaks ties. So one that repeats scores seen in an aborted round can discredit nobody with a better
   reputation.
5. A validator is an *outlier* when its typical distance from the medians, the lower median over updates,
   exceeds both APART times that of the typical validator, and the size of `score_floor`, the negative median
   score below which an update is rejected.
6. Among more than f suspects there must be an honest one. So if more than f collude, none is suspected of it;
   and if colluders and outliers together are more than f, no outlier is.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from math import comb

from ledgerfed.consensus.round_input import RoundInput, order_key
from ledgerfed.protocol.manifest import Conduct
from ledgerfed.protocol.quorum import honest_majority
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, lower_median

COMMON = 3
"""The fewest updates that two scorers must agree on to be suspected."""
BAND = 64
"""Honest scorers come no closer than 1 / 26 of the spread (`experiments/reputation.py`)."""
APART = 8
"""An outlier lies more than so many times as far from the medians as the typical validator (rule 5)."""

ScoresByValidator = Mapping[int, int]
"""The scores of one update by validator index."""


def scores_of(given: RoundInput, index: int) -> ScoresByValidator:
    """Return the scores that other validators gave to member `index`'s update, by ascending validator.

    A validator that lacked the update (NOT_HELD) or did not score it (GATED) is left out.
    """
    return {
        reveal.index: reveal.scores[index]
        for reveal in given.evidence.reveals
        if reveal.index != index and reveal.scores[index] not in (NOT_HELD, GATED)
    }


def has_revealed(given: RoundInput, index: int) -> bool:
    """Return whether member `index` is a validator that has revealed its scores."""
    return any(reveal.index == index for reveal in given.evidence.reveals)


def suspects(given: RoundInput, *, private: bool = True) -> Mapping[int, Conduct]:
    """Return the colluders and outliers by index, at most f of them.

    Unless scores come from `private` rows, honest validators agree, and agreement is no collusion.
    """
    faults = given.config.faults
    updates = _collect_usable_scores(given)

    colluders = _find_colluders(given, updates) if private else frozenset()
    if len(colluders) > faults:  # rule 6
        colluders = frozenset()

    without_colluders = [
        {validator: score for validator, score in scores.items() if validator not in colluders}
        for scores in updates
    ]
    outliers = _find_outliers(given, without_colluders)
    if len(colluders) + len(outliers) > faults:  # rule 6
        outliers = frozenset()

    findings = dict.fromkeys(sorted(colluders), Conduct.COLLUSION)
    return findings | dict.fromkeys(sorted(outliers), Conduct.OUTLIER)


def _collect_usable_scores(round_input: RoundInput) -> list[ScoresByValidator]:
    """Return the scores of each update that enough validators have scored (rule 1)."""
    threshold = honest_majority(round_input.config.committee)
    usable = []
    for author in range(len(round_input.reputations)):
        scores = scores_of(round_input, author)
        validators = [*scores, author] if has_revealed(round_input, author) else [*scores]
        if scores and threshold.is_met(validators):
            usable.append(scores)
    return usable


def _find_colluders(round_input: RoundInput, updates: Sequence[ScoresByValidator]) -> frozenset[int]:
    """Return all members of each group of agreeing validators but its most reputable one (rules 3 and 4)."""

    def rank(validator: int) -> tuple[int, bytes]:
        tie_break = order_key(round_input.evidence.opened_at, validator)  # a hash that differs in each round
        return -round_input.reputations[validator].validator.value, tie_break

    spreads = [_spread(scores, round_input.config.faults) for scores in updates]
    # Below BAND, the tolerance would be less than the least step of a score.
    compared = [(scores, spread) for scores, spread in zip(updates, spreads, strict=True) if spread >= BAND]
    validators = [reveal.index for reveal in round_input.evidence.reveals]
    agreeing_pairs = [pair for pair in combinations(validators, 2) if _agree(compared, *pair)]

    colluders: set[int] = set()
    for group in _connect_groups(agreeing_pairs):
        colluders.update(sorted(group, key=rank)[1:])
    return frozenset(colluders)


def _spread(scores: ScoresByValidator, faults: int) -> int:
    """Return an update's spread: the median of as many of the nearest pairs as f fewer scores have."""
    distances = sorted(abs(first - second) for first, second in combinations(scores.values(), 2))
    pairs = comb(len(scores) - faults, 2) if len(scores) > faults else 0
    return distances[(pairs - 1) // 2] if pairs else 0


def _agree(compared: Sequence[tuple[ScoresByValidator, int]], first: int, second: int) -> bool:
    """Return whether two validators agree too closely on these updates, each with its spread (rule 3)."""
    agreements = 0
    for scores, spread in compared:
        if first not in scores or second not in scores:
            continue
        if scores[first] == scores[second] and scores[first] in (-ONE, ONE):  # both were clipped
            continue
        if abs(scores[first] - scores[second]) * BAND > spread:
            return False
        agreements += 1
    return agreements >= COMMON


def _connect_groups(pairs: Sequence[tuple[int, int]]) -> Iterator[frozenset[int]]:
    """Yield the connected components of the graph whose edges are these pairs."""
    ungrouped = {validator for pair in pairs for validator in pair}
    while ungrouped:
        group: set[int] = set()
        newcomers = {min(ungrouped)}
        while newcomers:
            group |= newcomers
            newcomers = {validator for pair in pairs if group & set(pair) for validator in pair} - group
        ungrouped -= group
        yield frozenset(group)


def _find_outliers(round_input: RoundInput, updates: Sequence[ScoresByValidator]) -> frozenset[int]:
    """Return the validators whose scores typically lie far from the updates' medians (rule 5)."""
    distances: dict[int, list[int]] = {}
    for scores in updates:
        if not scores:
            continue
        median = lower_median([*scores.values()])
        for validator, score in scores.items():
            distances.setdefault(validator, []).append(abs(score - median))
    if not distances:
        return frozenset()
    typical = {validator: lower_median(its_distances) for validator, its_distances in distances.items()}
    limit = max(-round_input.config.gates.score_floor, APART * lower_median([*typical.values()]))
    return frozenset(validator for validator, distance in typical.items() if distance > limit)
