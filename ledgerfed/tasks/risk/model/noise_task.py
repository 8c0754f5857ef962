"""A member's side of the sums with differential privacy; `consensus.newton.noisy_sums` is the exact side.

Rules:
- a keyed hash of its plain id puts a patient in one of SLICES slices, and a slice goes into one sum, ever.
  A patient is spent as well, so it stays out of later sums if another key or release slices otherwise;
- ids with one plain spelling add the mean of their clipped vectors. So the sensitivity holds whether they are
  one patient, or several of whom one is removed;
- what a patient adds follows from its own cases and the certified rounds alone;
- nothing else depends on the data. A member takes part with any number of patients or events, even none,
  declares a constant as its cases, casts no vote, and leaves out no variable that seems to have other units.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable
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
from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.noise import CLIP
from ledgerfed.protocol.noise_budget import honest_members
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.baseline import nearness
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.noise import clipped, member_noise, shortened
from ledgerfed.tasks.risk.model.row_identity import with_corrections
from ledgerfed.tasks.risk.model.units import modality_of_columns

SLICES: Final = 16
SHARES: Final = {2: (13, 3), 3: (8, 6, 2)}
"""The slices of each sum, by the number of sums."""
PATIENT: Final = "unit "
"""What the subject of a spent patient begins with."""
CUT: Final = 3.0
"""Features are cut at so many scales, so that one far value does not take a patient's whole norm."""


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
        if not _unspent(start):
            return "this member's privacy budget is spent; it receives the model and sends nothing more"
        return None

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch with its noise; ConfigurationError: the terms do not give their epsilon."""
        values, spends = self.without_noise(start)
        before = start.before
        noise = member_noise(terms_of(before)[1], honest_members(before.config), len(values))
        noisy = tuple(map(sum, zip(values, noise, strict=True)))
        return Summand(noisy, before.privacy.min_cases, spends, doubtful=self._sliced_as_written(start))

    def without_noise(self, start: SumStart) -> tuple[list[int], tuple[Span, ...]]:
        """Return the sum of the next batch's patients, and what it spends; InvalidValueError: as `lacks`."""
        if why := self.lacks(start):
            raise InvalidValueError(why)
        before, slices, cohort = start.before, _next_slices(start), self.read()
        chosen = (unit for unit in {*cohort.patients} if self._slice_of(plain(unit)) in slices)
        spent = with_corrections(start.spent, cohort.patients, _patient("").subject)
        patients = {unit for unit in chosen if not spent.touches(_patient(unit))}
        batch = cohort[np.array([unit in patients for unit in cohort.patients], np.bool_)]
        vectors = quantities(batch, before) * np.array(weights_of(before)) / UNIT
        total = shortened(_by_patient(batch, clipped(vectors)).sum(0).tolist(), before.privacy.rows * CLIP)
        return total, (*map(_slice, slices), *map(_patient, sorted(patients)))

    def everything(self) -> tuple[Span, ...]:
        """Return all slices and patients."""
        return (*map(_slice, range(SLICES)), *map(_patient, sorted({*self.read().patients})))

    def _sliced_as_written(self, start: SumStart) -> tuple[Span, ...]:
        """Return the further patients that release 55f9e6c puts into the next batch."""
        slices, units = _next_slices(start), sorted({*self.read().cases.units})
        moved = (unit for unit in units if self._slice_of(plain(unit)) not in slices)
        return tuple(_patient(unit) for unit in moved if self._slice_of(unit) in slices)

    def _slice_of(self, unit: str) -> int:
        return hmac.digest(self.secret, b"slice " + unit.encode(), "sha256")[0] % SLICES


def quantities(cohort: Cohort, before: BatchStart) -> Floats:
    """Return what each id adds to the next sum, [ids as written, numbers], as `noisy_risk.Stage` lists it."""
    basis, stage = terms_of(before)[0], stage_of(before)
    design, rows = cohort.recorded or cohort.design, cohort.rows(basis)
    events, at_risk = rows.events.sum(1), rows.at_risk.sum(1)
    share, ones, near = _share_of_cases(cohort, basis), np.ones(len(cohort)), nearness(rows, basis)

    def summed(weights: Floats, *columns: Floats) -> Floats:
        places = cohort.unit, np.arange(len(cohort))
        by_patient = csr_array((share * weights, places), shape=(cohort.units, len(cohort)))
        return np.asarray(by_patient @ np.column_stack(columns))

    def by_knot(*values: Floats) -> list[Floats]:
        return [summed(ones, np.einsum("nk,nkq->nq", own, near)) for own in values if basis.knots]

    if stage is Stage.MOMENTS:
        X = np.clip(design.X, -CUT, CUT)
        others = (at_risk - events) / (FOLLOWED * basis.parts if basis.horizon else 1)
        of_time = by_knot(rows.events, rows.at_risk - rows.events)
        return np.hstack([summed(events, ones, X), summed(others, ones, X, X**2 - 1), *of_time])
    found = Estimate.of(before.sums.state, len(basis.knots))
    slopes, centres, variances = np.array([found.slopes, found.centres, found.variances]) / UNIT
    centred = (design.X - centres) * design.present[:, modality_of_columns(basis)]
    score = (centred * slopes).sum(1)
    p = expit(score[:, None] + found.level / UNIT + near @ np.array(found.offsets, np.float64) / UNIT)
    expected, score = rows.at_risk * p, np.clip(score, -4, 4)
    residuals = events - expected.sum(1)
    parts = [summed(residuals, ones, score), summed((expected * (1 - p)).sum(1), ones, score, score**2)]
    if stage is Stage.STEP:
        parts.append(summed(residuals, np.clip(centred / np.sqrt(variances), -CUT, CUT)))
    return np.hstack([*parts, *by_knot(rows.events, expected)])


def _share_of_cases(cohort: Cohort, basis: RiskBasis) -> Floats:
    """Return each case's weight [n]: a patient's cases share 1, or with a horizon those within a horizon.

    An event ends a history, so a mean over its cases would make events look more frequent than they are.
    """
    if not basis.horizon:
        return np.asarray(1 / np.bincount(cohort.unit)[cohort.unit])
    horizon, every = (parse_duration(text, cohort.cases.clock) for text in (basis.horizon, basis.every))
    return np.full(len(cohort), min(1.0, every / horizon))


def _by_patient(cohort: Cohort, vectors: Integers) -> Integers:
    """Return the mean of each patient's vectors, rounded towards zero, from those of the ids as written."""
    first_case = np.unique(cohort.unit, return_index=True)[1]
    _, owner, ids = np.unique(cohort.patients[first_case], return_inverse=True, return_counts=True)
    summed = np.zeros((len(ids), vectors.shape[1]), np.int64)
    np.add.at(summed, owner, vectors)
    return np.asarray(np.sign(summed) * (np.abs(summed) // ids[:, None]))


def _next_slices(start: SumStart) -> list[int]:
    before, left = start.before, _unspent(start)
    shares = SHARES[before.privacy.batches][before.sums.opened :]
    return left[: max(1, len(left) * shares[0] // sum(shares))]


def _unspent(start: SumStart) -> list[int]:
    return [k for k in range(SLICES) if not start.spent.touches(_slice(k))]


def _slice(number: int) -> Span:
    return Span(f"slice {number}")


def _patient(unit: str) -> Span:
    return Span(PATIENT + unit)
