"""What the defences did to a simulated risk model; with everybody's rows, it is known exactly."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.metrics import auroc
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.simulation.loop import NAME
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.column_mark import EVENTS, NON_EVENTS, Values, read_mark
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.results.risk import counted_cases as why
from ledgerfed.results.risk.counted_cases import MemberCases, published_cases
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.risk.estimable import CASES_PER_COLUMN, ColumnFacts, centred
from ledgerfed.results.risk.newton_steps import Step, penalty_matrix
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns
from ledgerfed.tasks.risk.model.column_marks import at_limit, column_marks
from ledgerfed.tasks.risk.model.imputation import Donor, absent_modalities, impute_from_donors
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases
from ledgerfed.tasks.risk.model.newton import newton_step
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage
from ledgerfed.tasks.risk.model.privacy.masking import masked_design
from ledgerfed.tasks.risk.model.shared_model import in_floats, total
from ledgerfed.tasks.risk.simulation.federation import RiskFederation, donors_of
from ledgerfed.tasks.risk.simulation.rounds import Given

NEARLY_SEPARATED: Final = 0.98
"""From this AUROC on its own cases, a model's columns are tried for complete separation."""
MOST_BIAS: Final = 0.5
"""In standard errors. A 95 % interval with this bias still covers in 92 %."""
_IF_ALIKE: Final = {why.UNLIKE: "differs by chance", why.LARGE_OR_UNLIKE: "large, or differs by chance"}


def defences_of(federation: RiskFederation, alike: Collection[str] = ()) -> Defences:
    """Return what was done to the federation's last model; the members that are `alike` differ by chance."""
    basis = federation.basis
    rounds = federation.rounds
    cohorts = [*federation.cohorts.values()]
    config = federation.secure or risk_configuration(NAME, federation.first_basis, len(cohorts))
    last = rounds.decided[-1]
    fitted = [task.cohort or cohort for cohort, task in zip(cohorts, federation.tasks.values(), strict=True)]
    if federation.secure is None:
        said = zip(published_cases(config, last), cohorts, fitted, strict=True)
        members = tuple(_in_round(cases, whole, used, basis) for cases, whole, used in said)
    elif config.has_descent:
        declared = zip(published_cases(config, last), cohorts, strict=True)
        members = tuple(replace(cases, cases=len(own), events=own.events) for cases, own in declared)
    else:
        members = tuple(
            _in_sums(node, cohort, rounds.given.get(node, ())) for node, cohort in enumerate(cohorts)
        )
    members = tuple(
        replace(member, reasons=tuple(_IF_ALIKE.get(reason, reason) for reason in member.reasons))
        if name in alike
        else member
        for name, member in zip(federation.cohorts, members, strict=True)
    )
    counts = [(cohorts[m.node], fitted[m.node]) for m in members if m.counted != 0]
    facts = _facts(basis, counts, in_floats(rounds.model).theta, is_masked=federation.secure is None)
    return Defences(
        config=config,
        basis=basis,
        manifest=last,
        model=rounds.model,
        fit=rounds.fit,
        members=members,
        columns=replace(facts, unadjusted=_find_unadjusted(federation, [cohort for cohort, _ in counts])),
        own=federation.covariance(),
        copies=_share_of_copies([*federation.cohorts.values()]),
    )


def _share_of_copies(cohorts: Sequence[Cohort]) -> float:
    """Return the share of the cohorts' subjects that repeat another."""
    subjects = [subject for cohort in cohorts for subject in {*cohort.cases.clusters}]
    return sum(subject in cohorts[0].copies for subject in subjects) / len(subjects)


def _find_unadjusted(federation: RiskFederation, cohorts: Sequence[Cohort]) -> tuple[int, ...]:
    """Return the columns that a hidden fit biases, since members cannot fill in a modality that they lack.

    The bias is what a Newton step would change, if they filled it in from the others as with open updates.
    """
    if federation.secure is None or not any(absent_modalities(cohort.design) for cohort in cohorts):
        return ()
    basis, fit, theta = federation.basis, federation.rounds.fit, in_floats(federation.rounds.model).theta

    def step_with(donors: Sequence[Donor], cohort: Cohort) -> Step:
        rows = cohort.rows(basis, impute_from_donors(cohort.design, basis, donors))
        return newton_step(rows, basis, theta, cohort.units)

    alone = [step_with([], cohort) for cohort in cohorts]
    donors = donors_of(alone, cohorts)
    filled = total([step_with(donors, cohort) for cohort in cohorts])
    hidden = total(alone)
    covariance = np.linalg.inv(filled.information + penalty_matrix(basis, np.array(fit.ridge) / ONE))
    bias = covariance @ (filled.moment - hidden.moment - (filled.information - hidden.information) @ theta)
    errors = np.sqrt(np.diag(covariance) * fit.design_effect / ONE)
    return tuple(np.flatnonzero((np.abs(bias) > MOST_BIAS * errors)[: len(basis.columns)]).tolist())


def in_patients(defences: Defences, federation: RiskFederation) -> Defences:
    """Return the facts with patients for cases, and the events within the horizon, if it measures at entry.

    A member's patients are sent and count in the same shares as its cases.
    """
    if not is_validated_at_entry(federation.basis):
        return defences
    members = []
    for member, cohort in zip(defences.members, federation.cohorts.values(), strict=True):
        patients = cohort[measured_cases(federation.basis, cohort)]
        share = len(patients) / max(1, len(cohort))
        sent = None if member.sent is None else round(member.sent * share)
        counted = member.counted
        if sent and member.sent and counted is not None:
            counted = counted * sent / member.sent
        members.append(
            replace(member, cases=len(patients), events=patients.events, sent=sent, counted=counted)
        )
    return replace(defences, members=tuple(members))


