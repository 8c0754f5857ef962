"""A member's part in the totals that give the shared units; `consensus.newton.totals` is the exact side.

Rules:
- a member gives `min_cases` patients or machines, with one case each. They are chosen by its secret, whatever
  their outcome, and are spent: the model is not trained on them. A member that would have too few left for a
  batch keeps all for the model;
- a value that is missing is replaced by a secret draw from the public range. So as many values stand behind
  a rare feature as behind any other, and a modality that one member alone has is hidden among the others'
  draws. The number of real values is part of the totals.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from dataclasses import replace
from statistics import NormalDist
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.totals import HALF_WIDTHS, MIDDLES, WEIGHTS, summed_columns
from ledgerfed.data.modalities.labels import counted
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.row_identity import with_corrections
from ledgerfed.tasks.risk.model.units import design_in, standardised

CUT: Final = 4.0
"""A value is cut at so many scales of its range, so that a typing error sets no unit."""
_DRAW_BYTES: Final = 4


def in_units(cohort: Cohort, basis: RiskBasis) -> Cohort:
    """Return a cohort that was read with the founding basis in the units of the basis in force."""
    design = design_in(cohort.design, basis)
    return cohort if design is cohort.design else replace(cohort, design=design)


def totals_lacks(cohort: Cohort, start: SumStart) -> str | None:
    """Return why a member cannot take part in the totals, with the remedy; None if it can."""
    free, needed = len(_unspent(cohort, start)), start.before.privacy.min_cases
    if free >= 2 * needed:
        return None
    return (
        f"{counted(free, 'unit')} with outcomes that have been in no sum; standardisation takes {needed} "
        f"patients or machines, and the model {needed} others: this member skips the sum for standardisation"
    )


def totals_summand(cohort: Cohort, start: SumStart, secret: bytes) -> Summand:
    """Return a member's means for the totals; nobody else may know the `secret`.

    Raises:
        InvalidValueError: the member has too few patients, or the federation forecasts.
    """
    basis, recorded = start.before.config.risk, cohort.design.recorded
    if basis is None or recorded is None:
        raise InvalidValueError("the totals are made from the recorded values of a risk federation's cases")
    if why := totals_lacks(cohort, start):
        raise InvalidValueError(why)
    by_lot = sorted(_unspent(cohort, start), key=lambda unit: _lot(secret, "unit", unit))
    units = by_lot[: start.before.privacy.min_cases]
    chosen = recorded[[_one_case(cohort, unit, secret) for unit in units]]
    z = np.column_stack(
        [standardised(basis.columns[j], chosen[:, j]) for j in summed_columns(basis).values()]
    )
    draws = np.array([_draws(secret, unit, z.shape[1]) for unit in units])
    filled = np.clip(np.where(np.isnan(z), draws, z), -CUT, CUT)
    means = np.column_stack([(~np.isnan(z)).mean(0), filled.mean(0), (filled**2).mean(0)])
    values = np.clip(np.rint(ONE * means).astype(np.int64) - MIDDLES, np.negative(HALF_WIDTHS), HALF_WIDTHS)
    return Summand(tuple((values * WEIGHTS).ravel().tolist()), len(units), tuple(map(Span, units)))


def _unspent(cohort: Cohort, start: SumStart) -> Sequence[str]:
    spent = with_corrections(start.spent, cohort.patients)
    return [unit for unit in {*cohort.patients} if not spent.touches(Span(unit))]


def _one_case(cohort: Cohort, unit: str, secret: bytes) -> int:
    cases = np.flatnonzero(cohort.patients == unit)
    return int(cases[int.from_bytes(_lot(secret, "case", unit)) % len(cases)])


def _draws(secret: bytes, unit: str, count: int) -> Floats:
    """Return so many standard normal values that stand in for a patient's missing ones."""
    words = np.frombuffer(_lot(secret, "draws", unit, _DRAW_BYTES * count), f"<u{_DRAW_BYTES}")
    return np.array([NormalDist().inv_cdf((word + 0.5) / 256**_DRAW_BYTES) for word in words.tolist()])


def _lot(secret: bytes, purpose: str, unit: str, size: int = 16) -> bytes:
    keyed = hashlib.sha256(secret).digest() + f"totals {purpose}\0{unit}".encode()
    return hashlib.shake_256(keyed).digest(size)
