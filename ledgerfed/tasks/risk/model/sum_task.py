"""The risk task on a member's side when only sums are opened; `consensus.newton.sums` is the exact side.

Rules:
- a patient or machine, with all its cases, enters one batch, ever, and nothing else enters that batch. All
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
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.sums import HEAVIEST, MOST_EVENTS, Plan, batches_in, plan_of
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.bounded_update import Whitening, integers
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.baseline import first_residuals
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed, completed_alone
from ledgerfed.tasks.risk.model.newton import newton_step
from ledgerfed.tasks.risk.model.row_identity import with_corrections
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.model.totals import in_units, totals_lacks, totals_summand
from ledgerfed.tasks.risk.model.validation import design_effect_in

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

    `read` returns the cohort in the units of the founding `basis`, and is asked often. `secret` must outlast
    restarts, and stay with the member.
    """

    read: Callable[[], Cohort]
    basis: RiskBasis
    secret: bytes

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch now; None if it has one."""
        cohort = self.read()
        if totals_are_due(start.before):
            return totals_lacks(cohort, start)
        fresh, privacy = _fresh(cohort, start), start.before.privacy
        if len(fresh) < privacy.min_cases:
            short = (
                f"{counted(len(fresh), 'unit')} with outcomes that no sum has used, and a batch needs "
                f"{privacy.min_cases} patients or machines"
            )
        elif not _to_come(cohort, fresh, start.before):
            short = f"fewer than the {_later_cases(start.before)} new cases that a further batch needs"
        else:
            return None
        return Awaited(f"{short}: this member receives the model, and sends when it has more")

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch's update; InvalidValueError: there is no batch."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        cohort = self.read()
        if totals_are_due(start.before):
            return totals_summand(cohort, start, self.secret)
        basis = refined(self.basis, start.before.sums.totals)
        batch = in_units(cohort[self._next_batch(cohort, start)], basis)
        return Summand(update_of(batch, basis, start.before), len(batch), _spans(batch))

    def everything(self) -> tuple[Span, ...]:
        """Return a span for each of the member's patients or machines."""
        return _spans(self.read())

    def _next_batch(self, cohort: Cohort, start: SumStart) -> Flags:
        fresh = sorted(_fresh(cohort, start), key=self._turn)
        batches = min(_to_come(cohort, fresh, start.before), len(fresh) // start.before.privacy.min_cases)
        return cases_of(cohort, fresh[: len(fresh) // batches])

    def _turn(self, unit: str) -> bytes:
        return hmac.digest(self.secret, b"batch " + unit.encode(), "sha256")


def update_of(batch: Cohort, basis: RiskBasis, before: BatchStart) -> tuple[int, ...]:
    """Return the numbers that a batch adds to the next sum; they follow from its cases alone."""
    plan, shared, limit = plan_of(before), in_floats(before.base), basis.limit or np.inf
    if rules_of(before.config).fits_unlike_members:
        rows = batch.rows(basis, completed_alone(batch.design, basis))
    else:
        rows = batch.rows(basis, np.clip(completed(batch.design, basis, shared.precision), -limit, limit))
    whitening = _whitening(plan)
    if plan.weight:
        step, along = newton_step(rows, basis, shared.theta, batch.units), whitening.metric[-1]
        gradient, information = step.moment - step.information @ shared.theta, step.information
    else:
        gradient, information = rows.summed(first_residuals(rows)), rows.information(rows.at_risk / 4)
        along = information[-1]
    blocks = (
        *whitening.blocks(gradient - along * gradient[-1] / along[-1], information, len(batch)),
        gradient[-1:] * ONE / plan.residual,
    )
    clips = (DEEPEST_CLIP,) * 3 if plan.weight else (DEEPEST_CLIP, 1.0, 1.0)
    excess = (float(np.linalg.norm(block)) / clip for block, clip in zip(blocks, clips, strict=True))
    size = len(batch) / plan.rows
    share = 1 / max(1.0, size / HEAVIEST, np.sqrt(size / SLACK), *excess)
    effect = design_effect_in(batch, rows, shared.theta, whitening.whitener.T @ whitening.whitener)
    from_zero = np.array([share * size / HEAVIEST, effect * ONE / (2 * plan.effect)])
    counts = 2 * from_zero[:, None] - 1
    return *integers(*(share * block for block in blocks), *counts), min(batch.events, MOST_EVENTS)


def _fresh(cohort: Cohort, start: SumStart) -> list[str]:
    spent = with_corrections(start.spent, cohort.patients)
    return [span.subject for span in _spans(cohort) if not spent.touches(span)]


def cases_of(cohort: Cohort, units: Iterable[str]) -> Flags:
    """Return which cases are those of these patients or machines."""
    chosen = {*units}
    return np.array([unit in chosen for unit in cohort.patients], np.bool_)


def _to_come(cohort: Cohort, fresh: Iterable[str], before: BatchStart) -> int:
    """Return into how many batches the fresh units are cut."""
    planned = before.privacy.batches - batches_in(before)
    return planned if planned > 0 else int(cases_of(cohort, fresh).sum()) // _later_cases(before)


def _later_cases(before: BatchStart) -> int:
    return max(LATER_CASES, before.privacy.rows)


@lru_cache(maxsize=1)
def _whitening(plan: Plan) -> Whitening:
    return Whitening(plan.bounds)


def _spans(cohort: Cohort) -> tuple[Span, ...]:
    return tuple(Span(unit) for unit in sorted({*map(str, cohort.patients)}))