def _in_round(said: MemberCases, cohort: Cohort, fitted: Cohort, basis: RiskBasis) -> MemberCases:
    reasons = said.reasons
    if why.SENT_NOTHING in reasons and shortage(cohort, basis):
        reasons = (why.TOO_FEW_EVENTS,)
    elif said.sent and len(fitted) < len(cohort):
        reasons += (why.RARE_VALUES,)
    return replace(said, cases=len(cohort), events=cohort.events, reasons=reasons)


def _in_sums(node: int, cohort: Cohort, given: Sequence[Given]) -> MemberCases:
    batches = [one for one in given if not one.for_units]
    if not batches:
        return MemberCases(
            node=node,
            cases=len(cohort),
            events=cohort.events,
            sent=0,
            counted=0.0,
            reasons=(why.SENT_NOTHING,),
        )
    if any(one.weight is None for one in batches):
        return MemberCases(node, len(cohort), cohort.events)
    sent = sum(one.cases for one in batches)
    for_units = len(batches) < len(given)
    reasons = {
        why.BOUNDS: sum(one.weight or 0 for one in batches) < 0.995 * sent,
        why.FIRST_BATCH: any(one.kept < 1 for one in batches),
        why.FOR_UNITS: for_units,
        why.UNSENT: sent < len(cohort) and not for_units,
    }
    counted = sum((one.weight or 0) * one.kept for one in batches)
    return MemberCases(
        node=node,
        cases=len(cohort),
        events=cohort.events,
        sent=sent,
        counted=counted,
        reasons=tuple(filter(reasons.get, reasons)),
    )


def _facts(
    basis: RiskBasis, members: Sequence[tuple[Cohort, Cohort]], theta: Floats, *, is_masked: bool
) -> ColumnFacts:
    """Return the facts of the members that count, each with all its cases and those that it fitted."""
    sent = [masked_design(fitted, basis) if is_masked else fitted.design for _, fitted in members]
    hidden = np.array([*_hidden(basis, members, sent)])
    design, rows = _pooled(basis, sent, [fitted for _, fitted in members])
    marks = np.array([*map(read_mark, column_marks(design, rows, basis, 1))])
    sides = marks[:, 1:]
    if hidden.any():  # masking can hide a separation, and make one
        true_design, true_rows = _pooled(
            basis, [cohort.design for cohort, _ in members], [cohort for cohort, _ in members]
        )
        unmasked = np.array([*map(read_mark, column_marks(true_design, true_rows, basis, 1))])[:, 1:]
        sides = np.where(np.isin(unmasked, (EVENTS, NON_EVENTS)).any(1, keepdims=True), unmasked, sides)
    counted = np.concatenate([measured_cases(basis, fitted) for _, fitted in members])
    has = design.present[:, modality_of_columns(basis)].T & counted
    usual = (x[present] for x, present in zip(design.X.T, has, strict=True))
    shown = np.array([(x != np.median(x)).sum() if len(x) else 0 for x in usual], np.float64)
    # With site intercepts, only what varies within a site tells of a column.
    parts = [one.X - one.X.mean(0) for one in sent] if basis.site_intercepts else [design.X]
    with_ones = np.c_[np.vstack(parts), np.ones(len(design.X))]
    return ColumnFacts(
        is_exact=True,
        hidden=np.asarray(hidden.sum(0)),
        masking=np.count_nonzero(hidden, axis=0),
        shown=shown,
        cut=at_limit(design.X, basis)[counted].sum(0),
        mostly_cut=marks[:, 0] == Values.MOSTLY_CUT,
        sides=sides,
        products=centred(with_ones.T @ with_ones, len(basis.columns)),
        together=() if (np.sort(sides) == (NON_EVENTS, EVENTS)).all(1).any() else _separating(rows, theta),
    )


def _hidden(
    basis: RiskBasis, members: Sequence[tuple[Cohort, Cohort]], sent: Sequence[Design]
) -> Iterator[Floats]:
    """Yield for each member how many values [p] are recoded, or were left out with their cases for it."""
    for (cohort, fitted), design in zip(members, sent, strict=True):
        recoded = (design.X != fitted.design.X)[measured_cases(basis, fitted)].sum(0)
        if len(fitted) < len(cohort):
            is_rare = masked_design(cohort, basis).X != cohort.design.X
            recoded = np.maximum(recoded, is_rare[measured_cases(basis, cohort)].sum(0))
        yield np.asarray(recoded)


def _pooled(
    basis: RiskBasis, designs: Sequence[Design], cohorts: Sequence[Cohort]
) -> tuple[Design, RiskRows]:
    design = Design(np.vstack([one.X for one in designs]), np.vstack([one.present for one in designs]))
    rows = [cohort.rows(basis) for cohort in cohorts]
    events = np.vstack([one.events for one in rows])
    at_risk = np.vstack([one.at_risk for one in rows])
    return design, RiskRows(design.X, events, at_risk)


def _separating(rows: RiskRows, theta: Floats) -> tuple[int, ...]:
    """Return the columns that together divide all events from all non-events; few cases always allow it."""
    y = np.asarray(rows.events.any(1), np.float64)
    if min(y.sum(), (1 - y).sum()) < CASES_PER_COLUMN * rows.X.shape[1]:
        return ()
    if auroc(y, rows.log_odds(theta)[:, 0]) < NEARLY_SEPARATED:
        return ()
    slopes = RiskRows.of(rows.X, y, np.ones(len(y)), 1).fit(1e-6)[:-1]
    scores = rows.X @ slopes
    sizes = np.abs(slopes) * rows.X.std(0)
    is_separated = scores[y == 1].min() > scores[y == 0].max()
    return tuple(np.flatnonzero(sizes > sizes.max() / 10).tolist()) if is_separated else ()
