"""The rules of a risk model that is fitted by gradient descent, on repeated secure sums of the same patients.

Rules:
- a fit begins with the sum of the members' *directions*, in which each declares its cases, and votes on
  curvature and design effect. The means of their own intercepts and weights are where the descent starts;
- from rules 10 on, a member that declares more cases than its agreed size allows is refused;
- from rules 8 on, they also vote on the limit that they need, and on whether their columns are correlated. If
  most say so, or more than f need a wider limit, the next sum is a sketch (`whitening`), and the directions
  are summed again in the whitened columns. Otherwise the founder's limit holds;
- with the first gradient, each member proves how far its direction agrees with the others' (`agreement`).
  If one fails, it is rejected, that sum is not used, and the rest begin again. Nobody is rejected on a sum of
  directions whose members have not all answered; the rest begin again instead;
- a member that misses a sum is in no later one of the fit: each return would show more of its gradient;
- after the last step, the model is the mean of the later half. It has no precision. Until then the earlier
  model stays, and a round has no `fit`;
- from rules 8 on, it has converged if the mean penalised gradient of those steps is within half a sampling
  error of zero, in the mean square. Before, every fit says so;
- from rules 9 on, the last sum also has the observed less the expected events under that mean. The bounds of
  a step cut the pull of a member with another event rate, so these give the global model an `offset`;
- from rules 13 on, with site intercepts, it also tells where a case without a modality counts
  (`modality_means`). And a flag that next to nobody has gets no coefficient (`rare_flags`). The sum ends
  with the numbers of patients, and of those with the event, which change no coefficient;
- the sum after that begins the next fit, and so does one under another configuration. Members decide whether
  they take part (`risk.model.secure.fit_patients`).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from ledgerfed.consensus.aggregation.cholesky import clamped, exact
from ledgerfed.consensus.newton import agreement, rare_flags
from ledgerfed.consensus.newton.calibration import offset_after
from ledgerfed.consensus.newton.gradient_steps import (
    BITS,
    MOST_CASES,
    MOST_EVENTS,
    Allowance,
    Gradients,
    next_move,
    penalties_of,
    ridge_of,
    weight_within,
)
from ledgerfed.consensus.newton.modality_means import means_and_shift, means_block
from ledgerfed.consensus.newton.sums import usual_in
from ledgerfed.consensus.newton.whitening import WHOLE, sketch_block, whitened
from ledgerfed.consensus.secure.rules import BatchResult, BatchStart, OpenedTotal, SumRules
from ledgerfed.protocol.entry import Block, Nearness
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import MAX_NUMBER, require_range
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.risk.basis import AUTO, WIDEST_LIMIT, RiskBasis, read_risk_basis
from ledgerfed.protocol.risk.descent import AGREEMENT, WEIGHT_BITS, Descent, Stage
from ledgerfed.protocol.risk.newton import MAX_DESIGN_EFFECT, Fit
from ledgerfed.protocol.score import ONE, lower_median
from ledgerfed.protocol.versions import rules_of

START: Final = 12 * ONE
"""The radius of a member's own intercepts, Q16."""
HALF_WEIGHT: Final = 1 << 24
"""A member's own weight of a case is sent from -HALF_WEIGHT for none to HALF_WEIGHT for the most."""
MOST_CURVATURE: Final = 64 * MAX_WIDTH * ONE
SETTLED: Final = 4
"""A fit has converged if the square of its gradient is so many times less than sampling would give."""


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


def excess_block(before: BatchStart, cases: int) -> tuple[Block, ...]:
    """Return the bound of a member's observed less expected events, if the next sum has them."""
    is_due = is_last_step(before) and rules_of(before.config).fits_unlike_members
    return (Block(1, min(cases, standing(before).usual) << BITS - 1),) if is_due else ()


def modalities_block(before: BatchStart, cases: int) -> tuple[Block, ...]:
    """Return the bound of a member's numbers for the modalities' means, if the next sum has them."""
    basis = _basis(before)
    has_free_intercepts = basis.site_intercepts and rules_of(before.config).frees_site_intercepts
    if is_last_step(before) and has_free_intercepts and len(basis.modalities) > 1:
        return (means_block(basis, 2 * Allowance.of(standing(before), cases).middle),)
    return ()


def flag_blocks(before: BatchStart) -> tuple[Block, ...]:
    """Return the bounds of a member's numbers of patients with rare flags, if the next sum has them."""
    if is_last_step(before) and rules_of(before.config).counts_rare_flags:
        return (rare_flags.BLOCK,) * len(rare_flags.counted_flags(_basis(before)))
    return ()


def patients_block(before: BatchStart) -> tuple[Block, ...]:
    """Return the bound of a member's numbers of patients and early events, if the next sum has them."""
    if is_last_step(before) and rules_of(before.config).counts_subjects:
        return (Block(2, MOST_EVENTS),)
    return ()


