"""A member's part in the totals that give the shared units; `consensus.newton.totals` is the exact side.

Rules:
- a member gives `min_cases` subjects, with one case each. They are chosen by its secret, whatever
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
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import design_in, standardised
from ledgerfed.tasks.risk.model.privacy.row_identity import with_corrections

CUT: Final = 4.0
"""A value is cut at so many scales of its range, so that a typing error sets no unit."""
_DRAW_BYTES: Final = 4
_LOT_BYTES: Final = 16


def in_units(cohort: Cohort, basis: RiskBasis) -> Cohort:
    """Return a cohort that was read with the founding basis in the units of the basis in force."""
    design = design_in(cohort.design, basis)
    return cohort if design is cohort.design else replace(cohort, design=design)


def totals_lacks(cohort: Cohort, start: SumStart) -> str | None:
    """Return why a member cannot take part in the totals, with the remedy; None if it can."""
    unspent = len(_list_unspent(cohort, start))
    needed = start.before.privacy.min_cases
    if unspent >= 2 * needed:  # so many for the totals, and as many for the model
        return None
    return (
        f"{counted(unspent, 'unit')} with outcomes that have been in no sum; standardisation takes {needed} "
        f"subjects, and the model {needed} others: this member skips the sum for standardisation"
    )


def totals_summand(cohort: Cohort, start: SumStart, secret: bytes) -> Summand:
    """Return a member's means for the totals; nobody else may know the `secret`.

    Raises:
        InvalidValueError: the member has too few patients, or the federation forecasts.
    """
    basis = start.before.config.risk
    recorded = cohort.design.recorded
    if basis is None or recorded is None:
        raise InvalidValueError("the totals are made from the recorded values of a risk federation's cases")
    if why := totals_lacks(cohort, start):
        raise InvalidValueError(why)

    # 1. Draw the subjects, and one case of each.
    by_lot = sorted(_list_unspent(cohort, start), key=lambda unit: _draw_lot(secret, "unit", unit))
    units = by_lot[: start.before.privacy.min_cases]
    chosen = recorded[[_draw_case(cohort, unit, secret) for unit in units]]
    positions = summed_columns(basis).values()
    z_scores = np.column_stack([standardised(basis.columns[j], chosen[:, j]) for j in positions])

    # 2. Replace the missing values, so that no mean is that of fewer values.
    is_missing = np.isnan(z_scores)
    stand_ins = np.array([_draw_stand_ins(secret, unit, z_scores.shape[1]) for unit in units])
    filled = np.clip(np.where(is_missing, stand_ins, z_scores), -CUT, CUT)

    # 3. Send three means of each column, as integers about the middles of their ranges.
    share_recorded = (~is_missing).mean(0)
    means = np.column_stack([share_recorded, filled.mean(0), (filled**2).mean(0)])
    centred = np.rint(ONE * means).astype(np.int64) - MIDDLES
    bounded = np.clip(centred, np.negative(HALF_WIDTHS), HALF_WIDTHS)
    return Summand(
        values=tuple((bounded * WEIGHTS).ravel().tolist()),
        cases=len(units),
        spends=tuple(Span(unit) for unit in units),
    )


def _list_unspent(cohort: Cohort, start: SumStart) -> Sequence[str]:
    spent = with_corrections(start.spent, cohort.patients)
    return [unit for unit in set(cohort.patients) if not spent.touches(Span(unit))]


def _draw_case(cohort: Cohort, unit: str, secret: bytes) -> int:
    """Return the position of one of a subject's cases."""
    positions = np.flatnonzero(cohort.patients == unit)
    lot = int.from_bytes(_draw_lot(secret, "case", unit))
    return int(positions[lot % len(positions)])


def _draw_stand_ins(secret: bytes, unit: str, count: int) -> Floats:
    """Return so many standard normal values that stand in for a subject's missing ones."""
    words = np.frombuffer(_draw_lot(secret, "draws", unit, _DRAW_BYTES * count), f"<u{_DRAW_BYTES}")
    # The half keeps a probability off 0, whose quantile is infinite.
    probabilities = [(word + 0.5) / 256**_DRAW_BYTES for word in words.tolist()]
    return np.array([NormalDist().inv_cdf(probability) for probability in probabilities])


def _draw_lot(secret: bytes, purpose: str, unit: str, size: int = _LOT_BYTES) -> bytes:
    """Return `size` bytes that only the member can predict, and that are the same after a restart."""
    keyed = hashlib.sha256(secret).digest() + f"totals {purpose}\0{unit}".encode()
    return hashlib.shake_256(keyed).digest(size)
