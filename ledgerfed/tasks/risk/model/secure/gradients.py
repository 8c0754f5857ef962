"""The numbers that a member's cases add to a fit by descent; `consensus.newton.descent` is the exact side.

Rules:
- a direction is the gradient at the member's own intercepts, in its own standard errors. So neither its
  event rate nor its size is in it, and with under TRUSTED events it is shortened;
- every number that follows from the member's events has new noise in each sum, so that the sums with and
  without a member do not show its events. Only the first fit's total of events is exact;
- a gradient is clipped to CLIP reaches, and both get noise of NOISE. That is no differential privacy;
- the features are fitted beside a member's own intercept, if it has one. Without `site_intercepts`, from
  rules 10 on, those in which it is UNLIKE the others are fitted beside the common one. So the slopes then
  also explain why event rates differ between members, as on pooled rows;
- a modality that a case lacks is filled in from the member's other cases;
- in a fit with a whitening, directions and gradients are those of the whitened columns;
- a vote has three significant bits.
"""

from __future__ import annotations

import hashlib
from dataclasses import replace
from math import frexp, ldexp
from typing import Final

import numpy as np
from scipy.special import ndtri

from ledgerfed.consensus.newton import agreement, rare_flags
from ledgerfed.consensus.newton.descent import HALF_WEIGHT, MOST_CURVATURE, START
from ledgerfed.consensus.newton.gradient_steps import BITS, MOST_EVENTS, Allowance, cell_levels
from ledgerfed.consensus.newton.whitening import BITS as SKETCH_BITS
from ledgerfed.consensus.newton.whitening import Whitening, combinations, sketch_block
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.node.training.bounded_update import MARGIN
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.risk.descent import Descent
from ledgerfed.protocol.risk.newton import MAX_DESIGN_EFFECT
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.baseline import shares_of_knots
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design, first_statistic_columns, modality_of_columns
from ledgerfed.tasks.risk.model.imputation import absent_modalities, along_coefficients, impute_locally
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.measures.measuring import count_subjects
from ledgerfed.tasks.risk.model.measures.validation import design_effect_in
from ledgerfed.tasks.risk.model.newton import profile_residuals, site_intercept
from ledgerfed.tasks.risk.model.secure.sketch import in_whitened, sketch_of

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
"""With fewer events, or fewer non-events, a direction is shortened by the root of their share of this."""
COUNT_NOISE: Final = 2.0
"""The standard deviation of the noise in all members' total of patients with a flag."""
_LEAST_WEIGHT: Final = 1e-9
"""Keeps a division by the cases' total weight finite."""
_LEAST_CURVATURE: Final = ONE // 16
_VOTE_BITS: Final = 3
_DRAW_BYTES: Final = 4


