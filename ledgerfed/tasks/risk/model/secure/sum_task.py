"""The risk task on a member's side when only sums are opened; `consensus.newton.sums` is the exact side.

Rules:
- a subject, with all its cases, enters one batch, ever, and nothing else enters that batch. All
  spellings of an id are one unit (`Cohort.patients`);
- units take their turns in the order of a hash of their ids, keyed with the member's secret. So nobody else
  knows a unit's batch, and its outcome has no part in the choice;
- the batches that are still to come get equal numbers of units, `min_cases` at least: a small member sends
  fewer batches;
- after the last of them, new outcomes wait until they fill a batch of the usual size, LATER_CASES at least;
- a batch above the usual size counts for less, so that its gradient varies no more than the radius allows.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.sums import HEAVIEST, MOST_EVENTS, Plan, batches_in, plan_of
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.bounded_update import Whitening, integers
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.baseline import first_residuals
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed, impute_locally
from ledgerfed.tasks.risk.model.measures.validation import design_effect_in
from ledgerfed.tasks.risk.model.newton import newton_step
from ledgerfed.tasks.risk.model.privacy.row_identity import with_corrections
from ledgerfed.tasks.risk.model.secure.totals import in_units, totals_lacks, totals_summand
from ledgerfed.tasks.risk.model.shared_model import in_floats

SLACK: Final = 1.5
"""A batch has its full weight up to so many times the usual size."""
DEEPEST_CLIP: Final = 2.5
"""A block is clipped by this factor at most; beyond it, the whole update counts for less. The first batch's
information and residual are not clipped alone: that would hide its correlations and its event rate."""
LATER_CASES: Final = 32
"""A small sum may have a single event, and its gradient would be that patient's row."""