def asks_about_columns(before: BatchStart) -> bool:
    """Return whether the next sum has the votes on limit and correlation."""
    descent = standing(before)
    is_first = descent.stage is Stage.DIRECTIONS and not descent.axes
    return is_first and rules_of(before.config).fits_unlike_columns


def _basis(before: BatchStart) -> RiskBasis:
    return read_risk_basis(before.config.basis)


def _direction_blocks(basis: RiskBasis) -> tuple[Block, ...]:
    return Block(len(basis.columns), agreement.RADIUS), Block(basis.intervals, START), Block(1, HALF_WEIGHT)


def _step_blocks(before: BatchStart, cases: int) -> tuple[Block, ...]:
    of_gradients = Allowance.of(standing(before), cases).blocks(_basis(before))
    of_model = excess_block(before, cases) + modalities_block(before, cases) + flag_blocks(before)
    return of_gradients + of_model + patients_block(before)


def _blocks(before: BatchStart) -> tuple[Block, ...]:
    """Return the bounds that name the batch: those of a member of the usual size."""
    descent = standing(before)
    if descent.stage is Stage.DIRECTIONS:
        return _direction_blocks(_basis(before))
    if descent.stage is Stage.SKETCH:
        return (sketch_block(_basis(before), descent),)
    return _step_blocks(before, descent.usual)


def _ranges_of_votes(before: BatchStart) -> dict[str, tuple[int, int]]:
    stage, limit = standing(before).stage, _basis(before).limit
    if stage is Stage.TEST:
        return {"a level of agreement": (agreement.LOWEST, agreement.HIGHEST)}
    if stage is not Stage.DIRECTIONS:
        return {}
    ranges = {"curvature": (1, MOST_CURVATURE), "design effect": (ONE, MAX_DESIGN_EFFECT)}
    if asks_about_columns(before):
        ranges |= {"limit": (limit, limit and WIDEST_LIMIT), "correlation": (0, 1)}
    return {f"the vote on the {name}": ends for name, ends in ranges.items()}


def _own_blocks(before: BatchStart, index: int, votes: tuple[int, ...]) -> tuple[Block, ...]:
    descent, ranges = standing(before), _ranges_of_votes(before)
    require_range("the number of votes", len(votes), len(ranges), len(ranges))
    for vote, (name, ends) in zip(votes, ranges.items(), strict=True):
        require_range(name, vote, *ends)
    if descent.stage in (Stage.DIRECTIONS, Stage.SKETCH):
        return _blocks(before)
    return _step_blocks(before, descent.cases_of(index))


def _refusal(before: BatchStart, index: int, cases: int) -> Reason | None:
    descent = standing(before)
    if not descent.is_open_to(index):
        return Reason.EXCLUDED if index in descent.rejected else Reason.OFF_ROSTER
    if descent.stage is Stage.DIRECTIONS:
        if cases > before.config.most_cases(index):
            return Reason.OUT_OF_RANGE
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
        radius=agreement.radius_at(descent, votes[0], rules_of(before.config)),
    )