def direction_of(
    cohort: Cohort, rows: RiskRows, basis: RiskBasis, seed: bytes, whitening: Whitening | None = None
) -> tuple[tuple[int, ...], tuple[int, int]]:
    """Return a member's numbers in the sum of directions, and its votes; `seed` is secret and new."""
    rows = _impute_rows(cohort, rows, basis)
    rows = replace(rows, X=in_whitened(rows.X, whitening))
    root_of_features = np.sqrt(agreement.dimensions(len(basis.columns), cohort.rules))

    # 1. Fit the member's own intercepts, without any feature.
    null_rows = replace(rows, X=rows.X[:, :0])
    intercepts = null_rows.fit(0.0)
    residuals_by_interval, weights_by_interval = null_rows.residuals(null_rows.log_odds(intercepts))
    residuals = residuals_by_interval.sum(1)
    weights = weights_by_interval.sum(1)
    total_weight = max(float(weights.sum()), _LEAST_WEIGHT)

    # 2. Take the features' gradient there, in standard errors. The penalty on the intercepts leaves the
    # residuals a sum, which follows the event rate, so that is taken out.
    centred_residuals = residuals - weights * residuals.sum() / total_weight
    scores = centred_residuals @ rows.X / np.sqrt(total_weight)
    features = len(scores)
    null_theta = np.concatenate([np.zeros(features), intercepts])
    design_effect = _estimate_design_effect(cohort, rows, null_theta)
    if cohort.rules.spares_honest_sites:  # a patient's cases err alike, and are less evidence
        scores /= np.sqrt(max(1.0, design_effect))

    # 3. Clip the scores, and add noise to them and to the intercepts.
    noise = NOISE * _draw_normal(seed, features + len(intercepts))
    noisy_scores = scores * _find_clip_factor(scores, DIRECTION_CLIP * root_of_features) + noise[:features]
    precision_of_intercept = max(1.0, total_weight / len(intercepts))
    noisy_intercepts = intercepts + noise[features:] / np.sqrt(precision_of_intercept)

    # 4. Shorten the direction of a member with few events or few non-events.
    trust = np.sqrt(min(cohort.events, len(cohort) - cohort.events, TRUSTED) / TRUSTED)
    direction = trust * noisy_scores * agreement.RADIUS * ONE / (agreement.LENGTH * root_of_features)

    # 5. The mean weight p(1 - p) would show the event rate, so it is that of the noisy intercepts. It is sent
    # as a share of its maximum, a quarter.
    _, noisy_weights = null_rows.residuals(null_rows.log_odds(noisy_intercepts))
    weight_share = 4 * float(noisy_weights.sum()) / (len(cohort) * basis.parts)
    values = (
        *_clip_to_integers(direction, agreement.RADIUS),
        *_clip_to_integers(noisy_intercepts * ONE, START),
        *_clip_to_integers(np.array([2 * weight_share - 1]) * HALF_WEIGHT, HALF_WEIGHT),
    )

    # 6. Vote on the curvature, the largest eigenvalue of the mean information, and on the design effect.
    weighted_X = rows.X * np.sqrt(weights / total_weight)[:, None]
    curvature = float(np.linalg.norm(weighted_X, 2)) ** 2
    votes = (
        _round_vote(curvature, least=_LEAST_CURVATURE, most=MOST_CURVATURE),
        _round_vote(design_effect, least=ONE, most=MAX_DESIGN_EFFECT),
    )
    return values, votes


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
    features = len(basis.columns)
    rows = _impute_rows(cohort, rows, basis)
    log_odds = rows.log_odds(theta)
    residuals, weights = rows.residuals(log_odds)

    # 1. Take the features' gradient beside the member's own intercept, which is 0 if it has none.
    site_offset, _ = site_intercept(rows, basis, theta, cohort.units, rules=cohort.rules)
    site_residuals, _ = profile_residuals(rows, basis, log_odds + site_offset, cohort.rules)
    gradient = in_whitened(share * site_residuals.sum(1) @ rows.X, whitening)
    clip_radius = CLIP * allowed.reach(features) / ONE * np.sqrt(features)

    # 2. Let the columns in which the member is unlike the others explain its event rate too.
    if site_offset and cohort.rules.fits_between_sites and not basis.site_intercepts:
        of_event_rate = share * (residuals - site_residuals).sum(1) @ rows.X
        is_unlike = _find_unlike_columns(rows, basis)
        between_sites = in_whitened(np.where(is_unlike, of_event_rate, 0), whitening)
        # Any unlike column explains the event rates of two members, so only further members are evidence.
        evidence = max(0, members - 2) / members
        between_radius = evidence * BETWEEN_SITES * clip_radius * np.sqrt(features)
        gradient += between_sites * _find_clip_factor(between_sites, between_radius)
    clip_factor = _find_clip_factor(gradient, clip_radius)

    # 3. Add up residuals and information by cell, for the intercepts.
    cells = _assign_cells(rows, basis)
    cell_residuals = share * np.einsum("nk,nkc->c", residuals, cells)
    cell_information = share * np.einsum("nk,nkc->c", weights, cells)
    information = share * float(weights.sum())

    # 4. Add noise to what follows from the outcomes, in proportion to its sampling error.
    noise = NOISE * _draw_normal(seed, features + len(cell_residuals))
    spread = allowed.spread / ONE
    noisy_gradient = clip_factor * gradient + spread * noise[:features]
    noisy_residuals = cell_residuals + np.sqrt(share * np.maximum(cell_information, 0)) * noise[features:]

    # 5. Send each part within the radius of its block. The whole information is sent before and after
    # clipping, about the middle of its range.
    middle = ldexp(allowed.middle, -BITS)
    parts = (
        noisy_gradient,
        noisy_residuals,
        cell_information,
        np.array([information - middle]),
        np.array([clip_factor * min(information, 2 * middle) - middle]),
    )
    blocks = allowed.blocks(basis)[:-1]  # the last is that of the events
    values: list[int] = []
    for part, block in zip(parts, blocks, strict=True):
        values += _clip_to_integers(np.ldexp(part, BITS), block.radius)
    return tuple(values)


