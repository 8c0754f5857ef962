"""The risk task on a member's side when the model is fitted by descent on repeated secure sums.

Rules:
- `risk.model.fit_patients` says who is in a fit, and `risk.model.gradients` what is sent of them;
- the noise follows from the member's secret, the state of the fit and the count of its answers. So it is new
  in every sum, also in one that repeats a question;
- a member with most of its patients retired joins no fit: it would replace a model of many by one of few;
- a member with more cases than its agreed size declares that size. All its cases enter, each for less;
- in the test, a member declares the highest level that it can prove.

Internal: it may change in any release.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import numpy as np

from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import asks_about_columns, excess_block, is_last_step, standing
from ledgerfed.consensus.newton.gradient_steps import Allowance
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.consensus.newton.whitening import Whitening
from ledgerfed.data.modalities.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.fit_patients import DOUBTS, MOST_ANSWERS, MOST_FITS, FitPatients
from ledgerfed.tasks.risk.model.gradients import (
    direction_of,
    events_of,
    excess_of,
    gradient_of,
    sketch_numbers,
)
from ledgerfed.tasks.risk.model.imputation import completed_alone
from ledgerfed.tasks.risk.model.own_limit import widened
from ledgerfed.tasks.risk.model.sketch import is_correlated
from ledgerfed.tasks.risk.model.sum_task import cases_of
from ledgerfed.tasks.risk.model.totals import in_units, totals_lacks, totals_summand


@dataclass(frozen=True, eq=False)
class DescentSums:
    """A member's cohort as a `training.sum_task.SumTask`; `sum_task.RiskSums` explains the fields."""

    read: Callable[[], Cohort]
    basis: RiskBasis
    secret: bytes
    _converted: dict[tuple[Cohort, tuple[int, ...]], tuple[RiskBasis, Cohort]] = field(
        default_factory=dict, init=False, repr=False
    )

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no answer now; None if it has one."""
        cohort, descent = self.read(), standing(start.before)
        if totals_are_due(start.before):
            return totals_lacks(cohort, start)
        if start.index in descent.rejected:
            return "this member's direction pointed against the others'; check how its outcome is coded"
        if not descent.is_open_to(start.index):
            return Awaited("this fit has gone on without this member, which receives the model")
        if descent.stage is Stage.TEST and start.tested is None:
            return "this member has lost the direction that it must prove; it joins the next fit"
        patients, least = self.patients(start), start.before.privacy.min_cases
        if patients.is_in_doubt:
            return Awaited("this directory cannot tell who is in the fit under way; it joins the next fit")
        if not patients.answers and 2 * len(patients.retired) > len(patients.present):
            retired = f"{len(patients.retired)} of {counted(len(patients.present), 'unit')}"
            return Awaited(
                f"{retired} have been in {MOST_FITS} fits, and enter no more: this member receives the "
                "model, and sends again once half of its units are new"
            )
        if patients.answers >= MOST_ANSWERS:
            return f"this member has answered {patients.answers} sums of one fit, and answers no more"
        if len(patients.chosen) < least:
            found = f"{counted(len(patients.chosen), 'unit')} with outcomes may be used"
            return Awaited(f"{found}, and a fit needs {least}: this member receives the model")
        return None

    def summand(self, start: SumStart) -> Summand:
        """Return the next answer; InvalidValueError: there is none."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        before, cohort = start.before, self.read()
        if totals_are_due(before):
            summand = totals_summand(cohort, start, self.secret)
            spans = tuple(Span(span.subject, 0, 0) for span in summand.spends)
            return Summand(summand.values, summand.cases, spans)
        descent, patients = standing(before), self.patients(start)
        basis, converted = self._in_units(cohort, before.sums.totals)
        used = converted[cases_of(cohort, patients.chosen)]
        if descent.limit:
            used, basis = widened(used, basis, descent.limit)
        rows, seed, whitening = used.rows(basis), self._seed(descent, patients), Whitening.of(basis, descent)
        most = before.config.most_cases(start.index)
        if descent.stage is Stage.DIRECTIONS:
            values, votes = direction_of(used, rows, basis, seed, whitening)
            of_columns = _votes_on_columns(used, basis) if asks_about_columns(before) else ()
            return Summand(values, min(len(used), most), patients.spends(), (*votes, *of_columns))
        cases = descent.cases_of(start.index)
        if descent.stage is Stage.SKETCH:
            return Summand(tuple(sketch_numbers(used, basis, descent, cases, seed)), cases, patients.spends())
        allowed = Allowance.of(descent, cases)
        theta = np.ldexp(np.array(descent.theta, np.float64), -before.base.theta.scale)
        true_cases = len(used) if len(used) > most else cases
        share = allowed.cases / true_cases
        values = gradient_of(
            used,
            rows,
            basis,
            theta=theta,
            share=share,
            allowed=allowed,
            members=len(descent.members),
            seed=seed,
            whitening=whitening,
        )
        events = events_of(used, seed if descent.number > 1 else None) if is_last_step(before) else 0
        events = round(events * cases / true_cases)
        level = (level_of(descent, start.tested),) if descent.stage is Stage.TEST and start.tested else ()
        averaged = descent.steps - (before.privacy.steps or 1) // 2
        if averaged > 0:  # the model will be this mean, with one more step in it
            theta = np.ldexp(np.array(descent.later, np.float64), -before.base.theta.scale) / averaged
        excess = (
            excess_of(used, rows, basis, theta=theta, share=share, radius=block.radius, seed=seed)
            for block in excess_block(before, cases)
        )
        return Summand((*values, events, *excess), cases, patients.spends(), level)

    def everything(self) -> tuple[Span, ...]:
        """Return what a journal in doubt notes: that it is, and each of the member's patients or machines."""
        return tuple(map(Span, (DOUBTS, *sorted({*self.read().patients}))))

    def patients(self, start: SumStart) -> FitPatients:
        """Return the member's patients in the fit that the next sum belongs to."""
        present, fit = tuple({*self.read().patients}), standing(start.before).number
        return FitPatients(present, start.spent, fit)

    def _in_units(self, cohort: Cohort, totals: tuple[int, ...]) -> tuple[RiskBasis, Cohort]:
        """Return the basis in force and the cohort in its units; the newest is kept for the next sum."""
        if (cohort, totals) not in self._converted:
            basis = refined(self.basis, totals)
            self._converted.clear()
            self._converted[cohort, totals] = basis, in_units(cohort, basis)
        return self._converted[cohort, totals]

    def _seed(self, descent: Descent, patients: FitPatients) -> bytes:
        # without the commitments, which a simulation lacks
        question = [descent.number, patients.answers, [*descent.members], [*descent.theta]]
        if patients.doubts:  # its count of answers may have begun again
            question.append(patients.doubts)
        return hmac.digest(self.secret, b"noise " + canonical_json({"question": question}), "sha256")


def _votes_on_columns(cohort: Cohort, basis: RiskBasis) -> tuple[int, int]:
    """Return the limit that a member needs, and whether its columns are correlated at that limit."""
    cohort, basis = widened(cohort, basis)
    return basis.limit, int(is_correlated(completed_alone(cohort.design, basis), basis))


def level_of(descent: Descent, values: Sequence[int]) -> int:
    """Return the highest level of agreement that a member with these values in the last sum can prove."""
    pairs = zip(values, descent.directions, strict=False)
    square = sum((2 * own - total) ** 2 for own, total in pairs)
    levels = range(agreement.HIGHEST, agreement.LOWEST, -1)
    return next((one for one in levels if square <= agreement.radius_at(descent, one) ** 2), agreement.LOWEST)