@dataclass(frozen=True, eq=False)
class RiskSums:
    """A member's cohort as a `training.sum_task.SumTask`.

    Attributes:
        read: returns the cohort in the units of the founding basis. It is called often.
        basis: the founding basis.
        secret: the key of the member's draws. It must outlast restarts, and stay with the member.
    """

    read: Callable[[], Cohort]
    basis: RiskBasis
    secret: bytes = field(repr=False)

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch now; None if it has one."""
        cohort = self.read()
        if totals_are_due(start.before):
            return totals_lacks(cohort, start)
        unspent = _list_unspent(cohort, start)
        min_cases = start.before.privacy.min_cases
        if len(unspent) < min_cases:
            why = (
                f"{counted(len(unspent), 'unit')} with outcomes that no sum has used, and a batch needs "
                f"{min_cases} subjects"
            )
        elif not _count_batches_to_come(cohort, unspent, start.before):
            why = f"fewer than the {_size_later_batch(start.before)} new cases that a further batch needs"
        else:
            return None
        return Awaited(f"{why}: this member receives the model, and sends when it has more")

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch's update; InvalidValueError: there is no batch."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        cohort = self.read()
        if totals_are_due(start.before):
            return totals_summand(cohort, start, self.secret)
        basis = refined(self.basis, start.before.sums.totals)
        batch = in_units(cohort[self._select_batch(cohort, start)], basis)
        return Summand(
            values=update_of(batch, basis, start.before), cases=len(batch), spends=_make_spans(batch)
        )

    def everything(self) -> tuple[Span, ...]:
        """Return a span for each of the member's subjects."""
        return _make_spans(self.read())

    def _select_batch(self, cohort: Cohort, start: SumStart) -> Flags:
        """Return the cases [n] of the next batch."""
        unspent = sorted(_list_unspent(cohort, start), key=self._draw_turn)
        # A small member sends fewer batches, so that each has `min_cases` subjects.
        most_batches = len(unspent) // start.before.privacy.min_cases
        batches = min(_count_batches_to_come(cohort, unspent, start.before), most_batches)
        return cases_of(cohort, unspent[: len(unspent) // batches])

    def _draw_turn(self, unit: str) -> bytes:
        return hmac.digest(self.secret, b"batch " + unit.encode(), "sha256")


def update_of(batch: Cohort, basis: RiskBasis, before: BatchStart) -> tuple[int, ...]:
    """Return the numbers that a batch adds to the next sum; they follow from its cases alone."""
    plan = plan_of(before)
    shared = in_floats(before.base)

    # 1. Fill in the modalities that cases lack.
    if rules_of(before.config).fits_unlike_members:
        X = impute_locally(batch.design, basis)
    else:
        limit = basis.limit or np.inf
        X = np.clip(completed(batch.design, basis, shared.precision), -limit, limit)
    rows = batch.rows(basis, X)

    # 2. Take the gradient and the information.
    whitening = _make_whitening(plan)
    if plan.weight:
        step = newton_step(rows, basis, shared.theta, batch.units, rules=rules_of(before.config))
        gradient = step.moment - step.information @ shared.theta
        information = step.information
        intercept_row = whitening.metric[-1]
        deepest_clips = (DEEPEST_CLIP, DEEPEST_CLIP, DEEPEST_CLIP)
    else:  # the first batch, which has no model yet
        gradient = rows.summed(first_residuals(rows))
        information = rows.information(rows.at_risk / 4)  # p(1 - p) at a risk of one half
        intercept_row = information[-1]
        deepest_clips = (DEEPEST_CLIP, 1.0, 1.0)

    # 3. Make the blocks, each in units of its radius. The intercept's gradient has a block of its own, so its
    # part is taken out of the others.
    centred_gradient = gradient - intercept_row * gradient[-1] / intercept_row[-1]
    gradient_block, information_block = whitening.blocks(centred_gradient, information, len(batch))
    residual_block = gradient[-1:] * ONE / plan.residual
    blocks = (gradient_block, information_block, residual_block)

    # 4. The batch counts for less if it is large, or if a block would be clipped too deeply.
    relative_size = len(batch) / plan.rows
    excesses = [
        float(np.linalg.norm(block)) / clip for block, clip in zip(blocks, deepest_clips, strict=True)
    ]
    share = 1 / max(1.0, relative_size / HEAVIEST, np.sqrt(relative_size / SLACK), *excesses)
    weighted_blocks = [share * block for block in blocks]

    # 5. Weight and design effect are never negative, so 0 to 1 is stretched over their blocks' -1 to 1.
    design_effect = design_effect_in(batch, rows, shared.theta, whitening.whitener.T @ whitening.whitener)
    from_zero = np.array([share * relative_size / HEAVIEST, design_effect * ONE / (2 * plan.effect)])
    weight_block, effect_block = 2 * from_zero[:, None] - 1
    return *integers(*weighted_blocks, weight_block, effect_block), min(batch.events, MOST_EVENTS)


def cases_of(cohort: Cohort, units: Iterable[str]) -> Flags:
    """Return which cases are those of these subjects."""
    chosen = set(units)
    return np.array([unit in chosen for unit in cohort.patients], np.bool_)


def _list_unspent(cohort: Cohort, start: SumStart) -> list[str]:
    spent = with_corrections(start.spent, cohort.patients)
    return [span.subject for span in _make_spans(cohort) if not spent.touches(span)]


def _count_batches_to_come(cohort: Cohort, unspent: Iterable[str], before: BatchStart) -> int:
    """Return into how many batches the unspent subjects are cut."""
    planned = before.privacy.batches - batches_in(before)
    if planned > 0:
        return planned
    # After the planned batches, only full ones are sent.
    unspent_cases = int(cases_of(cohort, unspent).sum())
    return unspent_cases // _size_later_batch(before)


def _size_later_batch(before: BatchStart) -> int:
    """Return how many cases a batch needs after the planned ones."""
    return max(LATER_CASES, before.privacy.rows)


@lru_cache(maxsize=1)
def _make_whitening(plan: Plan) -> Whitening:
    return Whitening(plan.bounds)


def _make_spans(cohort: Cohort) -> tuple[Span, ...]:
    units = {str(patient) for patient in cohort.patients}
    return tuple(Span(unit) for unit in sorted(units))