def sketch_numbers(cohort: Cohort, basis: RiskBasis, descent: Descent, cases: int, seed: bytes) -> list[int]:
    """Return the numbers in the sum of sketches of a member that has declared so many cases."""
    rng = np.random.default_rng(int.from_bytes(seed))
    X = impute_locally(cohort.design, basis)
    relative_size = descent.counts_as(cases) / descent.usual
    sketch = np.sqrt(relative_size) * sketch_of(X, basis, combinations(basis, descent), rng)
    return _clip_to_integers(np.ldexp(sketch.ravel(), SKETCH_BITS), sketch_block(basis, descent).radius)


def event_count(cohort: Cohort, seed: bytes | None = None) -> int:
    """Return the number that ends a member's update in the last step; with a `seed` it has noise."""
    return _add_noise(cohort.events, b"events", seed)


def patient_numbers(cohort: Cohort, basis: RiskBasis, seed: bytes | None = None) -> tuple[int, int]:
    """Return a member's numbers of patients and early events; with a `seed` the second has noise."""
    patients, early_events = count_subjects(basis, cohort)
    if patients == len(cohort):  # these are its events again, and two noises could be averaged
        return patients, event_count(cohort, seed)
    return patients, _add_noise(early_events, b"early events", seed)


def _add_noise(events: int, purpose: bytes, seed: bytes | None) -> int:
    if seed is not None:
        # The sampling error of a count is its root. The 1 gives a member without events noise too.
        noise = NOISE * np.sqrt(events + 1) * _draw_normal(purpose + seed, 1)[0]
        events += round(float(noise))
    return min(events, MOST_EVENTS)


def excess_events(
    cohort: Cohort, rows: RiskRows, basis: RiskBasis, *, theta: Floats, share: float, radius: int, seed: bytes
) -> int:
    """Return a member's observed less expected events at `theta`, as it sends them."""
    rows = _impute_rows(cohort, rows, basis)
    residuals, weights = rows.residuals(rows.log_odds(theta))
    excess = share * float(residuals.sum())
    information = share * float(weights.sum())
    noise = NOISE * np.sqrt(share * information) * _draw_normal(b"excess" + seed, 1)
    return _clip_to_integers(np.ldexp(excess + noise, BITS), radius)[0]


def modality_numbers(
    cohort: Cohort, rows: RiskRows, basis: RiskBasis, *, theta: Floats, share: float, radius: int, seed: bytes
) -> list[int]:
    """Return a member's numbers for the modalities' means at `theta` (`consensus.newton.modality_means`)."""
    rows = _impute_rows(cohort, rows, basis)
    _, weights = rows.residuals(rows.log_odds(theta))
    case_information = share * weights.sum(1)
    information = float(case_information.sum())
    by_column = case_information @ rows.X * along_coefficients(basis, theta)
    modalities = len(basis.modalities)
    positions = np.bincount(modality_of_columns(basis), by_column, minlength=modalities)

    # A member may be alone in having or lacking a modality, so its own numbers have noise.
    absent = absent_modalities(cohort.design)
    draws = _draw_normal(b"modalities" + seed, 2 * modalities).reshape(modalities, 2)
    numbers: list[float] = []
    for modality, noise in enumerate(NOISE * np.sqrt(share * information) * draws):
        if modality in absent:
            numbers += [0, 0, information + noise[0]]
        else:
            numbers += [information + noise[0], positions[modality] + noise[1], 0]
    return _clip_to_integers(np.ldexp(numbers, BITS), radius)


