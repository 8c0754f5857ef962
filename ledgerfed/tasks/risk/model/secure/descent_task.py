"""The risk task on a member's side when the model is fitted by descent on repeated secure sums.

Rules:
- `risk.model.secure.fit_patients` says who is in a fit, and `risk.model.secure.gradients` what is sent of
  them;
- the noise follows from the member's secret, the state of the fit and the count of its answers. So it is new
  in every sum, also in one that repeats a question;
- a member with most of its patients retired joins no fit: it would replace a model of many by one of few;
- a member with more cases than its agreed size declares that size. All its cases enter, each for less;
- in the test, a member declares the highest level that it can prove.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import numpy as np

from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import (
    asks_about_columns,
    excess_block,
    flag_blocks,
    is_last_step,
    modalities_block,
    patients_block,
    standing,
)
from ledgerfed.consensus.newton.gradient_steps import Allowance
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.consensus.newton.whitening import Whitening
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.protocol.versions import CohortRules, rules_of
from ledgerfed.tasks.risk.model.cases.clipping_limit import with_needed_limit
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import impute_locally
from ledgerfed.tasks.risk.model.secure.fit_patients import DOUBTS, MOST_ANSWERS, MOST_FITS, FitPatients
from ledgerfed.tasks.risk.model.secure.gradients import (
    direction_of,
    event_count,
    excess_events,
    flag_numbers,
    gradient_of,
    modality_numbers,
    patient_numbers,
    sketch_numbers,
)
from ledgerfed.tasks.risk.model.secure.sketch import is_correlated
from ledgerfed.tasks.risk.model.secure.sum_task import cases_of
from ledgerfed.tasks.risk.model.secure.totals import in_units, totals_lacks, totals_summand


class _Newest[T]:
    """Keeps one value for the next sum, since a fit asks about the same patients again and again."""

    _kept: tuple[object, T] | None = None

    def get(self, key: object, make: Callable[[], T]) -> T:
        """Return what `make` gives; it is called only if the key differs from the last one."""
        kept = self._kept
        if kept is None or kept[0] != key:
            kept = self._kept = key, make()
        return kept[1]


@dataclass(frozen=True, eq=False)
class DescentSums:
    """A member's cohort as a `training.sum_task.SumTask`; `sum_task.RiskSums` explains the fields."""

    read: Callable[[], Cohort]
    basis: RiskBasis
    secret: bytes = field(repr=False)
    _chosen: _Newest[tuple[str, ...]] = field(default_factory=_Newest, init=False, repr=False)
    _cases: _Newest[tuple[Cohort, RiskBasis]] = field(default_factory=_Newest, init=False, repr=False)

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no answer now; None if it has one."""
        cohort = self.read()
        descent = standing(start.before)
        if totals_are_due(start.before):
            return totals_lacks(cohort, start)

        # What the fit's rules allow this member.
        if start.index in descent.rejected:
            return "this member's direction pointed against the others'; check how its outcome is coded"
        if not descent.is_open_to(start.index):
            return Awaited("this fit has gone on without this member, which receives the model")
        if descent.stage is Stage.TEST and start.tested is None:
            return "this member has lost the direction that it must prove; it joins the next fit"

        # What its patients' earlier uses allow.
        patients = self.patients(start)
        if patients.is_in_doubt:
            return Awaited("this directory cannot tell who is in the fit under way; it joins the next fit")
        is_joining = not patients.answers
        if is_joining and 2 * len(patients.retired) > len(patients.present):
            retired = f"{len(patients.retired)} of {counted(len(patients.present), 'unit')}"
            return Awaited(
                f"{retired} have been in {MOST_FITS} fits, and enter no more: this member receives the "
                "model, and sends again once half of its units are new"
            )
        if patients.answers >= MOST_ANSWERS:
            return f"this member has answered {patients.answers} sums of one fit, and answers no more"
        min_cases = start.before.privacy.min_cases
        chosen = self._find_chosen(patients)
        if len(chosen) < min_cases:
            usable = f"{counted(len(chosen), 'unit')} with outcomes may be used"
            return Awaited(f"{usable}, and a fit needs {min_cases}: this member receives the model")
        return None

    def summand(self, start: SumStart) -> Summand:
        """Return the next answer; InvalidValueError: there is none."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        before = start.before
        cohort = self.read()

        if totals_are_due(before):
            summand = totals_summand(cohort, start, self.secret)
            # The totals are noted as number 0, which is no fit. So their patients still enter the fits.
            spends = tuple(Span(span.subject, first=0, last=0) for span in summand.spends)
            return Summand(values=summand.values, cases=summand.cases, spends=spends)

        # From here on, only the cases of this fit's patients are used.
        descent = standing(before)
        patients = self.patients(start)
        inputs = cohort, self._find_chosen(patients), self.basis, before.sums.totals, descent.limit
        in_fit, basis = self._cases.get(inputs, lambda: _prepare_cases(*inputs))
        seed = self._derive_seed(descent, patients)

        if descent.stage is Stage.DIRECTIONS:
            whitening = Whitening.of(basis, descent)
            values, votes = direction_of(in_fit, in_fit.rows(basis), basis, seed, whitening)
            column_votes = _vote_on_columns(in_fit, basis) if asks_about_columns(before) else ()
            return Summand(
                values=values,
                cases=min(len(in_fit), before.config.most_cases(start.index)),
                spends=patients.spends(),
                votes=(*votes, *column_votes),
            )

        declared_cases = descent.cases_of(start.index)
        if descent.stage is Stage.SKETCH:
            sketch = sketch_numbers(in_fit, basis, descent, declared_cases, seed)
            return Summand(values=tuple(sketch), cases=declared_cases, spends=patients.spends())

        values = _answer_step(in_fit, basis, start, descent, seed)
        agreement_votes: tuple[int, ...] = ()
        if descent.stage is Stage.TEST and start.tested:
            agreement_votes = (agreement_level(descent, start.tested, rules_of(before.config)),)
        return Summand(values=values, cases=declared_cases, spends=patients.spends(), votes=agreement_votes)

    def everything(self) -> tuple[Span, ...]:
        """Return what a journal in doubt notes: that it is, and each of the member's subjects."""
        patients = sorted(self.read().distinct_patients)
        return Span(DOUBTS), *(Span(patient) for patient in patients)

    def patients(self, start: SumStart) -> FitPatients:
        """Return the member's patients in the fit that the next sum belongs to."""
        present = self.read().distinct_patients
        return FitPatients(present=present, spent=start.spent, fit=standing(start.before).number)

    def _find_chosen(self, patients: FitPatients) -> tuple[str, ...]:
        """Return `patients.chosen`. After a fit's first answer, only other rows or a doubt change them."""
        if not patients.answers:
            return patients.chosen
        key = patients.present, patients.fit, patients.doubts
        return self._chosen.get(key, lambda: patients.chosen)

    def _derive_seed(self, descent: Descent, patients: FitPatients) -> bytes:
        """Return the secret seed of the next answer's noise."""
        # The state of the fit goes in without the commitments, which a simulation lacks.
        question = [descent.number, patients.answers, list(descent.members), list(descent.theta)]
        # After a doubt, the count of answers may have begun again, and would repeat a seed.
        if patients.doubts:
            question.append(patients.doubts)
        return hmac.digest(self.secret, b"noise " + canonical_json({"question": question}), "sha256")


