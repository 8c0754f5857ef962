"""A member's side of the sums with differential privacy; `consensus.newton.noisy_sums` is the exact side.

Rules:
- a keyed hash of its plain id puts a patient in one of SLICES *slices*, and a slice goes into one sum, ever.
  A patient is spent as well, so it stays out of later sums if another key or release slices otherwise;
- ids with one plain spelling add the mean of their clipped vectors. So the sensitivity holds whether they are
  one patient, or several of whom one is removed;
- what a patient adds follows from its own cases and the certified rounds alone;
- nothing else depends on the data. A member takes part with any number of patients or events, even none,
  declares a constant as its cases, casts no vote, and leaves out no variable that seems to have other units.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Final

import numpy as np
from scipy.sparse import csr_array

from ledgerfed.consensus.newton.noisy_sums import (
    FOLLOWED,
    UNIT,
    Estimate,
    Stage,
    stage_of,
    terms_of,
    weights_of,
)
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.noise import CLIP
from ledgerfed.protocol.noise_budget import honest_members
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.baseline import shares_of_knots
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import modality_of_columns
from ledgerfed.tasks.risk.model.privacy.row_identity import with_corrections
from ledgerfed.tasks.risk.model.secure.noise import clipped, member_noise, shortened

SLICES: Final = 16
SHARES: Final = {2: (13, 3), 3: (8, 6, 2)}
"""The slices of each sum, by the number of sums."""
PATIENT: Final = "unit "
"""What the `Span.subject` of a spent patient begins with."""
CUT: Final = 3.0
"""Features are cut at so many scales, so that one far value does not take a patient's whole norm."""
_SCORE_CUT: Final = 4
"""The same for a case's log odds about their centre, where they multiply a residual or a weight."""


@dataclass(frozen=True, eq=False)
class NoisySums:
    """A member's cohort as a `training.sum_task.SumTask`; the arguments are those of `RiskSums`."""

    read: Callable[[], Cohort]
    basis: RiskBasis
    secret: bytes = field(repr=False)

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch; the answer does not depend on its data."""
        batches = start.before.privacy.batches
        if batches not in SHARES:
            return f"the terms ask for {batches} sums with noise, and this program makes 2 or 3; upgrade it"
        if start.before.sums.opened >= batches:
            return Awaited(
                f"the {batches} sums of the privacy budget are made, and the model is final; later patients "
                "need a new federation"
            )
        if not _list_unspent_slices(start):
            return "this member's privacy budget is spent; it receives the model and sends nothing more"
        return None

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch with its noise; ConfigurationError: the terms do not give their epsilon."""
        values, spends = self.without_noise(start)
        before = start.before
        _, terms = terms_of(before)
        noise = member_noise(terms, honest_members(before.config), len(values))
        return Summand(
            values=tuple(value + draw for value, draw in zip(values, noise, strict=True)),
            cases=before.privacy.min_cases,  # a constant, since the true number would be public without noise
            spends=spends,
            doubtful=self._find_sliced_as_written(start),
        )

    def without_noise(self, start: SumStart) -> tuple[list[int], tuple[Span, ...]]:
        """Return the sum of the next batch's patients, and what it spends; InvalidValueError: as `lacks`."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        before = start.before
        slices = _choose_next_slices(start)
        cohort = self.read()

        # 1. The batch has the patients of these slices, but none that an earlier sum may have had.
        in_slices = [
            patient for patient in set(cohort.patients) if self._assign_slice(plain(patient)) in slices
        ]
        spent = with_corrections(start.spent, cohort.patients, prefix=PATIENT)
        patients = {patient for patient in in_slices if not spent.touches(_make_patient_span(patient))}
        batch = cohort[np.array([patient in patients for patient in cohort.patients], np.bool_)]

        # 2. Each patient adds one vector with a norm of at most CLIP, which bounds the sensitivity.
        vectors_by_id = quantities(batch, before) * np.array(weights_of(before)) / UNIT
        vectors_by_patient = _average_by_patient(batch, clipped(vectors_by_id))

        # 3. The total must fit the radius that the member proves, however many patients it has.
        total = shortened(vectors_by_patient.sum(0).tolist(), before.privacy.rows * CLIP)
        return total, _make_spans(slices, patients)

    def everything(self) -> tuple[Span, ...]:
        """Return all slices and patients."""
        return _make_spans(range(SLICES), set(self.read().patients))

    def _find_sliced_as_written(self, start: SumStart) -> tuple[Span, ...]:
        """Return the further patients that release 55f9e6c puts into the next batch.

        That release hashes an id as it is written, and not in its plain spelling.
        """
        slices = _choose_next_slices(start)
        spans = []
        for written_id in sorted(set(self.read().cases.units)):
            is_in_batch = self._assign_slice(plain(written_id)) in slices
            if not is_in_batch and self._assign_slice(written_id) in slices:
                spans.append(_make_patient_span(written_id))
        return tuple(spans)

    def _assign_slice(self, unit: str) -> int:
        return hmac.digest(self.secret, b"slice " + unit.encode(), "sha256")[0] % SLICES


def quantities(cohort: Cohort, before: BatchStart) -> Floats:
    """Return what each id adds to the next sum, [ids as written, numbers], as `noisy_sums.Stage` lists it."""
    basis, _ = terms_of(before)
    stage = stage_of(before)
    # Whether a variable is left out depends on the other patients' values, so none is left out here.
    design = cohort.design if cohort.recorded is None else cohort.recorded
    rows = cohort.rows(basis)
    events = rows.events.sum(1)
    case_weights = _weigh_cases(cohort, basis)
    knot_shares = shares_of_knots(rows, basis)
    ones = np.ones(len(cohort))

    def sum_by_id(factors: Floats, *columns: Floats) -> Floats:
        """Return each id's sum of the `columns`, with each case times its factor [n] and its weight."""
        positions = cohort.unit, np.arange(len(cohort))
        cases_of_ids = csr_array((case_weights * factors, positions), shape=(cohort.units, len(cohort)))
        return np.asarray(cases_of_ids @ np.column_stack(columns))

    def sum_by_knot(*arrays: Floats) -> list[Floats]:
        """Return each id's sums [ids, knots] of each array [n, K]; nothing without knots."""
        if not basis.knots:
            return []
        return [sum_by_id(ones, np.einsum("nk,nkq->nq", values, knot_shares)) for values in arrays]

    # The first sum has the moments of the features, among events and among non-events.
    if stage is Stage.MOMENTS:
        X = np.clip(design.X, -CUT, CUT)
        non_events = rows.at_risk.sum(1) - events
        if basis.horizon:
            non_events = non_events / (FOLLOWED * basis.parts)
        of_events = sum_by_id(events, ones, X)
        of_non_events = sum_by_id(non_events, ones, X, X**2 - 1)
        return np.hstack([of_events, of_non_events, *sum_by_knot(rows.events, rows.at_risk - rows.events)])

    # The later sums have residuals and weights under the estimate so far. An absent modality adds nothing.
    estimate = Estimate.of(before.sums.state, len(basis.knots))
    slopes, centres, variances = np.array([estimate.slopes, estimate.centres, estimate.variances]) / UNIT
    centred = (design.X - centres) * design.present[:, modality_of_columns(basis)]
    score = (centred * slopes).sum(1)
    of_time = knot_shares @ np.array(estimate.offsets, np.float64) / UNIT
    hazard = expit(score[:, None] + estimate.level / UNIT + of_time)
    expected = rows.at_risk * hazard
    residuals = events - expected.sum(1)
    weights = (expected * (1 - hazard)).sum(1)

    cut_score = np.clip(score, -_SCORE_CUT, _SCORE_CUT)
    parts = [sum_by_id(residuals, ones, cut_score), sum_by_id(weights, ones, cut_score, cut_score**2)]
    if stage is Stage.STEP:
        z_scores = np.clip(centred / np.sqrt(variances), -CUT, CUT)
        parts.append(sum_by_id(residuals, z_scores))
    return np.hstack([*parts, *sum_by_knot(rows.events, expected)])


