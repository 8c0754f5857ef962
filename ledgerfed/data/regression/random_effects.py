"""Reduces the weight of a member's update to what it tells about all members, and adds up its series.

An update is the information R and z (`regression.information`) of `n` rows with the noise variance `s2`. It
has the precision Λ = RᵀR and the member's own fit R⁻¹z. Its *distance* from coefficients θ is ‖z − Rθ‖² per
coefficient, which is about 1 if only noise separates them. Validators reject an update with too few rows or
implausible values (gate V5), a copy (V6), an outlier (V7) or one with a bad score (V8).

1. `claimed`. Members differ, and more rows of one member do not make that smaller: with the spread T between
   members, a member's coefficients tell the shared ones with the precision (Λ⁻¹ + T)⁻¹, not Λ. So a member
   claims only a share of its rows, 1 over its distance from the base model, the last global one (Birge 1932,
   Physical Review 40; random effects: DerSimonian and Laird 1986, Controlled Clinical Trials 7). A long
   history then does not become an outlier through small differences, and members that do not differ keep the
   precision of all their rows.
2. `with_misfit_as_noise`. A member cannot claim fewer rows than V5 asks for. So it also counts what the base
   model misses in its rows as noise, which is the same discount without a floor. V7 and V8 reject no update
   that does so.
3. `add_up`. Information adds exactly: the sums of RᵀR and of Rᵀz over the series are the statistics of all
   their rows, each weighted by the noise of its own series.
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
_FEW_ROWS: Final = 10
"""Below so many, a whole number of rows is claimed: gate V5 compares R with that number, to a sixteenth."""
_ROUNDING: Final = 2.0**-19
"""A noise variance that covers the rounding of R and z to their bits (`quantise.bits_needed`)."""


def with_misfit_as_noise(info: Information, theta: Floats) -> Information:
    """Return the information with a noise variance of at least the mean squared error of the model `theta`.

    The coefficients and the number of rows stay; `theta` is float64 [d].
    """
    error = info.z - info.R @ theta
    mean_squared_error = (float(error @ error) + info.residual) / info.n  # in units of the stated noise
    return _inflate_noise(info, mean_squared_error + _ROUNDING / info.s2)


def with_least_noise(info: Information) -> Information:
    """Return the information with no less noise than the integers of an update resolve; often itself."""
    return _inflate_noise(info, _ROUNDING / info.s2)


def _inflate_noise(info: Information, factor: float) -> Information:
    """Return the same rows with `factor` times the noise variance; the noise is never lowered."""
    if factor > 1:
        return replace(forget(info, 1 / factor), n=info.n, s2=info.s2 * factor)
    return info


def with_least_residual(info: Information) -> Information:
    """Return the information with a residual of at least FAINTEST a row, which overstates a fainter one."""
    return replace(info, residual=max(info.residual, FAINTEST * info.n))


def claimed(info: Information, theta: Floats) -> Information:
    """Return the information that a member sends; `theta` float64 [d] is the base model."""
    share = claimed_share(info, theta)
    rows = share * info.n
    return forget(info, round(rows) / info.n if rows < _FEW_ROWS else share)


def claimed_share(info: Information, theta: Floats) -> float:
    """Return the share of its rows that a member claims: 1 over its distance from `theta`, at most 1.

    It is at least what gate V5 asks for, and LEAST. The untrained first model is far from every member's, so
    in a first round all members claim about equally many rows.
    """
    error = info.z - info.R @ theta
    distance = float(error @ error) / info.width
    least_for_gate = SAMPLES_PER_COLUMN * info.width / info.n
    return min(1.0, max(1 / max(1.0, distance), least_for_gate, LEAST))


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

    Series that differ from the base model may cancel, and their sum would look like a copy of it. Given that
    model's `theta`, such a sum is moved away from it.

    Raises:
        InvalidValueError: there is none, or the sum does not fit its integers.
    """
    if not updates:
        raise InvalidValueError("no series is left to make an update from; give more rows")
    if len(updates) == 1:
        return updates[0]
    first, total = updates[0], joined([dequantise(update) for update in updates])
    return quantise(
        total if theta is None else apart_from_base(total, theta),
        schema=first.schema,
        base_model=first.base_model,
        family=first.family,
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
    # The last diagonal entry of the triangle is the root of the joint residual. Signs are made positive.
    triangle = np.asarray(np.linalg.qr(np.vstack([*roots, *residuals]), mode="r"))
    d, n = parts[0].width, sum(part.n for part in parts)
    rows = np.triu(np.where(np.diag(triangle) < 0, -1.0, 1.0)[:, None] * triangle)[:d]
    s2 = n / sum(part.n / part.s2 for part in parts)
    return Information(n, s2, rows[:, :d], rows[:, d], float(triangle[d, d] ** 2))
