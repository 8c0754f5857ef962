"""Computes the scores of a risk round again from its public updates, and compares them with the signed ones.

Rules:
- a validator's scores are computed from the updates that its own vector says it held;
- a vector is **false** if a score differs by more than TOLERANCE, or if it says otherwise than the gates;
- it is **only signed** if it differs and the bundle cannot tell why: it names an update that too few others
  held, so that the payload is missing, or the scores change when the steps are disturbed by far more than
  rounding does. That happens at a threshold, and where steps are ill-conditioned;
- false vectors **moved** an update if its median differs once they are replaced by the computed ones;
- a round is refused if more than f vectors are false and moved an update. The rules tolerate f, and so does
  the audit: they cannot raise a median above the best honest score (`consensus.scores`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

import numpy as np

from ledgerfed.audit.results.newton_steps import Step
from ledgerfed.audit.results.step_scores import step_scores
from ledgerfed.consensus.authenticate import effective_leaves
from ledgerfed.consensus.gates import pass_gates
from ledgerfed.consensus.newton.scoring import score_inputs
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.scores import counted_scores, weigh_scorers
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.quorum import one_honest
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, lower_median
from ledgerfed.protocol.score_inputs import ScoreInputs
from ledgerfed.protocol.transition import Force

TOLERANCE: Final = ONE >> 12
"""16 units of Q16. Another BLAS may round to the next unit; see `benchmarks/risk/score_tolerance.py`."""
DISTURBANCE: Final = 2.0**-36
"""Relative; 2^17 times the rounding of one float64 operation."""
DISTURBANCES: Final = 4
"""Each is tried with both signs, so that one of them crosses a threshold that rounding could cross."""

Scores = tuple[int, ...]


@dataclass(frozen=True, slots=True)
class RoundScores(Record):
    """The validators of a `round` whose scores were `confirmed`, are `false`, or are `only_signed`.

    `moved` are the members whose weight the false scores changed.
    """

    round: int
    confirmed: tuple[int, ...]
    false: tuple[int, ...]
    only_signed: tuple[int, ...]
    moved: tuple[int, ...]


def check_scores(given: RoundInput, verdicts: Sequence[Verdict]) -> RoundScores:
    """Return what the scores of a round are worth, whose decision has replayed with these verdicts.

    Raises:
        VerificationError: more than f validators signed false scores, and these changed a weight.
    """
    computed, true, unknown = _Computed(given), dict[int, Scores](), list[int]()
    for reveal in given.evidence.reveals:
        held = frozenset(index for index, score in enumerate(reveal.scores) if score != NOT_HELD)
        here = held - computed.missing
        found = computed.scores(here)
        if found is not None and _agree(found, reveal.scores, TOLERANCE):
            continue
        if found is None or here != held or not computed.is_stable(here):
            unknown.append(reveal.index)
        else:
            true[reveal.index] = found
    moved = dict(_moved(given, verdicts, true))
    if moved and one_honest(given.config.committee).is_met(true):
        member = min(moved)
        raise VerificationError(
            f"validators {', '.join(map(str, true))} signed false scores: the update of node {member} got "
            f"{_spelt(verdicts[member].score)}, and the public updates give it {_spelt(moved[member])}; "
            "do not use the models from this round on"
        )
    confirmed = (r.index for r in given.evidence.reveals if r.index not in (*true, *unknown))
    return RoundScores(given.evidence.round, tuple(confirmed), tuple(true), tuple(unknown), tuple(moved))


class _Computed:
    """The scores of a round for each set of held updates; `missing` are those whose payload is not here."""

    def __init__(self, given: RoundInput) -> None:
        evidence = given.evidence
        forced = tuple(step for step in evidence.history if isinstance(step, Force))
        # A fault may have been proven after the scoring; a validator that knew of it says NOT_HELD.
        unscored = replace(evidence, history=forced, commitments=(), reveals=())
        here = {opening.index for opening in evidence.openings if opening.update_hash in given.payloads}
        self.missing = effective_leaves(evidence).keys() - here
        scored = replace(given, evidence=unscored, faulted=frozenset())
        self._inputs = cache(lambda held: score_inputs(scored, pass_gates(scored, held)))
        self.scores, self.is_stable = cache(self._scores), cache(self._is_stable)

    def _scores(self, held: frozenset[int]) -> Scores | None:
        return _finite(self._inputs(held))

    def _is_stable(self, held: frozenset[int]) -> bool:
        inputs, usual = self._inputs(held), self.scores(held)
        others = (_finite(inputs, steps) for steps in disturbed([*map(Step.of, inputs.updates)]))
        return all(usual and found and _agree(found, usual, TOLERANCE // 2) for found in others)


def _finite(inputs: ScoreInputs, steps: Sequence[Step] | None = None) -> Scores | None:
    """Return the scores; None if floats give none here, though they may on another machine."""
    try:
        with np.errstate(all="ignore"):
            return step_scores(inputs, steps)
    except (np.linalg.LinAlgError, ValueError, OverflowError):  # the last two: a share is not finite
        return None


def disturbed(steps: Sequence[Step]) -> Iterator[list[Step]]:
    """Yield the steps several times, each number changed by about DISTURBANCE of itself."""
    for seed in range(DISTURBANCES):
        for size in (DISTURBANCE, -DISTURBANCE):
            random = np.random.default_rng(seed)
            yield [_disturb(step, size, random) for step in steps]


def _disturb(step: Step, size: float, random: np.random.Generator) -> Step:
    across, along = (size * random.uniform(-1, 1, part.shape) for part in (step.information, step.moment))
    return Step(step.information * (1 + across + across.T), step.moment * (1 + along))


def _agree(ours: Scores, theirs: Scores, tolerance: int) -> bool:
    return all(_is_near(one, other, tolerance) for one, other in zip(ours, theirs, strict=True))


def _is_near(one: int, other: int, tolerance: int = TOLERANCE) -> bool:
    return one == other if one in (NOT_HELD, GATED) else abs(one - other) <= tolerance


def _moved(
    given: RoundInput, verdicts: Sequence[Verdict], true: Mapping[int, Scores]
) -> Iterator[tuple[int, int | None]]:
    """Yield the members whose median the false vectors changed, each with the median of the `true` ones."""
    if not true:
        return
    reveals = tuple(replace(r, scores=true.get(r.index, r.scores)) for r in given.evidence.reveals)
    mended = replace(given, evidence=replace(given.evidence, reveals=reveals))
    weights = weigh_scorers(mended, private=False)
    for verdict in verdicts:
        is_of_a_pair = verdict.admitted and verdict.score is None
        if verdict.reason in (Reason.ADMITTED, Reason.CONTRADICTS, Reason.UNSCORED) and not is_of_a_pair:
            counted = counted_scores(mended, weights, verdict.index)
            median = lower_median(counted) if counted else None
            if not _is_near(*(GATED if score is None else score for score in (median, verdict.score))):
                yield verdict.index, median


def _spelt(score: int | None) -> str:
    return "no score" if score is None else f"the score {score / ONE:.4f}"
