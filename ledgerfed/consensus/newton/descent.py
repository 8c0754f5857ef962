"""The rules of a risk model that is fitted by gradient descent, on repeated secure sums of the same patients.

Rules:
- a fit begins with the sum of the members' *directions*, in which each declares its cases, and votes on
  curvature and design effect. The means of their own intercepts and weights are where the descent starts;
- with the first gradient, each member proves how far its direction agrees with the others' (`agreement`).
  If one fails, it is rejected, that sum is not used, and the rest begin again. Nobody is rejected on a sum of
  directions whose members have not all answered; the rest begin again instead;
- a member that misses a sum is in no later one of the fit: each return would show more of its gradient;
- after the last step, the model is the mean of the later half. It has no precision. Until then the earlier
  model stays, and a round has no `fit`;
- the sum after that begins the next fit, and so does one under another configuration. Members decide whether
  they take part (`risk.model.fit_patients`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache
from typing import Final

from ledgerfed.consensus.aggregation.cholesky import exact
from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.gradient_steps import (
    MOST_CASES,
    Allowance,
    Gradients,
    next_move,
    ridge_of,
    weight_within,
)
from ledgerfed.consensus.newton.sums import usual_size
from ledgerfed.consensus.secure.rules import BatchResult, BatchStart, OpenedTotal, SumRules
from ledgerfed.protocol.descent import AGREEMENT, WEIGHT_BITS, Descent, Stage
from ledgerfed.protocol.entry import Block, Nearness
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import MAX_NUMBER, require_range
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.newton import MAX_DESIGN_EFFECT, Fit
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk_basis import RiskBasis, read_risk_basis
from ledgerfed.protocol.score import ONE, lower_median

START: Final = 12 * ONE
"""The radius of a member's own intercepts, Q16."""
HALF_WEIGHT: Final = 1 << 24
"""A member's own weight of a case is sent from -HALF_WEIGHT for none to HALF_WEIGHT for the most."""
MOST_CURVATURE: Final = 64 * MAX_WIDTH * ONE
_VOTES: Final = {Stage.DIRECTIONS: 2, Stage.TEST: 1, Stage.STEP: 0}


@lru_cache(maxsize=4)
def standing(before: BatchStart) -> Descent:
    """Return the fit that the next sum belongs to; cached, as every member and role asks."""
    last, config = before.sums.descent, before.config.hash()
    if last is not None and last.stage is not Stage.DONE and last.config == config:
        return last
    return Descent(number=last.number + 1 if last else 1, config=config)


def is_last_step(before: BatchStart) -> bool:
    """Return whether the next sum ends a fit."""
    return standing(before).steps + 1 == before.privacy.steps


def _basis(before: BatchStart) -> RiskBasis:
    return read_risk_basis(before.config.basis)


def _direction_blocks(basis: RiskBasis) -> tuple[Block, ...]:
    return Block(len(basis.columns), agreement.RADIUS), Block(basis.intervals, START), Block(1, HALF_WEIGHT)


def _blocks(before: BatchStart) -> tuple[Block, ...]:
    """Return the bounds that name the batch: those of a member of the usual size."""
    descent = standing(before)
    if descent.stage is Stage.DIRECTIONS:
        return _direction_blocks(_basis(before))
    return Allowance.of(descent, descent.usual).blocks(_basis(before))


def _own_blocks(before: BatchStart, index: int, votes: tuple[int, ...]) -> tuple[Block, ...]:
    descent = standing(before)
    require_range("the number of votes", len(votes), _VOTES[descent.stage], _VOTES[descent.stage])
    if descent.stage is Stage.DIRECTIONS:
        require_range("the vote on the curvature", votes[0], 1, MOST_CURVATURE)
        require_range("the vote on the design effect", votes[1], ONE, MAX_DESIGN_EFFECT)
        return _direction_blocks(_basis(before))
    if descent.stage is Stage.TEST:
        require_range("a level of agreement", votes[0], agreement.LOWEST, agreement.HIGHEST)
    return Allowance.of(descent, descent.cases_of(index)).blocks(_basis(before))


def _refusal(before: BatchStart, index: int, cases: int) -> Reason | None:
    descent = standing(before)
    if not descent.is_open_to(index):
        return Reason.EXCLUDED if index in descent.rejected else Reason.OFF_ROSTER
    if descent.stage is Stage.DIRECTIONS:
        return Reason.TOO_FEW_SAMPLES if cases < before.privacy.min_cases else None
    return None if cases == descent.cases_of(index) else Reason.TOO_FEW_SAMPLES


def _nearness(before: BatchStart, index: int, votes: tuple[int, ...]) -> Nearness | None:
    descent = standing(before)
    if descent.stage is not Stage.TEST:
        return None
    return Nearness(
        commitment=descent.commitments[descent.members.index(index)],
        size=sum(block.size for block in _direction_blocks(_basis(before))),
        total=descent.directions,
        radius=agreement.radius_at(descent, votes[0]),
    )


