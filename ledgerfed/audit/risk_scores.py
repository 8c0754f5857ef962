"""Step 17 of an audit: computes the scores of a risk round again, and compares them with the signed ones.

A member's update of a risk model is a *Newton step*: the gradient and information matrix of its likelihood.
Each validator signs a vector with a score for every member: the share of its weight that the step should
keep, in fixed point (ONE stands for 1). In place of a score, NOT_HELD says that the validator lacked the
update, and GATED that it failed a gate before scoring. The median score sets the weight.

These scores compare the public updates with each other and read no private rows, so an auditor can compute
them, too. They come from floats, so two machines agree only within a tolerance.

Rules, where f is the number of Byzantine validators that the protocol tolerates:
1. A validator's scores are computed from the updates that its own vector says it held.
2. A vector is *false* if a score differs by more than TOLERANCE, or if it says otherwise than the gates.
3. It is *only signed* if it differs and the bundle cannot tell why: it names an update that too few others
   held, so that the bundle lacks it, or the scores change when the steps are disturbed by far more than
   rounding does. That happens at a threshold, and where steps are ill-conditioned.
4. False vectors *moved* an update if its median differs once they are replaced by the computed ones.
5. A round is refused if more than f vectors are false and moved an update. Up to f are only reported: they
   cannot raise a median above the best honest score.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

import numpy as np

from ledgerfed.consensus.authenticate import effective_leaves
from ledgerfed.consensus.gates import pass_gates
from ledgerfed.consensus.newton.scoring import score_inputs
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.scores import counted_scores, weigh_scorers
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.quorum import one_honest
from ledgerfed.protocol.risk.score_inputs import ScoreInputs
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, lower_median
from ledgerfed.protocol.transition import Force
from ledgerfed.results.risk.newton_steps import Step
from ledgerfed.results.risk.step_scores import step_scores

TOLERANCE: Final = ONE >> 12
"""16 units of 1/65536. Another BLAS may round to the next unit; see `benchmarks/risk/score_tolerance.py`."""
DISTURBANCE: Final = 2.0**-36
"""The relative change of a step's numbers in rule 3: 2^17 times the rounding of one float64 operation."""
DISTURBANCES: Final = 4
"""How many random ones are tried; each with both signs, to cross a threshold that rounding could cross."""
_PASSED_GATES: Final = (Reason.ADMITTED, Reason.CONTRADICTS, Reason.UNSCORED)
"""The verdicts that scores decide: admitted, rejected for a low median, and scored by too few."""

Scores = tuple[int, ...]
"""One validator's vector, by the index of the scored member."""


@dataclass(frozen=True, slots=True)
class RoundScores(Record):
    """What the audit found of one round's scores. Validators and members are given by their indices.

    Attributes:
        round: the round's number.
        confirmed: the validators whose scores follow from the updates.
        false: those whose scores do not (rule 2).
        only_signed: those of whose scores the bundle cannot tell (rule 3).
        moved: the members whose weight the false scores changed (rule 4).
    """

    round: int
    confirmed: tuple[int, ...]
    false: tuple[int, ...]
    only_signed: tuple[int, ...]
    moved: tuple[int, ...]


def check_scores(round_input: RoundInput, verdicts: Sequence[Verdict]) -> RoundScores:
    """Return whose scores in a certified round are confirmed, false or only signed.

    Args:
        round_input: all from which the round was decided. Its `evidence.reveals` are the signed vectors.
        verdicts: the certified verdict on each member's update, with its median score, by the member's index.

    Raises:
        VerificationError: more than f validators signed false scores, and these changed a weight.
    """
    scorer = _Rescorer(round_input)
    confirmed: list[int] = []
    only_signed: list[int] = []
    corrections: dict[int, Scores] = {}  # the computed vector of each validator that signed a false one
    for reveal in round_input.evidence.reveals:
        held = frozenset(member for member, score in enumerate(reveal.scores) if score != NOT_HELD)
        readable = held - scorer.missing
        computed = scorer.scores(readable)
        if computed is not None and _vectors_agree(computed, reveal.scores, TOLERANCE):
            confirmed.append(reveal.index)
        elif computed is None or readable != held or not scorer.is_stable(readable):
            only_signed.append(reveal.index)
        else:
            corrections[reveal.index] = computed

    moved = _find_moved_medians(round_input, verdicts, corrections)
    more_than_f = one_honest(round_input.config.committee)
    if moved and more_than_f.is_met(corrections):
        member = min(moved)
        raise VerificationError(
            f"committee members {', '.join(map(str, corrections))} signed false scores: the update of node "
            f"{member} got {_format_score(verdicts[member].score)}, and the public updates give it "
            f"{_format_score(moved[member])}; do not use the models from this round on"
        )
    return RoundScores(
        round=round_input.evidence.round,
        confirmed=tuple(confirmed),
        false=tuple(corrections),
        only_signed=tuple(only_signed),
        moved=tuple(moved),
    )