def flag_numbers(cohort: Cohort, basis: RiskBasis, *, members: int, seed: bytes) -> list[int]:
    """Return a member's noisy number of patients with each counted flag (`consensus.newton.rare_flags`)."""
    positions = rare_flags.counted_flags(basis)
    draws = COUNT_NOISE / np.sqrt(members) * _draw_normal(b"flags" + seed, len(positions))
    numbers = []
    for position, noise in zip(positions, draws, strict=True):
        has_flag = cohort.design.X[:, position] > 0
        patients = min(count_patients(cohort.subject, has_flag), rare_flags.MOST_PATIENTS)
        centred = np.array([patients + noise - rare_flags.MIDDLE])
        numbers += _clip_to_integers(np.ldexp(centred, BITS), rare_flags.BLOCK.radius)
    return numbers


def _impute_rows(cohort: Cohort, rows: RiskRows, basis: RiskBasis) -> RiskRows:
    return replace(rows, X=impute_locally(Design(rows.X, cohort.design.present), basis))


def _find_unlike_columns(rows: RiskRows, basis: RiskBasis) -> Flags:
    """Return the columns [p] in which a member is UNLIKE the others.

    A log's further statistics, such as spreads and changes, never are: the few patients behind the shared
    units can misplace their centres by as much.
    """
    is_measured = np.array([column.shape is Shape.LINEAR and not column.flag for column in basis.columns])
    is_further_statistic = is_measured & ~first_statistic_columns(basis)
    return np.asarray((np.abs(rows.X.mean(0)) > UNLIKE) & ~is_further_statistic)


def _assign_cells(rows: RiskRows, basis: RiskBasis) -> Floats:
    """Return the share of each case and interval in each cell, [n, K, cells]."""
    shape = rows.events.shape
    knot_cells = shares_of_knots(rows, basis) if basis.knots else np.ones((*shape, 1))
    if knot_cells.shape[2] == len(cell_levels(basis)):
        return knot_cells
    # The intervals of the horizon have intercepts of their own, and so a cell each.
    interval_cells = np.broadcast_to(np.eye(basis.parts), (*shape, basis.parts))
    return np.dstack([knot_cells, interval_cells])


def _estimate_design_effect(cohort: Cohort, rows: RiskRows, theta: Floats) -> float:
    if cohort.error_groups == len(cohort):
        return 1.0
    return design_effect_in(cohort, rows, theta, np.eye(rows.width))


def _find_clip_factor(values: Floats, radius: float) -> float:
    """Return the factor that clips values to a radius; FitError: one is not finite."""
    norm = float(np.linalg.norm(values))
    if not np.isfinite(norm):
        raise FitError("the cases give numbers that are not finite; check them for extreme values")
    return 1.0 if norm <= radius else radius / norm


def _clip_to_integers(values: Floats, radius: int) -> list[int]:
    """Return the values within a radius; they are rounded towards zero, which cannot lengthen them."""
    clipped = values * _find_clip_factor(values, MARGIN * radius)
    integers: list[int] = clipped.astype(np.int64).tolist()
    return integers


def _draw_normal(seed: bytes, count: int) -> Floats:
    """Return so many standard normal values, which nobody can predict without the seed."""
    words = np.frombuffer(hashlib.shake_256(seed).digest(_DRAW_BYTES * count), f"<u{_DRAW_BYTES}")
    # The half keeps a probability off 0, whose quantile is infinite.
    return np.asarray(ndtri((words + 0.5) / 256**_DRAW_BYTES))


def _round_vote(value: float, *, least: int, most: int) -> int:
    """Return a value as a public vote, Q16: with few significant bits, and within the bounds."""
    mantissa, power = frexp(value)
    rounded = ldexp(round(2**_VOTE_BITS * mantissa), power - _VOTE_BITS)
    return min(most, max(least, int(rounded * ONE)))