def _prepare_cases(
    cohort: Cohort, chosen: tuple[str, ...], founding: RiskBasis, totals: tuple[int, ...], limit: int
) -> tuple[Cohort, RiskBasis]:
    """Return the cases of the `chosen` patients in the units in force, and the basis with these units."""
    basis = refined(founding, totals)
    in_fit = in_units(cohort, basis)[cases_of(cohort, chosen)]
    if limit:
        return with_needed_limit(in_fit, basis, limit)
    return in_fit, basis


def _answer_step(
    cohort: Cohort, basis: RiskBasis, start: SumStart, descent: Descent, seed: bytes
) -> tuple[int, ...]:
    """Return a member's numbers in a step of the descent: gradient, events, and those of a last step."""
    before = start.before
    rows = cohort.rows(basis)
    declared_cases = descent.cases_of(start.index)
    allowed = Allowance.of(descent, declared_cases)

    # A member above its agreed size has declared that size. All its cases enter, each for less.
    is_above_size = len(cohort) > before.config.most_cases(start.index)
    true_cases = len(cohort) if is_above_size else declared_cases
    share = allowed.cases / true_cases

    theta = np.ldexp(np.array(descent.theta, np.float64), -before.base.theta.scale)
    gradient = gradient_of(
        cohort,
        rows,
        basis,
        theta=theta,
        share=share,
        allowed=allowed,
        members=len(descent.members),
        seed=seed,
        whitening=Whitening.of(basis, descent),
    )

    # Only the first fit's events are exact: the difference of two totals would be those of a few patients.
    noise_seed = seed if descent.number > 1 else None
    events = 0
    if is_last_step(before):
        events = round(event_count(cohort, noise_seed) * declared_cases / true_cases)
    values = [*gradient, events]

    # The model will be the mean of the later half of the steps, so the rest is taken at that mean so far.
    averaged_steps = descent.steps - (before.privacy.steps or 1) // 2
    if averaged_steps > 0:
        theta = np.ldexp(np.array(descent.later, np.float64), -before.base.theta.scale) / averaged_steps
    for block in excess_block(before, declared_cases):  # one block or none
        excess = excess_events(cohort, rows, basis, theta=theta, share=share, radius=block.radius, seed=seed)
        values.append(excess)
    for block in modalities_block(before, declared_cases):
        values += modality_numbers(
            cohort, rows, basis, theta=theta, share=share, radius=block.radius, seed=seed
        )
    if flag_blocks(before):
        values += flag_numbers(cohort, basis, members=len(descent.members), seed=seed)
    if patients_block(before):
        counts = patient_numbers(cohort, basis, noise_seed)
        values += (round(count * declared_cases / true_cases) for count in counts)
    return tuple(values)


def _vote_on_columns(cohort: Cohort, basis: RiskBasis) -> tuple[int, int]:
    """Return the limit that a member needs, and whether its columns are correlated at that limit."""
    cohort, basis = with_needed_limit(cohort, basis)
    X = impute_locally(cohort.design, basis)
    return basis.limit, int(is_correlated(X, basis))


def agreement_level(descent: Descent, values: Sequence[int], rules: CohortRules) -> int:
    """Return the highest level of agreement that a member with these values in the last sum can prove."""
    # The direction is the first block of the values. Twice it less the total is it less the others' sum.
    pairs = zip(values, descent.directions, strict=False)
    squared_distance = sum((2 * value - total) ** 2 for value, total in pairs)
    for level in range(agreement.HIGHEST, agreement.LOWEST, -1):
        if squared_distance <= agreement.radius_at(descent, level, rules) ** 2:
            return level
    return agreement.LOWEST