def _advance(before: BatchStart, opened: OpenedTotal) -> BatchResult:
    descent = standing(before)
    excluded = tuple(Verdict(index, Reason.EXCLUDED) for index in descent.rejected)
    if descent.stage is Stage.DIRECTIONS:
        result = _unfinished(before, _started(before, descent, opened))
    elif descent.stage is Stage.TEST:
        result = _tested(before, descent, opened)
    else:
        result = _stepped(before, descent, opened)
    return replace(result, verdicts=result.verdicts + excluded)


DESCENT: Final = SumRules(
    blocks=_blocks,
    advance=_advance,
    own_blocks=_own_blocks,
    refusal=_refusal,
    nearness=_nearness,
    is_tested=lambda before: standing(before).stage is Stage.DIRECTIONS,
)


def _unfinished(before: BatchStart, descent: Descent) -> BatchResult:
    return BatchResult(before.base, before.sums.totals, descent=descent)


def _started(before: BatchStart, descent: Descent, opened: OpenedTotal) -> Descent:
    basis, members = _basis(before), opened.members
    features = len(basis.columns)
    intercepts = (exact(opened.total[features:-1]) << before.base.theta.scale) // (members * ONE)
    weight = (opened.total[-1] + members * HALF_WEIGHT) * basis.parts << WEIGHT_BITS - 2
    curvatures, effects = zip(*opened.votes, strict=True)
    return replace(
        descent,
        stage=Stage.TEST,
        members=opened.roster,
        cases=opened.cases,
        usual=min(MOST_CASES, usual_size(opened.cases)),
        curvature=lower_median(curvatures),
        design_effect=lower_median(effects),
        weight=weight_within(basis, weight // (2 * members * HALF_WEIGHT)),
        theta=(*[0] * features, *intercepts),
        move=(0,) * basis.width,
        later=(0,) * basis.width,
        directions=opened.total[:features],
        commitments=opened.commitments,
    )


def _tested(before: BatchStart, descent: Descent, opened: OpenedTotal) -> BatchResult:
    levels = {index: votes[0] for index, votes in zip(opened.roster, opened.votes, strict=True)}
    failed, have_all_answered = agreement.failing(levels), opened.roster == descent.members
    rejected = failed[: opened.members - before.config.min_updates] if have_all_answered else ()
    if rejected or (failed and not have_all_answered):
        staying = tuple(index for index in opened.roster if index not in rejected)
        again = Descent(
            number=descent.number,
            config=descent.config,
            members=staying,
            cases=tuple(map(descent.cases_of, staying)),
            rejected=tuple(sorted((*descent.rejected, *rejected))),
        )
        result = _unfinished(before, again)
    else:
        passed = replace(descent, opposed=tuple(sorted(failed)), directions=(), commitments=())
        result = _stepped(before, passed, opened)
    return replace(result, verdicts=_verdicts(levels, rejected))


def _verdicts(levels: Mapping[int, int], rejected: tuple[int, ...]) -> tuple[Verdict, ...]:
    return tuple(
        Verdict(index, Reason.REVERSED, measures=((AGREEMENT, level),))
        if index in rejected
        else Verdict(index, Reason.ADMITTED, weight=ONE, measures=((AGREEMENT, level),))
        for index, level in levels.items()
    )


def _stepped(before: BatchStart, descent: Descent, opened: OpenedTotal) -> BatchResult:
    basis, planned = _basis(before), before.privacy.steps or 1
    found = Gradients.of(basis, opened.total, [Allowance.of(descent, cases) for cases in opened.cases])
    move = next_move(basis, descent, found, opened.members, before.base.theta.scale)
    theta, is_averaged = exact(descent.theta) + move, descent.steps >= planned // 2
    after = replace(
        descent,
        stage=Stage.STEP,
        members=opened.roster,
        cases=opened.cases,
        weight=weight_within(basis, (found.whole << WEIGHT_BITS) // (found.cases * ONE)),
        steps=descent.steps + 1,
        theta=tuple(theta.tolist()),
        move=tuple(move.tolist()),
        later=tuple((exact(descent.later) + is_averaged * theta).tolist()),
        counted=min(MAX_NUMBER, descent.counted + is_averaged * found.counted),
    )
    return _unfinished(before, after) if after.steps < planned else _finished(before, after, found)


def _finished(before: BatchStart, descent: Descent, last: Gradients) -> BatchResult:
    basis, base, averaged = _basis(before), before.base, descent.steps - descent.steps // 2
    theta = FixedVector(tuple(value // averaged for value in descent.later), base.theta.scale)
    cases = min(MAX_NUMBER, sum(descent.cases))
    fit = Fit(
        (ridge_of(basis),) * basis.groups,
        step=0,
        converged=True,
        cases=cases,
        events=min(cases, max(0, last.events)),
        design_effect=descent.design_effect,
        information=max(1, descent.counted // averaged),
    )
    done = replace(descent, stage=Stage.DONE, theta=(), move=(), later=())
    model = replace(base, contributors=len(descent.members), theta=theta)
    return BatchResult(model, before.sums.totals, fit=fit, descent=done)