class _Rescorer:
    """Scores a round as an honest validator would that `held` the updates of some members.

    Validators mostly hold the same updates, so each set is computed once.

    Attributes:
        missing: the members that committed to an update which the bundle does not have.
        scores: returns the vector for a set of held updates, or None if floats give none.
        is_stable: returns whether that vector stays the same under every disturbance (rule 3).
    """

    def __init__(self, round_input: RoundInput) -> None:
        # A leaf is a member's commitment to its update, and an opening reveals the update's hash.
        evidence, payloads = round_input.evidence, round_input.payloads
        present = {opening.index for opening in evidence.openings if opening.update_hash in payloads}
        self.missing = effective_leaves(evidence).keys() - present

        # Go back to the time of scoring: no scores yet, and of the contract's records only the commitments
        # that members forced in themselves. A fault may have been proven after the scoring, so none counts;
        # a validator that knew of one says NOT_HELD.
        forced = tuple(transition for transition in evidence.history if isinstance(transition, Force))
        unscored = replace(evidence, history=forced, commitments=(), reveals=())
        at_scoring = replace(round_input, evidence=unscored, faulted=frozenset())

        self._inputs = cache(lambda held: score_inputs(at_scoring, pass_gates(at_scoring, held)))
        self.scores = cache(self._score)
        self.is_stable = cache(self._test_stability)

    def _score(self, held: frozenset[int]) -> Scores | None:
        return _try_scoring(self._inputs(held))

    def _test_stability(self, held: frozenset[int]) -> bool:
        inputs, undisturbed = self._inputs(held), self.scores(held)
        for steps in disturb_steps([Step.of(update) for update in inputs.updates]):
            scores = _try_scoring(inputs, steps)
            if not scores or not undisturbed or not _vectors_agree(scores, undisturbed, TOLERANCE // 2):
                return False
        return True


def _try_scoring(inputs: ScoreInputs, steps: Sequence[Step] | None = None) -> Scores | None:
    """Return the scores, with `steps` in place of the updates if given.

    Return None if floats give none here, though they may on another machine.
    """
    try:
        with np.errstate(all="ignore"):
            return step_scores(inputs, steps)
    except np.linalg.LinAlgError, ValueError, OverflowError:  # the last two: a share is not finite
        return None


def disturb_steps(steps: Sequence[Step]) -> Iterator[list[Step]]:
    """Yield the steps several times, each number changed by about DISTURBANCE of itself.

    The seeds are fixed, so that every auditor tries the same disturbances.
    """
    for seed in range(DISTURBANCES):
        for size in (DISTURBANCE, -DISTURBANCE):
            random = np.random.default_rng(seed)
            yield [_disturb_step(step, size, random) for step in steps]


def _disturb_step(step: Step, size: float, random: np.random.Generator) -> Step:
    """Disturb a step's quadratic term, `information`, which stays symmetric, and its linear one, `moment`."""
    matrix_noise = size * random.uniform(-1, 1, step.information.shape)
    vector_noise = size * random.uniform(-1, 1, step.moment.shape)
    return Step(step.information * (1 + matrix_noise + matrix_noise.T), step.moment * (1 + vector_noise))


def _vectors_agree(ours: Scores, theirs: Scores, tolerance: int) -> bool:
    pairs = zip(ours, theirs, strict=True)
    return all(_is_near(our_score, their_score, tolerance) for our_score, their_score in pairs)


def _is_near(ours: int, theirs: int, tolerance: int = TOLERANCE) -> bool:
    if ours in (NOT_HELD, GATED):  # these two are adjacent integers, and mean different things
        return ours == theirs
    return abs(ours - theirs) <= tolerance


def _find_moved_medians(
    round_input: RoundInput, verdicts: Sequence[Verdict], corrections: Mapping[int, Scores]
) -> dict[int, int | None]:
    """Return the corrected median of each member that false vectors moved (rule 4); None for no median."""
    if not corrections:
        return {}
    reveals = tuple(
        replace(reveal, scores=corrections.get(reveal.index, reveal.scores))
        for reveal in round_input.evidence.reveals
    )
    corrected = replace(round_input, evidence=replace(round_input.evidence, reveals=reveals))
    # Scores count by their validators' reputations. They read no private rows, so likeness is no collusion.
    validator_weights = weigh_scorers(corrected, private=False)

    moved: dict[int, int | None] = {}
    for verdict in verdicts:
        # A committee of two or three that has only two updates admits both without a score.
        is_of_a_pair = verdict.admitted and verdict.score is None
        if verdict.reason not in _PASSED_GATES or is_of_a_pair:
            continue
        scores = counted_scores(corrected, validator_weights, verdict.index)
        median = lower_median(scores) if scores else None
        # GATED stands in for "no median", so that it is near only to itself.
        ours = GATED if median is None else median
        certified = GATED if verdict.score is None else verdict.score
        if not _is_near(ours, certified):
            moved[verdict.index] = median
    return moved


def _format_score(score: int | None) -> str:
    return "no score" if score is None else f"the score {score / ONE:.4f}"
