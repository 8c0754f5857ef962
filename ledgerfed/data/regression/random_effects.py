"""Adds up what a member's series tell, and reduces its weight to what it tells about all members.

Members differ, and more rows of one member do not make that smaller: with the spread T between members, a
member's coefficients tell the shared ones with the precision (Λ⁻¹ + T)⁻¹, not Λ. A member estimates its
difference as its distance from the base model, which is 1 per coefficient if there is only noise, and divides
its information by that distance (Birge 1932, Physical Review 40; random effects: DerSimonian and Laird 1986,
Controlled Clinical Trials 7). So a long history does not become an outlier through small differences (gate
V7), and members that do not differ keep the precision of all their rows.

It cannot claim fewer rows than gate V5 asks for. So it also counts what the base model misses in its rows as
noise, which is the same discount without a floor; gates V7 and V8 refuse no update that does so.

Information adds exactly: the sums of RᵀR and of Rᵀz over the series are the statistics of all their rows,
each weighted by the noise of its own series.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.information import Information
from ledgerfed.data.regression.own_error import apart_from_base
from ledgerfed.data.regression.quantise import dequantise, quantise
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.protocol.payload import Update

LEAST: Final = 1 / 64
"""The least share that a member claims. With less, two members with long and similar series would look like
copies (`twin_distance` of gate V6 is a quarter of this)."""
FAINTEST: Final = 1 / 4
"""The least residual per row that an update states; twice what gate V5 asks for."""
_FEW: Final = 10
"""Fewer rows are claimed whole: gate V5 compares R with their rounded number, to a sixteenth."""
_ROUNDING: Final = 2.0**-19
"""A noise variance that covers the rounding of R and z to their bits (`quantise.bits_needed`)."""


def with_misfit_as_noise(info: Information, theta: Floats) -> Information:
    """Return the information with a noise variance of at least the mean squared error of the model `theta`.

    The coefficients and the number of rows stay; `theta` is float64 [d].
    """
    error = info.z - info.R @ theta
    return _noisier(info, (float(error @ error) + info.residual) / info.n + _ROUNDING / info.s2)


def with_least_noise(info: Information) -> Information:
    """Return the information with no less noise than the integers of an update resolve; often itself."""
    return _noisier(info, _ROUNDING / info.s2)


def _noisier(info: Information, factor: float) -> Information:
    return replace(forget(info, 1 / factor), n=info.n, s2=info.s2 * factor) if factor > 1 else info


def with_least_residual(info: Information) -> Information:
    """Return the information with a residual of at least FAINTEST a row, which overstates a fainter one."""
    return replace(info, residual=max(info.residual, FAINTEST * info.n))


def claimed(info: Information, theta: Floats) -> Information:
    """Return the information that a member sends; `theta` float64 [d] is the base model."""
    share = claimed_share(info, theta)
    rows = share * info.n
    return forget(info, round(rows) / info.n if rows < _FEW else share)


def claimed_share(info: Information, theta: Floats) -> float:
    """Return the share of its rows that a member claims: 1 over its distance from `theta`, at most 1.

    At least what gate V5 asks for, and LEAST. The genesis model is far from every member's, so in a first
    round all members claim about equally many rows.
    """
    error = info.z - info.R @ theta
    distance = float(error @ error) / info.width
    return min(1.0, max(1 / max(1.0, distance), SAMPLES_PER_COLUMN * info.width / info.n, LEAST))


def forget(info: Information, share: float) -> Information:
    """Return the information as if only a share of its rows, between 0 and 1, were behind it.

    That lowers the claimed precision, not the coefficients R⁻¹z (Haykin, Adaptive Filter Theory, ch. 10).
    """
    root = float(np.sqrt(share))
    return replace(
        info, n=round(share * info.n), R=root * info.R, z=root * info.z, residual=share * info.residual
    )


def age_weights(rows: Booleans, gamma: float) -> Floats:
    """Return γ^age of the rows that count, float64 [n]; the last of `rows` bool [T] has the age 0.

    Ages are grid steps, so missing rows count too.
    """
    return np.asarray(gamma ** (len(rows) - 1.0 - np.flatnonzero(rows)), dtype=np.float64)


def add_up(updates: Sequence[Update], theta: Floats | None = None) -> Update:
    """Return the sum of updates relative to one base model; it reports a drift if one of them does.

    Series that differ from the base model may cancel; given its `theta`, the sum stays `apart_from_base`.
    Raises:
        InvalidValueError: there is none, or the sum does not fit its integers.
    """
    if not updates:
        raise InvalidValueError("no series is left to make an update from; give more rows")
    if len(updates) == 1:
        return updates[0]
    one, whole = updates[0], joined([dequantise(update) for update in updates])
    return quantise(
        whole if theta is None else apart_from_base(whole, theta),
        schema=one.schema,
        base_model=one.base_model,
        family=one.family,
        bits=max(update.bits for update in updates),
        drift=any(update.drift for update in updates),
    )


def joined(parts: Sequence[Information]) -> Information:
    """Return the information in all rows behind `parts`, by QR of their stacked roots.

    Its noise variance makes n / s2 the sum of the parts', so that every column keeps a mean square that gate
    V5 accepts; its residual is that of all rows about the joint fit.
    """
    roots = [np.column_stack([part.R, part.z]) for part in parts]
    residuals = [np.append(np.zeros(part.width), math.sqrt(part.residual)) for part in parts]
    square = np.asarray(np.linalg.qr(np.vstack([*roots, *residuals]), mode="r"))
    d, n = parts[0].width, sum(part.n for part in parts)
    rows = np.triu(np.where(np.diag(square) < 0, -1.0, 1.0)[:, None] * square)[:d]
    s2 = n / sum(part.n / part.s2 for part in parts)
    return Information(n, s2, rows[:, :d], rows[:, d], float(square[d, d] ** 2))