def _weigh_cases(cohort: Cohort, basis: RiskBasis) -> Floats:
    """Return each case's weight [n]: a patient's cases share 1, or with a horizon those within a horizon.

    An event ends a history, so a mean over its cases would make events look more frequent than they are.
    """
    if not basis.horizon:
        return np.asarray(1 / np.bincount(cohort.unit)[cohort.unit])
    horizon = parse_duration(basis.horizon, cohort.cases.clock)
    every = parse_duration(basis.every, cohort.cases.clock)
    return np.full(len(cohort), min(1.0, every / horizon))


def _average_by_patient(cohort: Cohort, vectors: Integers) -> Integers:
    """Return the mean of each patient's vectors, from those of the ids as written."""
    _, first_case_of_id = np.unique(cohort.unit, return_index=True)
    _, patient_of_id, id_counts = np.unique(
        cohort.patients[first_case_of_id], return_inverse=True, return_counts=True
    )
    totals = np.zeros((len(id_counts), vectors.shape[1]), np.int64)
    np.add.at(totals, patient_of_id, vectors)
    # Rounded towards zero, a mean is no longer than the longest of its vectors.
    return np.asarray(np.sign(totals) * (np.abs(totals) // id_counts[:, None]))


def _choose_next_slices(start: SumStart) -> list[int]:
    """Return the next sum's share of the unspent slices, one at least."""
    before = start.before
    unspent = _list_unspent_slices(start)
    shares_to_come = SHARES[before.privacy.batches][before.sums.opened :]
    count = len(unspent) * shares_to_come[0] // sum(shares_to_come)
    return unspent[: max(1, count)]


def _list_unspent_slices(start: SumStart) -> list[int]:
    return [number for number in range(SLICES) if not start.spent.touches(_make_slice_span(number))]


def _make_spans(slices: Iterable[int], patients: Iterable[str]) -> tuple[Span, ...]:
    return (*map(_make_slice_span, slices), *map(_make_patient_span, sorted(patients)))


def _make_slice_span(number: int) -> Span:
    return Span(f"slice {number}")


def _make_patient_span(patient: str) -> Span:
    return Span(PATIENT + patient)
