"""The gates V4 to V6 of the scheme `newton`. They refuse only what no real rows can give.

Rules, for n cases, each of them a row in at most K intervals, and columns that are cut at L, which is
the basis's limit or the wider one that the update declares:
- V5 the update declares at least `min_events` events and as many non-events, which sum to n, and votes on the
  penalty of every group. It has no more patients than cases, and no more early events than either allows;
- V5 a row's weight p(1 - p) is at most 1/4, so the information is at most nK/4 about an intercept and nKL^2/4
  about any other column; no component of the gradient exceeds 2nKL;
- V6 an update is a copy if its R points in the direction of another member's and its z lies within
  `twin_distance` per coefficient, where members with rows of their own differ by about 2. An update near the
  base model is none: at convergence all are.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.aggregation.information import PRODUCT_SCALE, ExactInformation, aligned
from ledgerfed.consensus.aggregation.space import Contribution
from ledgerfed.consensus.copies import Copied, Shown, find_copies
from ledgerfed.consensus.open_rules import Rank
from ledgerfed.consensus.round_input import Candidate, RoundInput, measured
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis, read_risk_basis
from ledgerfed.protocol.risk.newton import EARLY_EVENTS, OWN_INTERCEPT, PATIENTS, NewtonUpdate, Summary
from ledgerfed.protocol.round_limits import Gates
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.update import AnyUpdate
from ledgerfed.protocol.versions import rules_of

UNCUT: Final = 1 << 12
"""L where the basis cuts no column."""
SLACK: Final = ONE // 16
"""By how much the information may exceed its bound, since R is rounded."""


def step_of(candidate: Candidate) -> tuple[ExactInformation, Summary]:
    """Return the information and the summary of a Newton step; InvalidValueError: the update is none."""
    information = candidate.information
    if not isinstance(information, ExactInformation) or not isinstance(information.update, NewtonUpdate):
        raise InvalidValueError(f"update {candidate.index} is no Newton step")
    return information, information.update.summary


def check_form(config: FederationConfig, update: AnyUpdate) -> Reason | None:
    """Return UNDECODABLE for a step with a key, or a limit, that the rules do not allow (gate V4)."""
    if not isinstance(update, NewtonUpdate):
        return None
    summary, rules = update.summary, rules_of(config)
    if summary.marks is not None and not rules.marks_columns:
        return Reason.UNDECODABLE
    if summary.calibration is not None and not rules.fits_unlike_members:
        return Reason.UNDECODABLE
    if _counts_at_entry(summary) and not rules.declares_patients:
        return Reason.UNDECODABLE
    is_wider = 0 < read_risk_basis(config.basis).limit < (summary.limit or 0)
    if summary.limit is not None and not (is_wider and rules.fits_unlike_columns):
        return Reason.UNDECODABLE
    return None


def check_values(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    """Return the candidate with its measures, and with the reason if its own values fail V5."""
    information, summary = step_of(candidate)
    basis = read_risk_basis(config.basis).cut_at(summary.limit)
    cases = information.update.n_samples
    counts = {"events": summary.events, "samples": cases, **_counts_at_entry(summary)}
    if summary.calibration and summary.calibration.own_intercept:
        counts[OWN_INTERCEPT] = 1
    if min(summary.events, summary.non_events) < basis.min_events:
        return replace(candidate, reason=Reason.TOO_FEW_EVENTS, measures=measured(counts))
    if summary.events + summary.non_events != cases or not _fits(summary, basis):
        return replace(candidate, reason=Reason.INCONSISTENT_INFORMATION, measures=measured(counts))
    patients, early_events = summary.patients or 0, summary.early_events or 0
    if patients > cases or early_events > min(summary.events, patients):
        return replace(candidate, reason=Reason.INCONSISTENT_INFORMATION, measures=measured(counts))
    claimed = _claimed(information, basis)
    gradient = _gradient(information, basis, base.theta)
    found = replace(candidate, measures=measured(counts | {"gradient": gradient, "information": claimed}))
    if claimed > ONE + SLACK:
        return replace(found, reason=Reason.INCONSISTENT_INFORMATION)
    return replace(found, reason=Reason.OUT_OF_RANGE) if gradient > ONE else found


def copies(
    given: RoundInput, before: Sequence[Shown], now: Sequence[Shown], rank: Rank
) -> Mapping[int, Copied]:
    """Return the members that show another's step, as `find_copies` does."""

    def alike(ours: Sequence[Contribution], theirs: Sequence[Contribution]) -> list[list[int]]:
        gates = given.config.gates
        return [
            [place for place, other in enumerate(theirs) if _are_twins(gates, one, other)] for one in ours
        ]

    return find_copies(before, now, alike, rank)


def _counts_at_entry(summary: Summary) -> dict[str, int]:
    declared = {PATIENTS: summary.patients, EARLY_EVENTS: summary.early_events}
    return {name: count for name, count in declared.items() if count is not None}


def _fits(summary: Summary, basis: RiskBasis) -> bool:
    return len(summary.ridge) == basis.groups and all(m < len(basis.encodings) for m in summary.absent)


def _claimed(information: ExactInformation, basis: RiskBasis) -> int:
    """Return the largest claimed information about a column as a share of its bound, Q16."""
    rows = information.update.n_samples * basis.intervals
    features = len(basis.columns)
    diagonal = information.products.diagonal()
    limit = basis.limit or UNCUT
    largest = max(max(diagonal[:features]) // (limit * limit), *diagonal[features:])
    return 4 * largest // (rows << PRODUCT_SCALE - 16)


def _gradient(information: ExactInformation, basis: RiskBasis, theta: FixedVector) -> int:
    """Return the largest component of R'(z - R theta) as a share of its bound, Q16."""
    gradient = information.products.times([*(-value for value in theta.values), 1 << theta.scale])
    bound = 2 * information.update.n_samples * basis.intervals * (basis.limit or UNCUT)
    return max(map(abs, gradient)) // (bound << PRODUCT_SCALE + theta.scale - 16)


def _are_twins(gates: Gates, one: Contribution, other: Contribution) -> bool:
    if one is other:
        return True
    if not isinstance(one, ExactInformation) or not isinstance(other, ExactInformation):
        return False
    left = gates.twin_distance * one.width << PRODUCT_SCALE - 16
    for ours, theirs in zip(one.z, other.z, strict=True):
        left -= (ours - theirs) ** 2
        if left < 0:
            return False
    return aligned(one, other, gates.copy_alignment_bits)
