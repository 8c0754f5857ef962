"""Finds validators whose revealed scores show that they collude, or that they deviate from the others.

Rules:
- an update can be used for this if 2f + 1 validators scored it (its author's reveal counts towards the
  number) and their scores differ. Its spread is the median |s - s'| over pairs of scores, counted as if f
  scores were missing, so that f liars with extreme scores cannot make the others look alike;
- two scorers **collude** when they agree on every such update that both scored, at least COMMON of them, to
  within 1 / BAND of its spread: private hold-outs never agree so closely (docs/adr/0019). Scores at the
  limits -1 and 1 are ignored. Scorers who agree with the same one form a group. The member of a group with
  the best reputation still counts, keccak breaks ties: a validator that repeats scores seen in an aborted
  round can so discredit nobody with a better reputation;
- a scorer is an **outlier** when the lower median over updates of |s - median| exceeds both the loss that
  gate V8 forbids and APART times the lower median of that value over all scorers;
- if more than f validators are found in total, an honest one must be among them, so none is suspected.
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

ScoresByValidator = Mapping[int, int]
"""The scores of one update by validator index."""


def scores_of(given: RoundInput, index: int) -> ScoresByValidator:
    """Return the scores that other validators gave to `index`, in ascending order of their indices."""
    return {
        reveal.index: reveal.scores[index]
        for reveal in given.evidence.reveals
        if reveal.index != index and reveal.scores[index] not in (NOT_HELD, GATED)
    }


def has_revealed(given: RoundInput, index: int) -> bool:
    """Return whether the node is a validator that revealed its scores."""
    return any(reveal.index == index for reveal in given.evidence.reveals)


def suspects(given: RoundInput, *, private: bool = True) -> Mapping[int, Conduct]:
    """Return the validators whose scores do not count because of their conduct, at most f of them.

    Unless scores come from `private` rows, honest validators agree, and agreement is no collusion.
    """
    most = given.config.faults
    telling = tuple(said for index in range(len(given.reputations)) if (said := _telling(given, index)))
    colluders = _colluders(given, telling) if private else frozenset()
    if len(colluders) > most:
        colluders = frozenset()
    apart = _apart(given, [{j: s for j, s in said.items() if j not in colluders} for said in telling])
    if len(colluders) + len(apart) > most:
        apart = frozenset()
    return dict.fromkeys(sorted(colluders), Conduct.COLLUSION) | dict.fromkeys(sorted(apart), Conduct.OUTLIER)


def _telling(given: RoundInput, index: int) -> ScoresByValidator | None:
    said = scores_of(given, index)
    heard = [*said, index] if has_revealed(given, index) else [*said]
    return said if honest_majority(given.config.committee).is_met(heard) else None


def _colluders(given: RoundInput, telling: Sequence[ScoresByValidator]) -> frozenset[int]:
    spreads = [_spread(said, given.config.faults) for said in telling]
    compared = [(said, spread) for said, spread in zip(telling, spreads, strict=True) if spread >= BAND]
    voices = [reveal.index for reveal in given.evidence.reveals]
    pairs = [(i, j) for i, j in combinations(voices, 2) if _agree(compared, i, j)]
    return frozenset(
        index
        for group in _groups(pairs)
        for index in sorted(group, key=lambda index: _standing(given, index))[1:]
    )


def _spread(said: ScoresByValidator, faults: int) -> int:
    apart = sorted(abs(s - t) for s, t in combinations(said.values(), 2))
    pairs = comb(len(said) - faults, 2) if len(said) > faults else 0
    return apart[(pairs - 1) // 2] if pairs else 0


def _agree(compared: Sequence[tuple[ScoresByValidator, int]], i: int, j: int) -> bool:
    common = 0
    for said, spread in compared:
        if i not in said or j not in said or said[i] == said[j] in (-ONE, ONE):
            continue
        if abs(said[i] - said[j]) * BAND > spread:
            return False
        common += 1
    return common >= COMMON


def _groups(pairs: Sequence[tuple[int, int]]) -> Iterator[frozenset[int]]:
    """Yield the connected components."""
    left = {index for pair in pairs for index in pair}
    while left:
        group = {min(left)}
        while grown := {i for pair in pairs if group & set(pair) for i in pair} - group:
            group |= grown
        left -= group
        yield frozenset(group)


def _standing(given: RoundInput, index: int) -> tuple[int, bytes]:
    return -given.reputations[index].validator.value, order_key(given.evidence.opened_at, index)


def _apart(given: RoundInput, telling: Sequence[ScoresByValidator]) -> frozenset[int]:
    distances: dict[int, list[int]] = {}
    for said in telling:
        median = lower_median([*said.values()]) if said else 0
        for index, score in said.items():
            distances.setdefault(index, []).append(abs(score - median))
    typical = {index: lower_median(found) for index, found in distances.items()}
    if not typical:
        return frozenset()
    limit = max(-given.config.gates.score_floor, APART * lower_median([*typical.values()]))
    return frozenset(index for index, distance in typical.items() if distance > limit)
