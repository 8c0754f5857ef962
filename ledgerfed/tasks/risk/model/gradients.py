"""The numbers that a member's cases add to a fit by descent; `consensus.newton.descent` is the exact side.

Rules:
- a direction is the gradient at the member's own intercepts, in its own standard errors. So neither its
  event rate nor its size is in it, and with under TRUSTED events it is shortened;
- every number that follows from the member's events has new noise in each sum, so that the sums with and
  without a member do not show its events. Only the first fit's total of events is exact;
- a gradient is clipped to CLIP reaches, and both get noise of NOISE. That is no differential privacy;
- the features are fitted beside a member's own intercept, if it has one. From rules 10 on, those in which it
  is UNLIKE the others are fitted beside the common one, unless the founder asks for `site_intercepts`. So the
  slopes also explain why event rates differ between members, as on pooled rows;
- a modality that a case lacks is filled in from the member's other cases;
- in a fit with a whitening, directions and gradients are those of the whitened columns;
- a vote has three significant bits.

Internal: it may change in any release.
"""

from __future__ import annotations

import hashlib
from dataclasses import replace
from math import frexp, ldexp
from typing import Final

import numpy as np
from scipy.special import ndtri

from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import HALF_WEIGHT, MOST_CURVATURE, START
from ledgerfed.consensus.newton.gradient_steps import BITS, MOST_EVENTS, Allowance, cell_levels
from ledgerfed.consensus.newton.whitening import BITS as SKETCH_BITS
from ledgerfed.consensus.newton.whitening import Whitening, combinations, sketch_block
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.node.training.bounded_update import MARGIN
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.risk.descent import Descent
from ledgerfed.protocol.risk.newton import MAX_DESIGN_EFFECT
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.baseline import nearness
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed_alone
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.newton import site_intercept
from ledgerfed.tasks.risk.model.sketch import in_whitened, sketch_of
from ledgerfed.tasks.risk.model.units import Design, levels_in
from ledgerfed.tasks.risk.model.validation import design_effect_in

CLIP: Final = 0.6
NOISE: Final = 0.35
DIRECTION_CLIP: Final = 1.2
"""All three are root mean squares over the features, in reaches, spreads or standard errors."""
UNLIKE: Final = 0.7
"""So many scales from the centre, a member's mean is beyond the error of the shared units. In nearer columns,
poisoners that move the common intercept would make honest members spend their radii on moving it back."""
BETWEEN_SITES: Final = 0.6
"""The most that an unusual event rate adds to a feature's gradient, in clipping radii. Otherwise, opposite
event rates fill a narrow model's radius with pulls that cancel, and the descent stalls."""
TRUSTED: Final = 10