def _advance(before: BatchStart, opened: OpenedTotal) -> BatchResult:
    descent = standing(before)
    excluded = tuple(Verdict(index, Reason.EXCLUDED) for index in descent.rejected)
    if descent.stage is Stage.DIRECTIONS:
        result = _unfinished(before, _started(before, descent, opened))
    elif descent.stage is Stage.SKETCH:
        result = _unfinished(before, _sketched(before, descent, opened))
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
    curvatures, effects, *of_columns = zip(*opened.votes, strict=True)
    descent = replace(
        descent,
        members=opened.roster,
        cases=opened.cases,
        usual=min(MOST_CASES, usual_in(before, opened.cases)),
        curvature=lower_median(curvatures),
        design_effect=lower_median(effects),
        weight=weight_within(basis, weight // (2 * members * HALF_WEIGHT)),
    )
    if of_columns and _needs_whitening(before, opened.roster, *of_columns):
        sketched = sum(map(descent.counts_as, descent.cases))
        return replace(descent, stage=Stage.SKETCH, limit=max(of_columns[0]), sketched=sketched)
    return replace(
        descent,
        stage=Stage.TEST,
        theta=(*[0] * features, *intercepts),
        move=(0,) * basis.width,
        later=(0,) * basis.width,
        directions=opened.total[:features],
        commitments=opened.commitments,
    )


def _needs_whitening(
    before: BatchStart, roster: tuple[int, ...], limits: tuple[int, ...], correlated: tuple[int, ...]
) -> bool:
    """Return whether the votes ask for a sketch; f members cannot make the others open one."""
    wider = (index for index, limit in zip(roster, limits, strict=True) if limit > _basis(before).limit)
    return lower_median(correlated) > 0 or at_least(before.config.faults + 1, roster).is_met(wider)


def _sketched(before: BatchStart, descent: Descent, opened: OpenedTotal) -> Descent:
    basis, cases = _basis(before), sum(map(descent.counts_as, opened.cases))
    fixed = 0 if basis.ridge == AUTO else (ridge_of(basis) * WHOLE << 16) // (cases * descent.weight)
    unexplained, axes = whitened(basis, opened.total, cases=cases, usual=descent.usual, ridge=fixed)
    return replace(
        descent,
        stage=Stage.DIRECTIONS,
        members=opened.roster,
        cases=opened.cases,
        unexplained=unexplained,
        axes=axes,
    )


def _tested(before: BatchStart, descent: Descent, opened: OpenedTotal) -> BatchResult:
    levels = {index: votes[0] for index, votes in zip(opened.roster, opened.votes, strict=True)}
    failed = agreement.failing(levels, rules_of(before.config))
    have_all_answered = opened.roster == descent.members
    rejected = failed[: opened.members - before.config.min_updates] if have_all_answered else ()
    if rejected or (failed and not have_all_answered):
        staying = tuple(index for index in opened.roster if index not in rejected)
        again = Descent(
            number=descent.number,
            config=descent.config,
            members=staying,
            cases=tuple(map(descent.cases_of, staying)),
            rejected=tuple(sorted((*descent.rejected, *rejected))),
            limit=descent.limit,
            sketched=descent.sketched,
            unexplained=descent.unexplained,
            axes=descent.axes,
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
    total, excess = opened.total, 0
    of_patients: Sequence[int] = ()
    for block in patients_block(before):  # one block or none
        total, of_patients = total[: -block.size], total[-block.size :]
    of_flags: Sequence[int] = ()
    if flags := len(flag_blocks(before)):
        total, of_flags = total[:-flags], total[-flags:]
    of_modalities: Sequence[int] = ()
    for block in modalities_block(before, descent.usual):  # one block or none
        total, of_modalities = total[: -block.size], total[-block.size :]
    if excess_block(before, descent.usual):
        total, excess = total[:-1], total[-1] * ONE >> BITS
    found = Gradients.of(basis, total, [Allowance.of(descent, cases) for cases in opened.cases])
    move, pull = next_move(basis, descent, found, opened.members, before.base.theta.scale)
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
    if is_averaged and rules_of(before.config).fits_unlike_columns:
        slope = pull + exact(descent.slope or 0)
        after = replace(after, slope=tuple(clamped(slope, MAX_NUMBER).tolist()))
    if after.steps < planned:
        return _unfinished(before, after)
    if of_flags:
        after = replace(
            after, later=rare_flags.without_rare_flags(basis, of_flags, opened.members, after.later)
        )
    result = _finished(before, after, found, excess, of_modalities)
    if of_patients and result.fit is not None:
        return replace(result, fit=_with_patients(result.fit, *of_patients))
    return result


def _with_patients(fit: Fit, patients: int, early_events: int) -> Fit:
    """Return the fit with these totals, within what its cases allow."""
    patients = min(fit.cases, max(0, patients))
    return replace(fit, patients=patients, early_events=min(patients, fit.events, max(0, early_events)))


def _finished(
    before: BatchStart, descent: Descent, last: Gradients, excess: int, of_modalities: Sequence[int]
) -> BatchResult:
    basis, base, averaged = _basis(before), before.base, descent.steps - descent.steps // 2
    theta = FixedVector(tuple(value // averaged for value in descent.later), base.theta.scale)
    cases = min(MAX_NUMBER, sum(descent.cases))
    penalties = [*zip(basis.columns, penalties_of(basis, descent), strict=True)]
    by_group = ([own for column, own in penalties if column.group == k] for k in range(basis.groups))
    sampling = len(penalties) * averaged**2 * last.whole * descent.design_effect
    fit = Fit(
        tuple(lower_median(group or [ridge_of(basis)]) for group in by_group),
        step=0,
        converged=SETTLED * sum(value * value for value in descent.slope) <= sampling,
        cases=cases,
        events=min(cases, max(0, last.events)),
        design_effect=descent.design_effect,
        information=max(1, descent.counted // averaged),
        limit=descent.limit if descent.limit > basis.limit else None,
        offset=offset_after(excess, last.whole, descent.design_effect, is_rare=theta.values[-1] < 0),
    )
    if of_modalities:
        means, shift = means_and_shift(basis, of_modalities, theta.values)
        fit = replace(fit, means=means)
        theta = replace(theta, values=(*theta.values[:-1], theta.values[-1] + shift))
    done = replace(descent, stage=Stage.DONE, theta=(), move=(), later=(), slope=(), unexplained=(), axes=())
    model = replace(base, contributors=len(descent.members), theta=theta)
    return BatchResult(model, before.sums.totals, fit=fit, descent=done)