def direction_of(
    cohort: Cohort, rows: RiskRows, basis: RiskBasis, seed: bytes, whitening: Whitening | None = None
) -> tuple[tuple[int, ...], tuple[int, int]]:
    """Return a member's numbers in the sum of directions, and its votes; `seed` is secret and new."""
    rows = _completed(cohort, rows, basis)
    rows = replace(rows, X=in_whitened(rows.X, whitening))
    alone, root = replace(rows, X=rows.X[:, :0]), np.sqrt(len(basis.columns))
    own = alone.fit(0.0)
    residuals, weights = (part.sum(1) for part in alone.residuals(alone.log_odds(own)))
    weight = max(float(weights.sum()), 1e-9)
    scores = (residuals - weights * residuals.sum() / weight) @ rows.X / np.sqrt(weight)
    noise = NOISE * _normal(seed, len(scores) + len(own))
    noisy = scores * _kept(scores, DIRECTION_CLIP * root) + noise[: len(scores)]
    told = own + noise[len(scores) :] / np.sqrt(max(1.0, weight / len(own)))
    trust = np.sqrt(min(cohort.events, len(cohort) - cohort.events, TRUSTED) / TRUSTED)
    direction = trust * noisy * agreement.RADIUS * ONE / (agreement.LENGTH * root)
    share = 4 * float(alone.residuals(alone.log_odds(told))[1].sum()) / (len(cohort) * basis.parts)
    values = (
        *_within(direction, agreement.RADIUS),
        *_within(told * ONE, START),
        *_within(np.array([2 * share - 1]) * HALF_WEIGHT, HALF_WEIGHT),
    )
    curvature = float(np.linalg.norm(rows.X * np.sqrt(weights / weight)[:, None], 2)) ** 2
    effect = _design_effect(cohort, rows, np.concatenate([np.zeros(len(scores)), own]))
    return values, (_vote(curvature, ONE // 16, MOST_CURVATURE), _vote(effect, ONE, MAX_DESIGN_EFFECT))


def gradient_of(
    cohort: Cohort,
    rows: RiskRows,
    basis: RiskBasis,
    *,
    theta: Floats,
    share: float,
    allowed: Allowance,
    members: int,
    seed: bytes,
    whitening: Whitening | None = None,
) -> tuple[int, ...]:
    """Return a member's numbers in a step at `theta`, but for its events; a case counts by the `share`."""
    features, spread = len(basis.columns), allowed.spread / ONE
    rows = _completed(cohort, rows, basis)
    log_odds = rows.log_odds(theta)
    residuals, weights = rows.residuals(log_odds)
    own = site_intercept(rows, basis, theta, cohort.units)[0]
    own_residuals = rows.residuals(log_odds + own)[0]
    gradient = in_whitened(share * own_residuals.sum(1) @ rows.X, whitening)
    clip = CLIP * allowed.reach(features) / ONE * np.sqrt(features)
    if own and cohort.rules.fits_between_sites and not basis.site_intercepts:
        of_event_rate = share * (residuals - own_residuals).sum(1) @ rows.X
        between_sites = in_whitened(np.where(_unlike_columns(rows, basis), of_event_rate, 0), whitening)
        # any unlike column explains the event rates of two members, so only further members are evidence
        evidence = max(0, members - 2) / members
        gradient += between_sites * _kept(between_sites, evidence * BETWEEN_SITES * clip * np.sqrt(features))
    kept = _kept(gradient, clip)
    cells = _cells(rows, basis)
    observed, information = (share * np.einsum("nk,nkc->c", part, cells) for part in (residuals, weights))
    noise, whole = NOISE * _normal(seed, features + len(observed)), share * float(weights.sum())
    middle = ldexp(allowed.middle, -BITS)
    parts = (
        kept * gradient + spread * noise[:features],
        observed + np.sqrt(share * np.maximum(information, 0)) * noise[features:],
        information,
        np.array([whole - middle]),
        np.array([kept * min(whole, 2 * middle) - middle]),
    )
    radii = (block.radius for block in allowed.blocks(basis)[:-1])
    return tuple(
        x for part, radius in zip(parts, radii, strict=True) for x in _within(np.ldexp(part, BITS), radius)
    )


def sketch_numbers(cohort: Cohort, basis: RiskBasis, descent: Descent, cases: int, seed: bytes) -> list[int]:
    """Return the numbers in the sum of sketches of a member that has declared so many cases."""
    rng = np.random.default_rng(int.from_bytes(seed))
    X, size = completed_alone(cohort.design, basis), descent.counts_as(cases) / descent.usual
    sketch = np.sqrt(size) * sketch_of(X, basis, combinations(basis, descent), rng)
    return _within(np.ldexp(sketch.ravel(), SKETCH_BITS), sketch_block(basis, descent).radius)


def events_of(cohort: Cohort, seed: bytes | None = None) -> int:
    """Return the number that ends a member's update in the last step; with a `seed` it has noise."""
    noise = 0.0 if seed is None else NOISE * np.sqrt(cohort.events + 1) * _normal(b"events" + seed, 1)[0]
    return min(cohort.events + round(float(noise)), MOST_EVENTS)


def excess_of(
    cohort: Cohort, rows: RiskRows, basis: RiskBasis, *, theta: Floats, share: float, radius: int, seed: bytes
) -> int:
    """Return a member's observed less expected events at `theta`, as it sends them."""
    rows = _completed(cohort, rows, basis)
    residual, information = (share * float(part.sum()) for part in rows.residuals(rows.log_odds(theta)))
    noise = NOISE * np.sqrt(share * information) * _normal(b"excess" + seed, 1)
    return _within(np.ldexp(residual + noise, BITS), radius)[0]


def _completed(cohort: Cohort, rows: RiskRows, basis: RiskBasis) -> RiskRows:
    return replace(rows, X=completed_alone(Design(rows.X, cohort.design.present), basis))


def _unlike_columns(rows: RiskRows, basis: RiskBasis) -> Flags:
    """Return the columns [p] in which a member is UNLIKE the others.

    A log's further statistics, such as spreads and changes, never are: the few patients behind the shared
    units can misplace their centres by as much.
    """
    is_measured = np.array([column.shape is Shape.LINEAR and not column.flag for column in basis.columns])
    is_further_statistic = is_measured & ~levels_in(basis)
    return np.asarray((np.abs(rows.X.mean(0)) > UNLIKE) & ~is_further_statistic)


def _cells(rows: RiskRows, basis: RiskBasis) -> Floats:
    """Return the share of each case and interval in each cell, [n, K, cells]."""
    shape = rows.events.shape
    of_knots = nearness(rows, basis) if basis.knots else np.ones((*shape, 1))
    if of_knots.shape[2] == len(cell_levels(basis)):
        return of_knots
    return np.dstack([of_knots, np.broadcast_to(np.eye(basis.parts), (*shape, basis.parts))])


def _design_effect(cohort: Cohort, rows: RiskRows, theta: Floats) -> float:
    if cohort.units == len(cohort):
        return 1.0
    return design_effect_in(cohort, rows, theta, np.eye(rows.width))


def _kept(values: Floats, radius: float) -> float:
    """Return the factor that clips values to a radius; FitError: one is not finite."""
    norm = float(np.linalg.norm(values))
    if not np.isfinite(norm):
        raise FitError("the cases give numbers that are not finite; check them for extreme values")
    return 1.0 if norm <= radius else radius / norm


def _within(values: Floats, radius: int) -> list[int]:
    sent: list[int] = (values * _kept(values, MARGIN * radius)).astype(np.int64).tolist()
    return sent


def _normal(seed: bytes, count: int) -> Floats:
    words = np.frombuffer(hashlib.shake_256(seed).digest(4 * count), "<u4")
    return np.asarray(ndtri((words + 0.5) / 2**32))


def _vote(value: float, least: int, most: int) -> int:
    mantissa, power = frexp(value)
    return min(most, max(least, int(ldexp(round(8 * mantissa), power - 3) * ONE)))
